/**
 * The JSON codec. It makes sure that a program reads a stored integer exactly (I1738), if necessary as a bigint. A
 * decimal fraction with too many digits is rounded when it is read. If the program writes it back, the codec restores
 * the stored digits or rejects the write, as long as this process remembers them (rounded.ts).
 */
import { isExact, isInteger, mayRound, numbersOf, STRING_OR_NUMBER } from "@kvorum/core/checks";
import { utf8 } from "#platform";
import { drawnOnce } from "../../base/primitives.js";
import type { Codec } from "./codec.js";
import { Digits, withoutDigits } from "./edits/trees.js";
import { withAids, type ExactFormat } from "./merge-aids.js";
import { digitsFor, remember, type ReadNumbers } from "./rounded.js";
import { strictText } from "./utf8.js";
import { jsonFormat, refuseChange } from "./value-check.js";

export const JSON_TYPE = "application/json";

/**
 * Returns a random prefix, which is the same on each call. By default, `JSON.parse` and `JSON.stringify` support
 * neither bigints nor exact digits, so such numbers pass through them as strings with this prefix. It is random so that
 * no stored string can be mistaken for such a number.
 */
const mark = drawnOnce();

/**
 * Creates the JSON codec. `hasSchema` allows small bigints, and objects with a `toJSON` method, such as dates, because
 * a schema can convert their JSON back. With `bigint`, all integers beyond the safe range are read as bigints, and
 * small bigints may be written too.
 */
export function jsonCodec(hasSchema: boolean, bigint: boolean): Codec<unknown> {
  const format = jsonFormat(hasSchema, hasSchema || bigint);
  // With the option `bigint`, every integer beyond the safe range is read as a bigint. Without it, such an integer
  // stays a number if that number prints with the same digits. So by default, every number that JavaScript has
  // written is read as a number.
  const isBig = (token: string): boolean =>
    isInteger(token) && !Number.isSafeInteger(Number(token)) && (bigint || !isExact(token));
  const parse = (text: string, context?: string): unknown => {
    const value: unknown = JSON.parse(text);
    if (!mayRound(text)) return value;
    const tokens = numbersOf(text);
    const numbers = tokens.filter((token) => !isBig(token));
    if (!numbers.every(isExact)) remember(numbers, context);
    if (numbers.length === tokens.length) return value;
    return parseMarked(text, isBig, BigInt);
  };
  const encode = (value: unknown, read: ReadNumbers | undefined, isMarked: boolean): Uint8Array => {
    // The replacer that handles bigints makes `JSON.stringify` several times slower. So unless the option `bigint` is
    // set, first try without the replacer.
    const plain = bigint ? undefined : withoutBigints(value);
    let text = plain ?? (JSON.stringify(value, markBigint) as string | undefined);
    if (text === undefined) throw new TypeError(`${typeof value} cannot be encoded as JSON`);
    refuseChange(format, value, read);
    if (read instanceof Map) text = text.replace(STRING_OR_NUMBER, (token) => digitsFor(Number(token), read) ?? token);
    return utf8(isMarked || plain === undefined ? text.replace(new RegExp(`"${mark()}([^"]+)"`, "g"), "$1") : text);
  };
  const exact: ExactFormat = {
    decode(bytes) {
      const text = strictText.decode(bytes);
      // Most values were written by JavaScript, and so print as they are stored. Testing that is faster than looking
      // at each number.
      const value: unknown = mayRound(text) ? undefined : JSON.parse(text);
      if (JSON.stringify(value) === text) return value;
      return parseMarked(
        text,
        (token) => isBig(token) || String(Number(token)) !== token,
        (token) => (isBig(token) ? BigInt(token) : new Digits(token)),
      );
    },
    encode: (value, read) =>
      encode(
        withoutDigits(value, (text) => mark() + text),
        read,
        true,
      ),
  };
  const codec: Codec<unknown> = {
    contentType: JSON_TYPE,
    readsInPlace: true,
    writes: (contentType) => contentType === JSON_TYPE || /^[^;]*[/+]json\b/i.test(contentType),
    encode: (value, read?: ReadNumbers) => encode(value, read, false),
    decode: (bytes, form) => parse(strictText.decode(bytes), form?.context),
  };
  return withAids({ parse, exact }, codec);
}

/**
 * Encodes a value with a plain `JSON.stringify`, which is fast but does not support bigints. Undefined if that fails,
 * or if the program has given `BigInt` a `toJSON` method, which would silently convert them.
 */
function withoutBigints(value: unknown): string | undefined {
  if ("toJSON" in BigInt.prototype) return undefined;
  try {
    return JSON.stringify(value);
  } catch {
    // The caller tries again with a replacer for bigints. If a bigint was not the cause, that attempt throws the same
    // error.
    return undefined;
  }
}

/** Parses JSON like `JSON.parse`, but a number for whose text `isSpecial` is true becomes `make(text)`. */
function parseMarked(text: string, isSpecial: (token: string) => boolean, make: (token: string) => unknown): unknown {
  const marked = text.replace(STRING_OR_NUMBER, (token) =>
    !token.startsWith('"') && isSpecial(token) ? `"${mark()}${token}"` : token,
  );
  if (marked.length === text.length) return JSON.parse(text);
  return JSON.parse(marked, (_name, part: unknown) =>
    typeof part === "string" && part.startsWith(mark()) ? make(part.slice(mark().length)) : part,
  );
}

/**
 * A replacer for `JSON.stringify` that turns a bigint into a string with the prefix `mark()`. It reads the field from
 * `this`, because `part` is already a string if the program has given `BigInt` a `toJSON` method.
 */
function markBigint(this: Record<string, unknown>, name: string, part: unknown): unknown {
  const field = this[name];
  return typeof field === "bigint" ? `${mark()}${field}` : part;
}
