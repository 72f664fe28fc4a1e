/** JSON values whose numbers keep their digits: reading, comparing and writing them. */
import { STRING_OR_NUMBER, nestingProblem } from "../../base/json-text.js";
import { sharedLimits } from "../../base/limits.js";
import { JsonNumber, canonicalNumber, numberOf } from "./decimal.js";

/**
 * What `JSON.parse` returns, except for numbers whose digits would change if they were parsed and printed again, such as
 * `1.50` or `9007199254740993`. Each of those is a {@link JsonNumber}, which keeps the original text.
 */
export type Json = null | boolean | number | string | JsonNumber | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [name: string]: Json;
}

/**
 * The result of parsing JSON. On failure, `reason` is the rest of a sentence about the value, such as "is not JSON".
 */
export type ParsedJson = { readonly ok: true; readonly value: Json } | { readonly ok: false; readonly reason: string };

/**
 * Matches every number in a JSON text that `String(Number(text))` would change, such as `1.50`. It also matches a few
 * harmless ones, and parts of strings that stand between JSON's punctuation as a number would.
 */
const ODD_NUMBER =
  /(?:^|[:,[])\s*(?=[-+.\deE]+\s*(?:[,\]}]|$))(?:-0(?!\.)|-?\d(?:[\d.]{15}|[\d.]*[eE]|\d*\.(?:0{6}|\d*0(?!\d))))/;
/**
 * A number that `JSON.parse` would change, such as `1.50`, matches one of these three simple patterns. V8 searches for
 * them several times as fast as for the exact pattern `ODD_NUMBER`, which so runs only if one of them matches.
 */
const MINUS_ZERO = /-0(?![\w"])/;
const FRACTION = /\d[.eE]/;
const MANY_DIGITS = /\d\d\d\d\d\d\d\d\d{8}/;

/**
 * Matches the characters that may need an escape in JSON. A string without any is simply put in quotes, which is faster
 * than calling `JSON.stringify`.
 */
const ESCAPED = /["\\\p{Cc}\p{Cs}]/u;

/**
 * How to print an object that has the members `names`: `sorted` has the names in canonical order, and `heads` has the
 * text before each value, such as `,"qty":`.
 */
interface Layout {
  readonly names: readonly string[];
  readonly sorted: readonly string[];
  readonly heads: readonly string[];
}

/**
 * Limits for the cache of object layouts (sorted member names). The objects in a list usually have the same members, so
 * `canonicalJson` need not sort the names of each.
 */
const LAYOUTS = { countMax: 256, charsMax: 512 };
const layouts = /* @__PURE__ */ new Map<string | undefined, Layout>();

/** Parses JSON without rounding its numbers. Fails if the text is not JSON, or is nested too deeply. */
export function parseJson(text: string): ParsedJson {
  const json = text.startsWith("\ufeff") ? text.slice(1) : text;
  const tooDeep = nestingProblem(json);
  if (tooDeep !== undefined) return { ok: false, reason: tooDeep };
  let value: Json;
  try {
    value = JSON.parse(json) as Json;
  } catch {
    return { ok: false, reason: "is not JSON" };
  }
  const mayBeOdd = FRACTION.test(json) || MANY_DIGITS.test(json) || MINUS_ZERO.test(json);
  return { ok: true, value: mayBeOdd && ODD_NUMBER.test(json) ? withDigits(json) : value };
}

/**
 * Parses JSON without rounding its numbers. `JSON.parse` does not reveal their digits, so each number is first replaced
 * by its index in a list of exact numbers, and is looked up there afterwards.
 */
export function withDigits(json: string): Json {
  const numbers: Json[] = [];
  const places = json.replace(STRING_OR_NUMBER, (token) =>
    token.startsWith('"') ? token : String(numbers.push(numberOf(token)) - 1),
  );
  return mapLeaves(JSON.parse(places) as Json, (leaf) => (typeof leaf === "number" ? numbers[leaf] : leaf)) as Json;
}

/** The value as `JSON.parse` would return it, which may round its numbers. */
export function plainJson(value: Json): unknown {
  return mapLeaves(value, (leaf) => (leaf instanceof JsonNumber ? Number(leaf.text) : leaf));
}

function mapLeaves(value: Json, change: (leaf: Json) => unknown): unknown {
  if (isJsonList(value)) return value.map((element) => mapLeaves(element, change));
  if (!isJsonObject(value)) return change(value);
  // `fromEntries` defines members instead of assigning them, so that one may be called __proto__.
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, mapLeaves(member, change)]));
}

export function isJsonList(value: Json | undefined): value is readonly Json[] {
  return Array.isArray(value);
}

export function isJsonObject(value: Json | undefined): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof JsonNumber);
}

export function isJsonNumber(value: Json | undefined): value is number | JsonNumber {
  return typeof value === "number" || value instanceof JsonNumber;
}

export function memberOf(object: JsonObject, name: string): Json | undefined {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}

/**
 * Deep equality, which ignores the order of members and the spelling of numbers. `unequal` caches the pairs that
 * differ. A caller that compares again at each level of a descent needs it, or its time would grow with depth times
 * size.
 */
