/** Looks at JSON as text, for what `JSON.parse` does not tell: the digits of its numbers, and how deeply it is nested. */
import { syntaxErrorIn } from "./json-syntax.js";
import { sharedLimits } from "./limits.js";

/** Finds the strings and numbers of well-formed JSON. */
export const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** A double carries every number of up to 15 digits with an exponent of up to two. */
const LONG_NUMBER = /(?:^|[:,[\s])-?\d(?:[\d.]{15}|[\d.]*[eE][+-]?\d{3})/;
/** Such a number contains one of these. They are written out, because V8 then skips ahead, and needs a third of the time. */
const MANY_DIGITS = /\d[\d.][\d.][\d.][\d.][\d.][\d.][\d.][\d.]{8}/;
const LONG_EXPONENT = /\d[eE][\d+-]\d\d/;

/** False for nearly all JSON, and much faster than {@link numbersOf}. */
export function mayRound(json: string): boolean {
  return (MANY_DIGITS.test(json) || LONG_EXPONENT.test(json)) && LONG_NUMBER.test(json);
}

/** The numbers of well-formed JSON, as they are written. */
export function numbersOf(json: string): string[] {
  return (json.match(STRING_OR_NUMBER) ?? []).filter((token) => !token.startsWith('"'));
}

/** Whether JavaScript writes this number back with the same value: `1.50` is, as `1.5`. */
export function isExact(token: string): boolean {
  const number = Number(token);
  return Number.isFinite(number) && significantDigits(String(number)) === significantDigits(token);
}

/** Whether JavaScript rounds this number. Other languages write doubles with 17 digits or more, such as 0.10000000000000001. The shorter form of such a number loses nothing. */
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
 * Refuses JSON above `jsonDepthMax`. Call it before code that follows a value by recursion. The result continues a sentence that begins with the
 * value's name. The text need not be well-formed.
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

/** The place after the string that begins at `start`; Infinity if it does not end. */
export function stringEnd(json: string, start: number): number {
  for (let at = json.indexOf('"', start + 1); at >= 0; at = json.indexOf('"', at + 1)) {
    let before = at - 1;
    while (json[before] === "\\") before--;
    if ((at - before) % 2 === 1) return at + 1;
  }
  return Infinity;
}

/** Why a text is not JSON, with the place; undefined if it is. */
export function jsonProblem(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return syntaxErrorIn(text) ?? (error as Error).message;
  }
}
