/**
 * JSON values as parts of an index key (design/formats/order.md). The parts' UTF-8 bytes are in the order of the values:
 * null, false, true, numbers, strings. The first character of a part names the value's type.
 */
import { jsonProblem } from "../base/json-text.js";
import { sharedLimits } from "../base/limits.js";
import { utf8Length } from "../base/names.js";

/** A value that a secondary index can store and search for. */
export type IndexValue = null | boolean | number | string;

/**
 * Selects documents in a query of a secondary index. Each field is an optional condition on the indexed values, and a
 * document is listed if it meets all that are given. The type parameter `Big` lets the client accept bigints too.
 */
export interface IndexFilter<Big extends bigint = never> {
  /** The values that the index's first paths must have, in the order of the paths. */
  readonly equal?: readonly (IndexValue | Big)[] | undefined;
  /**
   * Selects strings that begin with this text. It applies to the first path of the index that `equal` does not cover.
   */
  readonly prefix?: string | undefined;
  /**
   * An inclusive lower bound for the first path of the index that `equal` does not cover. Only values of the bound's
   * type match.
   */
  readonly start?: IndexValue | Big | undefined;
  /**
   * An exclusive upper bound for the first path of the index that `equal` does not cover. Only values of the bound's
   * type match.
   */
  readonly end?: IndexValue | Big | undefined;
}

const TYPES = { null: "0", boolean: "1", number: "2", string: "3" } as const;
const SIGN = 0x8000_0000;
const double = /* @__PURE__ */ new DataView(new ArrayBuffer(8));

/**
 * Encodes a parsed JSON value as one part of an index key: a text that sorts in the order of the values. A missing
 * value, an object and an array count as null.
 */
export function partOfValue(value: unknown): string {
  if (typeof value === "string") return TYPES.string + shortened(value);
  if (typeof value === "number") return TYPES.number + sortableDigits(value);
  return typeof value === "boolean" ? TYPES.boolean + Number(value) : TYPES.null;
}

/**
 * Encodes a double as 16 hex digits that sort in numeric order. For that, all bits of a negative number are inverted,
 * and any other number gets its sign bit set.
 */
function sortableDigits(number: number): string {
  double.setFloat64(0, number === 0 ? 0 : number);
  const high = double.getUint32(0);
  const low = double.getUint32(4);
  return number < 0 ? hex(~high) + hex(~low) : hex(high | SIGN) + hex(low);
}

function hex(bits: number): string {
  return (bits >>> 0).toString(16).padStart(8, "0");
}

/**
 * Truncates a long string for use in the key of a secondary index. Strings in a query may have at most
 * `indexStringBytesMax` bytes. The truncated string is one character longer than that allows, so it never equals a
 * string that a query asks for.
 */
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

/**
 * Converts the conditions `prefix`, `start` and `end` of an index query into bounds on an encoded value in the index
 * key. They apply to the first indexed path for which the query's `equal` gives no value.
 *
 * An encoded value begins with a character for its type, such as `2` for a number. A bound must match only values of
 * its own type. So a query without a `prefix` gets that character as its prefix: `start: 5` then finds no strings.
 */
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

/**
 * What is wrong with a filter, regardless of the index that it is used on, or undefined if it is valid. Its fields may
 * hold anything, because they come from JSON or plain JavaScript.
 */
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

/**
 * Parses a value that a person has typed for an index query: as JSON if it is valid JSON, and otherwise as a string.
 * The result may be an array or an object, which {@link indexValueProblem} refuses.
 */
export function indexValueOf(text: string): IndexValue {
  return JSON.parse(jsonOfTyped(text)) as IndexValue;
}

/**
 * Converts what a person has typed for an index query into JSON text. Valid JSON stays as it is, so that a number keeps
 * all its digits. Anything else becomes a JSON string.
 */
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
