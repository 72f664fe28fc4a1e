/**
 * Tells whether a live query has the same result as before. The query compares a text form of each result, and not the
 * previous result itself, because the program may have modified that since.
 */
import { base64url } from "#platform";
import { isBytes } from "../base/is-bytes.js";
import { FoundSiblings } from "./found.js";
import { withoutReadName } from "../base/results/read-names.js";

/**
 * Returns a text that is equal for equal data, by which a live query recognizes a result that has not changed. Returns
 * undefined if the result cannot be compared in this way: if it has a cycle, or contains a function or an instance of a
 * class, whose hidden state could differ. The exceptions are bytes, maps, sets, errors (by their message), the siblings
 * of a read, and objects with a `toJSON` method, such as dates.
 */
export function fingerprintOf(result: unknown): string | undefined {
  try {
    return JSON.stringify(result, printable);
  } catch {
    return undefined;
  }
}

/**
 * The replacer for `JSON.stringify`. Plain JSON would confuse `undefined`, `NaN` and `null`, and would print every
 * `Map` as `{}`.
 */
function printable(_name: string, part: unknown): unknown {
  if (typeof part === "function") throw new TypeError("not data");
  // A string may be a document's context, which begins with a random prefix that differs for each read. Remove that, so
  // that two reads of the same version count as equal data.
  if (typeof part !== "object" || part === null) return `${typeof part} ${String(withoutReadName(part))}`;
  if (isBytes(part)) return base64url(part);
  if (part instanceof Map || part instanceof Set) return [...part];
  if (part instanceof Error) return part.message;
  const prototype: unknown = Object.getPrototypeOf(part) ?? Object.prototype;
  if (Array.isArray(part) || prototype === Object.prototype || part instanceof FoundSiblings) return part;
  throw new TypeError("not data");
}
