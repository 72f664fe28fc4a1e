/**
 * The JSON lines that `export` writes and `import` reads. A line has one of three forms:
 *
 * `{"key","sort"?,"value","encoding"?,"contentType"?,"expires"?}` is a key with one value. The value is a text, or any
 * other JSON value, which is stored as JSON.
 *
 * `{"key","sort"?,"siblings":[…]}` is a key with several such values, which may have change records in `"history"`.
 *
 * `{"settings":{…}}` has the bucket's settings.
 */
import type { ItemKey } from "@kvorum/client";
import type { BucketChange, BucketConfig, EverySetting } from "@kvorum/core";
import {
  expiresProblem,
  isLost,
  keyNamesProblem,
  mayRound,
  nestingProblem,
  numbersOf,
  settingNames,
} from "@kvorum/core/checks";
import { DEFAULT_CONTENT_TYPE, JSON_TYPE } from "./content-types.js";
import type { ImportEntry } from "./entry.js";
import { compact, fieldText, isObject, partsOf } from "./input/json-parts.js";
import type { StoredValue } from "./store.js";

type Fields = Readonly<Record<string, unknown>>;

const VERSION_FIELDS: readonly string[] = ["value", "encoding", "contentType", "expires"];
export const LINE_FIELDS: readonly string[] = ["key", "sort", ...VERSION_FIELDS];

/**
 * Turns a parsed line into an entry, or returns why it is invalid. `json` is the line's text, from which a JSON value
 * is copied so that its numbers keep their digits.
 */
export function lineEntry(fields: Fields, json: string): ImportEntry | string {
  const { key, sort, siblings } = fields;
  const foreign = foreignField(fields, siblings === undefined ? LINE_FIELDS : ["key", "sort", "siblings"]);
  if (foreign !== undefined) return foreign;
  if (typeof key !== "string") return `needs a "key" that is a string`;
  if (sort !== undefined && typeof sort !== "string")
    return 'has a "sort" that is not a string; numbers sort as text, so give them equal lengths, such as "007"';
  const names = { key, sort };
  const problem = keyNamesProblem(names);
  if (problem !== undefined) return problem;
  if (siblings === undefined) return versionOf(names, fields, json);
  if (!Array.isArray(siblings) || siblings.length === 0 || !siblings.every(isObject))
    return 'has "siblings" that are not a list of objects';
  const texts = partsOf(fieldText(json, "siblings") as string);
  const versions = siblings.map(({ history, ...each }, at) => {
    if (history !== undefined && typeof history !== "string") return 'has a "history" that is not a string';
    const version = foreignField(each, VERSION_FIELDS) ?? versionOf(names, each, texts[at] as string);
    return typeof version === "string" ? version : { ...version, history };
  });
  const reason = versions.find((version) => typeof version === "string");
  if (reason !== undefined) return `has a sibling that ${reason}`;
  const [first, ...later] = versions as [ImportEntry, ...ImportEntry[]];
  return { ...first, later };
}

function foreignField(fields: Fields, known: readonly string[]): string | undefined {
  const foreign = Object.keys(fields).find((field) => !known.includes(field));
  return foreign === undefined ? undefined : `has the unknown field ${JSON.stringify(foreign)}`;
}

function versionOf({ key, sort }: ItemKey, fields: Fields, json: string): ImportEntry | string {
  const { value, encoding = "utf8", expires } = fields;
  if (value === undefined) return `needs a "value"`;
  const { contentType = typeof value === "string" ? DEFAULT_CONTENT_TYPE : JSON_TYPE } = fields;
  if (typeof contentType !== "string") return 'has a "contentType" that is not a string';
  if (expires !== undefined && expires !== null) {
    if (typeof expires !== "number") return 'has an "expires" that is neither milliseconds since the epoch nor null';
    const problem = expiresProblem(expires);
    if (problem !== undefined) return `has a wrong "expires": ${problem}`;
  }
  let text = value;
  if (typeof text !== "string") {
    const written = fieldText(json, "value") as string;
    const tooDeep = nestingProblem(written);
    if (tooDeep !== undefined) return `has a "value" that ${tooDeep}`;
    text = storedJson(written, value);
  }
  const bytes = decode(text as string, encoding);
  return typeof bytes === "string" ? bytes : { key, sort, bytes: bytes.length, contentType, expires, value: bytes };
}

/**
 * The text to store for an imported JSON value: `written` is its text in the input, and `value` the parsed result. Its
 * white space and needless escapes are removed if it spans lines, or if that gives exactly what `JSON.stringify`
 * prints. Any other value, such as one with `10.0` or a very long number, is stored as written, so that an export and
 * an import keep its bytes. Either way, numbers keep their digits.
 */
