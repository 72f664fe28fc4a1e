/**
 * JSON values as parts of an index key (docs/formats/order.md). The parts' UTF-8 bytes are in the order of the values:
 * null, false, true, numbers, strings. The first character of a part names the value's type.
 */
import { jsonProblem } from "../base/json-text.js";
import { sharedLimits } from "../base/limits.js";
import { utf8Length } from "../base/names.js";

/** What an index can tell apart. */
export type IndexValue = null | boolean | number | string;

/** Which documents of an index are wanted. A document is listed if it meets all of these. `Big`: the client also takes bigints. */
export interface IndexFilter<Big extends bigint = never> {
  /** The values of the index's first paths. */
  readonly equal?: readonly (IndexValue | Big)[] | undefined;
  /** At the next path: only strings that begin with this text. */
  readonly prefix?: string | undefined;
  /** At the next path: the least value, which is included. Only values of its type match. */
  readonly start?: IndexValue | Big | undefined;
  /** At the next path: all values are less than this one, and of its type. */
  readonly end?: IndexValue | Big | undefined;
}

const TYPES = { null: "0", boolean: "1", number: "2", string: "3" } as const;
const SIGN = 0x8000_0000;
const double = /* @__PURE__ */ new DataView(new ArrayBuffer(8));

/** `value` is a result of `JSON.parse`. A missing value, an object and a list count as null. */
export function partOfValue(value: unknown): string {
  if (typeof value === "string") return TYPES.string + shortened(value);
  if (typeof value === "number") return TYPES.number + sortableDigits(value);
  return typeof value === "boolean" ? TYPES.boolean + Number(value) : TYPES.null;
}

/** The bits of a double are in its order once those of a negative number are inverted, and a positive one has the sign bit set. */
function sortableDigits(number: number): string {
  double.setFloat64(0, number === 0 ? 0 : number);
  const high = double.getUint32(0);
  const low = double.getUint32(4);
  return number < 0 ? hex(~high) + hex(~low) : hex(high | SIGN) + hex(low);
}

function hex(bits: number): string {
  return (bits >>> 0).toString(16).padStart(8, "0");
}

/** Keeps one character more than a query may have, so that no query takes a long string for a short one. */
function shortened(text: string): string {
  const bytesMax = sharedLimits.indexStringBytesMax;
  if (text.length * 3 <= bytesMax) return text;
  let end = 0;
  let bytes = 0;
  for (const character of text) {
    end += character.length;
    if ((bytes += utf8Length(character)) > bytesMax) break;
  }
  return text.slice(0, end);
}

/** The filter's bounds on the part that follows `equal`. The prefix keeps them to their type. */
export function boundsOfFilter({
  prefix,
  start,
  end,
}: IndexFilter): Partial<Record<"prefix" | "start" | "end", string>> {
  const bounds = {
    ...(start !== undefined && { start: partOfValue(start) }),
    ...(end !== undefined && { end: partOfValue(end) }),
  };
  return {
    ...bounds,
    prefix: prefix === undefined ? (bounds.start ?? bounds.end ?? "").charAt(0) : partOfValue(prefix),
  };
}

/** What is wrong with the filter for any index. Its fields may hold anything, because they come from JSON or plain JavaScript. */
export function indexFilterProblem({ equal = [], prefix, start, end }: IndexFilter): string | undefined {
  if (!Array.isArray(equal)) return `equal is a list with the values of the index's first paths, not ${kindOf(equal)}`;
  if (equal.length > sharedLimits.indexPathsMax)
    return `equal has ${equal.length} values, and an index has at most ${sharedLimits.indexPathsMax} paths`;
  if (prefix !== undefined && typeof prefix !== "string") return `prefix is a string, not ${kindOf(prefix)}`;
  const bounds = Object.entries({ prefix, start, end }).filter(([, value]) => value !== undefined);
  // Unlike `map`, `Array.from` also visits the holes of a list.
  const named = [...Array.from(equal, (value, at) => [`equal[${at}]`, value] as const), ...bounds];
  const problem = named.map(([name, value]) => indexValueProblem(name, value)).find(Boolean);
  if (problem !== undefined || new Set(bounds.map(([, value]) => kindOf(value))).size < 2) return problem;
  const kinds = bounds.map(([name, value]) => `${name} is ${kindOf(value)}`).join(", and ");
  return `a bound matches only values of its own type, but ${kinds}`;
}

/** A value as a person types it: JSON, or else a string. {@link indexValueProblem} refuses lists and objects. */
export function indexValueOf(text: string): IndexValue {
  return JSON.parse(jsonOfTyped(text)) as IndexValue;
}

/** The same as JSON text, in which a number keeps all its digits. */
export function jsonOfTyped(text: string): string {
  return jsonProblem(text) === undefined ? text : JSON.stringify(text);
}

export function indexValueProblem(name: string, value: unknown): string | undefined {
  if (value === null || typeof value === "boolean" || Number.isFinite(value)) return undefined;
  if (typeof value !== "string")
    return `${name} is null, true, false, a finite number or a string, not ${typeof value === "number" ? value : kindOf(value)}`;
  if (/\p{Cs}/u.test(value)) return `${name} is not well-formed Unicode`;
  const bytes = utf8Length(value);
  const bytesMax = sharedLimits.indexStringBytesMax;
  if (bytes <= bytesMax) return undefined;
  return `${name} is ${bytes} bytes of UTF-8, and an index compares at most ${bytesMax}; search by a prefix`;
}

function kindOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  return Array.isArray(value) ? "a list" : typeof value === "object" ? "an object" : `a ${typeof value}`;
}
