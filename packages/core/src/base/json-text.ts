/** Looks at JSON as text, for what `JSON.parse` does not tell: the digits of its numbers, and how deeply it is nested. */
import { syntaxErrorIn } from "./json-syntax.js";
import { sharedLimits } from "./limits.js";

/** Finds the strings and numbers of well-formed JSON. */
export const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * Finds each JSON number with more than 15 digits, or with an exponent of three or more digits. A double represents
 * every shorter number without loss.
 */
const LONG_NUMBERS = /(?:^|[:,[\s])(-?\d(?:[\d.]{15}|[\d.]*[eE][+-]?\d{3})[\d.eE+-]*)/g;
/**
 * Quick tests for JSON with a very long number: each match of `LONG_NUMBERS` contains a match of `MANY_DIGITS` or
 * `LONG_EXPONENT`. The repeated character classes are written out, because V8 then skips ahead, and needs a third of
 * the time.
 */
const MANY_DIGITS = /\d[\d.][\d.][\d.][\d.][\d.][\d.][\d.][\d.]{8}/;
const LONG_EXPONENT = /\d[eE][\d+-]\d\d/;

/**
 * Whether the JSON may contain a number that `JSON.parse` would round, or an integer beyond the safe range. This is a
 * quick test that is false for nearly all JSON, and much faster than examining each of {@link numbersOf}.
 */
export function mayRound(json: string): boolean {
  if (!MANY_DIGITS.test(json) && !LONG_EXPONENT.test(json)) return false;
  for (const [, token = ""] of json.matchAll(LONG_NUMBERS)) if (!isPrintedDouble(token)) return true;
  return false;
}

/** Computed fractions, such as 0.30000000000000004, are common. They are long, but JavaScript prints them as they are. */
function isPrintedDouble(token: string): boolean {
  const number = Number(token);
  return Math.abs(number) <= Number.MAX_SAFE_INTEGER && String(number) === token;
}

/** The numbers of well-formed JSON, as they are written. */
export function numbersOf(json: string): string[] {
  return (json.match(STRING_OR_NUMBER) ?? []).filter((token) => !token.startsWith('"'));
}

/**
 * Whether a JSON number keeps its value when JavaScript parses it and writes it again. For example, `1.50` does, as
 * `1.5`.
 */
export function isExact(token: string): boolean {
  const number = Number(token);
  return Number.isFinite(number) && significantDigits(String(number)) === significantDigits(token);
}

/**
 * Whether JavaScript loses information when it parses this JSON number.
 *
 * Not every changed digit is a loss. Other languages write doubles with 17 digits or more, such as 0.10000000000000001.
 * That is only another spelling of the double 0.1, so writing the shorter form loses nothing.
 */
export function isLost(token: string): boolean {
  if (isExact(token)) return false;
  const number = Number(token);
  if (isInteger(token) || number === 0 || !Number.isFinite(number)) return true;
  const digits = significantDigits(token);
  if (digits.length <= 17 && isLong(number)) return false;
  return significantDigits(number.toPrecision(Math.min(digits.length, 100))) !== digits;
}

export function isInteger(token: string): boolean {
  return !/[.eE]/.test(token);
}

export function isLong(number: number): boolean {
  return significantDigits(String(number)).length >= 14;
}

export function significantDigits(number: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(number.replace(/[eE].*|\./g, ""))?.[0] ?? "";
}

/**
 * Returns an error text if the JSON is nested deeper than `jsonDepthMax`, and otherwise undefined. Call it before any
 * code that walks the value recursively. The error text continues a sentence that begins with the value's name. The
 * JSON need not be well-formed.
 */
export function nestingProblem(json: string): string | undefined {
  if (json.length <= sharedLimits.jsonDepthMax) return undefined;
  let depth = 0;
  for (let at = 0; at < json.length; at++) {
    const character = json[at];
    if (character === '"') at = stringEnd(json, at) - 1;
    else if (character === "]" || character === "}") depth--;
    else if ((character === "[" || character === "{") && ++depth > sharedLimits.jsonDepthMax) {
      return `is nested more than ${sharedLimits.jsonDepthMax} levels deep, which is the limit for JSON`;
    }
  }
  return undefined;
}

/**
 * The offset just after the JSON string whose opening quote is at `start`, or Infinity if the string is not terminated.
 */
export function stringEnd(json: string, start: number): number {
  for (let at = json.indexOf('"', start + 1); at >= 0; at = json.indexOf('"', at + 1)) {
    let before = at - 1;
    while (json[before] === "\\") before--;
    if ((at - before) % 2 === 1) return at + 1;
  }
  return Infinity;
}

/** Why a text is not valid JSON, with the position of the error. Undefined if it is valid. */
export function jsonProblem(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return syntaxErrorIn(text) ?? (error as Error).message;
  }
}