function storedJson(written: string, value: unknown): string {
  const printed = JSON.stringify(value);
  if (printed === written) return written;
  const compacted = compact(written);
  return compacted === printed || written.includes("\n") ? compacted : written;
}

/**
 * Decodes a line's value into bytes, or returns why it is invalid. It refuses a text that would not survive a round
 * trip, such as base64 with stray characters.
 */
function decode(value: string, encoding: unknown): Buffer | string {
  if (encoding === "utf8") {
    const bytes = Buffer.from(value, "utf8");
    return bytes.toString("utf8") === value
      ? bytes
      : 'has a "value" with half a surrogate pair, which is not valid text';
  }
  if (encoding !== "base64") return `has the "encoding" ${JSON.stringify(encoding)}; it is "utf8" or "base64"`;
  const bytes = Buffer.from(value, "base64");
  const plain = value.replace(/=+$/, "");
  return bytes.toString("base64").replace(/=+$/, "") === plain ? bytes : `has a "value" that is not base64`;
}

/**
 * The bucket settings in a line `{"settings":{…}}`. Undefined if the line has other fields too, or names no known
 * setting. It need not have all settings, and their values are validated later, by the server.
 */
export function settingsOf(fields: Fields): BucketChange | undefined {
  const { settings } = fields;
  return isObject(settings) && settingNames.some((name) => name in settings) && Object.keys(fields).length === 1
    ? (settings as BucketChange)
    : undefined;
}

/**
 * The line with a bucket's settings for an export. It leaves out the replication factor `n`, which is a setting of the
 * cluster.
 */
export function settingsLine({
  conflicts,
  r,
  w,
  ttl,
  merge,
  changes,
  indexes,
  schema,
  consistency,
  ordered,
}: BucketConfig): {
  readonly settings: BucketChange;
} {
  // A setting that is undefined here is missing from the written line, so an import does not change it in the target
  // bucket.
  const settings = {
    consistency: consistency === "consistent" ? consistency : undefined,
    ordered: ordered || undefined,
    conflicts,
    r,
    w,
    ttl: ttl ?? null,
    merge,
    changes,
    indexes,
    schema,
  } satisfies EverySetting;
  return { settings: settings as BucketChange };
}

export interface LineStyle {
  /**
   * Whether the bucket gives new values a default TTL. The line of a value that never expires then has
   * `"expires":null`, because an import would otherwise apply that TTL.
   */
  readonly bucketHasTtl?: boolean;
  /** Write every value as a JSON string, also a value that is JSON itself. */
  readonly asText?: boolean | undefined;
}

/**
 * Formats a key and its versions as one line of an export, from which `import` restores the same bytes, content types
 * and expiries. Fields with default values are left out.
 */
export function jsonLine({ key, sort }: ItemKey, versions: readonly StoredValue[], style: LineStyle = {}): string {
  const names = JSON.stringify({ key, sort }).slice(1, -1);
  const each = versions.map((version) => versionFields(version, style));
  return each.length === 1 ? `{${names},${each[0]}}` : `{${names},"siblings":[{${each.join("},{")}}]}`;
}

/**
 * The JSON fields of one version, without the surrounding braces. A value that is written as JSON, and not as a quoted
 * string, is copied as text, so that its numbers keep their spelling.
 */
function versionFields(version: StoredValue, { bucketHasTtl = false, asText = false }: LineStyle): string {
  const { value, encoding, contentType, expires = bucketHasTtl ? null : undefined } = version;
  const isJson = !asText && fitsInLine(version);
  const others = JSON.stringify({
    encoding: encoding === "utf8" ? undefined : encoding,
    contentType: contentType === (isJson ? JSON_TYPE : DEFAULT_CONTENT_TYPE) ? undefined : contentType,
    expires,
    history: version.history,
  }).slice(1, -1);
  return `"value":${isJson ? value : JSON.stringify(value)}${others && `,${others}`}`;
}

/**
 * Whether an export can write a value into its line as JSON, instead of as a quoted string. The value must have the
 * JSON content type, and be an object or array without line breaks that is not nested too deeply. Also, importing that
 * line must give the same bytes again, and `JSON.parse` in a user's script must not round any of its numbers.
 */
function fitsInLine({ value, encoding, contentType }: StoredValue): boolean {
  if (encoding !== "utf8" || contentType !== JSON_TYPE || !/^[{[][^\r\n]*[\]}]$/.test(value)) return false;
  if (nestingProblem(value) !== undefined) return false;
  try {
    return storedJson(value, JSON.parse(value)) === value && !(mayRound(value) && numbersOf(value).some(isLost));
  } catch {
    return false;
  }
}