export function sameJson(a: Json | undefined, b: Json | undefined, unequal?: Map<Json, Json>): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined || (typeof a !== "object" && typeof b !== "object")) return false;
  if (isJsonNumber(a)) return isJsonNumber(b) && canonicalNumber(a) === canonicalNumber(b);
  if (unequal?.get(a) === b) return false;
  const isSame = hasSameParts(a, b, unequal);
  if (!isSame) unequal?.set(a, b);
  return isSame;
}

function hasSameParts(a: Json, b: Json, unequal: Map<Json, Json> | undefined): boolean {
  if (isJsonList(a))
    return isJsonList(b) && a.length === b.length && a.every((each, at) => sameJson(each, b[at], unequal));
  if (!isJsonObject(a) || !isJsonObject(b)) return false;
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => sameJson(a[name], memberOf(b, name), unequal));
}

/** JSON text that is equal exactly for values that are {@link sameJson}. */
export function canonicalJson(value: Json): string {
  if (typeof value === "string") return ESCAPED.test(value) ? JSON.stringify(value) : `"${value}"`;
  if (isJsonNumber(value)) return canonicalNumber(value);
  if (isJsonList(value))
    return value.some((element) => typeof element === "object")
      ? `[${value.map(canonicalJson).join(",")}]`
      : JSON.stringify(value);
  if (!isJsonObject(value)) return JSON.stringify(value);
  const { sorted, heads } = layoutOf(Object.keys(value));
  let json = "{";
  for (let at = 0; at < sorted.length; at++)
    json += (heads[at] as string) + canonicalJson(value[sorted[at] as string] as Json);
  return `${json}}`;
}

function layoutOf(names: readonly string[]): Layout {
  const known = layouts.get(names[0]);
  if (known?.names.length === names.length && known.names.every((name, at) => name === names[at])) return known;
  const sorted = names.toSorted();
  const layout = { names, sorted, heads: sorted.map((name, at) => `${at === 0 ? "" : ","}${canonicalJson(name)}:`) };
  if (layouts.size === LAYOUTS.countMax) layouts.clear();
  if (names.reduce((chars, { length }) => chars + length + 1, 0) <= LAYOUTS.charsMax) layouts.set(names[0], layout);
  return layout;
}

/**
 * Prints a value as `JSON.stringify` does, but with the byte order mark, the indentation and the line endings of the
 * JSON text `like`. If indentation would make the result far too large, as it can for a deeply nested value, the value
 * is printed compactly instead.
 */
export function printJson(value: Json, like = ""): string {
  if (typeof value !== "object" && like === "") return JSON.stringify(value);
  const laidOut = like === "" ? undefined : printJsonWithin(sharedLimits.valueBytesMax + 4 * like.length, value, like);
  return laidOut ?? (printJsonWithin(Infinity, value) as string);
}

/**
 * Prints a value with the indentation and line endings of the JSON text `like`. Stops and returns undefined as soon as
 * the output is longer than `charsMax`.
 */
export function printJsonWithin(charsMax: number, value: Json, like = ""): string | undefined {
  const [, lineEnd = "", indent = ""] = /^\s*[{[](\r?\n)([ \t]+)/.exec(like) ?? [];
  const colon = indent === "" ? ":" : ": ";
  const pieces: string[] = [];
  let chars = 0;
  const add = (piece: string): boolean => (pieces.push(piece), (chars += piece.length) <= charsMax);
  const print = (part: Json, margin: string): boolean => {
    if (part instanceof JsonNumber) return add(part.text);
    if (typeof part !== "object" || part === null) return add(JSON.stringify(part));
    const inner = margin + indent;
    const next = `,${inner}`;
    if (isJsonList(part)) {
      if (indent === "" && part.every((element) => typeof element === "number")) return add(JSON.stringify(part));
      const fits = part.every((element, at) => add(at === 0 ? `[${inner}` : next) && print(element, inner));
      return fits && add(part.length === 0 ? "[]" : `${margin}]`);
    }
    const names = Object.keys(part);
    const fits = names.every(
      (name, at) =>
        add((at === 0 ? `{${inner}` : next) + JSON.stringify(name) + colon) && print(part[name] as Json, inner),
    );
    return fits && add(names.length === 0 ? "{}" : `${margin}}`);
  };
  const end = like.endsWith("\r\n") ? "\r\n" : like.endsWith("\n") ? "\n" : "";
  const printAll = (): boolean =>
    indent === "" && !hasDigits(value) ? add(JSON.stringify(value)) : print(value, lineEnd);
  return add(like.startsWith("\ufeff") ? "\ufeff" : "") && printAll() && add(end) ? pieces.join("") : undefined;
}

/**
 * Whether the value contains a {@link JsonNumber}, a number that is kept as text so as not to round it.
 * `JSON.stringify` cannot print those.
 */
function hasDigits(value: Json): boolean {
  if (typeof value !== "object" || value === null) return false;
  if (value instanceof JsonNumber) return true;
  if (isJsonList(value)) return value.some(hasDigits);
  for (const name in value) if (hasDigits(value[name] as Json)) return true;
  return false;
}
