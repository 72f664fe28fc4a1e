/** Checks the names of buckets, keys and members, and says what is wrong with an invalid one. */
import { sharedLimits } from "./limits.js";

/**
 * The internal bucket in which nodes keep their own data, such as how people have resolved conflicts. It is in no list
 * of buckets, and its own siblings are merged when they are read.
 */
export const SYSTEM_BUCKET = "_kvorum";
/**
 * In {@link SYSTEM_BUCKET}, each DynamoDB table has a register that serializes changes to the table. Its key is this
 * prefix followed by the table's name.
 */
export const TABLE_KEY_PREFIX = "table/";

/**
 * The keys of a bucket that a request may read or change: one key, or all keys with a prefix. In an ordered bucket, a
 * key includes all its items. `none` is for a request that touches no key, and only reads the bucket's settings.
 */
export type Keys = { readonly key: string } | { readonly prefix: string } | "none";

const TABLE_BUCKET = /^_table\.[\w.-]{3,32}\.[0-9a-f]{12}(?=$|\.)/;

/**
 * The name of the bucket that holds a DynamoDB table's items. `unique` is twelve random hex digits, so that a table
 * which reuses a deleted table's name gets a new bucket.
 */
export function tableBucket(table: string, unique: string): string {
  return `_table.${table.slice(0, 32)}.${unique}`;
}

/**
 * Whether the bucket belongs to a DynamoDB table. That is so for the bucket with the table's items, such as
 * `_table.orders.0123456789ab`, and for any name that continues that one with a dot. Only the DynamoDB API writes to
 * such buckets (I449).
 */
export function isTableBucket(bucket: string): boolean {
  return bucket.startsWith("_") && TABLE_BUCKET.test(bucket);
}

/**
 * Whether the bucket holds the items of a DynamoDB table. It is false for a table's other buckets, whose names have a
 * suffix.
 */
export function isItemsBucket(bucket: string): boolean {
  return TABLE_BUCKET.exec(bucket)?.[0] === bucket;
}

/**
 * The key in {@link SYSTEM_BUCKET} under which the pages of a stream's shard are stored. A shard's name begins with its
 * table's id.
 */
export const streamKey = (shard: string): string => `stream/${shard}`;

/**
 * Extracts a DynamoDB table's twelve random hex digits (`unique` in {@link tableBucket}) from the name of its items'
 * bucket, or from a key of its streams. Undefined for any other name.
 */
export function uniqueOfTable(name: string): string | undefined {
  return isItemsBucket(name) ? name.slice(-12) : /^stream\/[^/]*([0-9a-f]{12})\//.exec(name)?.[1];
}

const bucketPattern = /^[A-Za-z0-9._-]{1,64}$/;
const memberPattern = /^[A-Za-z0-9._-]{1,64}$/;
/**
 * A valid writer name: 1 to 64 characters, without control characters, lone surrogates, or characters that change the
 * direction of the text around them.
 */
const writerPattern = /^[^\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]{1,64}$/u;
const loneSurrogate = /[\uD800-\uDBFF](?![\uDC00-\uDFFF])|(?<![\uD800-\uDBFF])[\uDC00-\uDFFF]/;

/** Undefined for a valid name, else what is wrong with it and what to do. */
export function bucketProblem(bucket: string): string | undefined {
  if (typeof bucket !== "string") return `a bucket's name is a string, not ${String(bucket)}`;
  if (bucketPattern.test(bucket)) return undefined;
  return `a bucket's name is 1-${sharedLimits.bucketBytesMax} of A-Z a-z 0-9 . _ -, not ${quote(bucket)}`;
}

/**
 * What is wrong with a key, or undefined if it is valid. `isOrdered` says that its bucket is ordered, which allows a
 * longer key.
 */
export function keyProblem(key: string, isOrdered = false): string | undefined {
  const bytesMax = isOrdered ? sharedLimits.orderedKeyBytesMax : sharedLimits.keyBytesMax;
  return key === "" ? `the key is empty; a key is 1-${bytesMax} bytes of UTF-8` : textProblem("key", key, bytesMax);
}

/**
 * What is wrong with a key prefix that restricts a grant or a link, or undefined if it is valid. The empty prefix
 * covers all keys.
 */
export function keyPrefixProblem(prefix: string): string | undefined {
  if (prefix === "") return undefined;
  if (prefix.endsWith("/") || prefix.endsWith(":")) return keyProblem(prefix, true);
  return `the prefix ${quote(prefix)} must end in / or :, because the prefix "ada" would also cover "adam"`;
}

/** What is wrong with a sort key, or undefined if it is valid. Unlike a key, it may be empty. */
export function sortProblem(sort: string): string | undefined {
  return textProblem("sort key", sort, sharedLimits.sortKeyBytesMax);
}

/**
 * What is wrong with a key and its optional sort key, or undefined if they are valid. `isOrdered` is undefined if the
 * caller does not know whether the bucket is ordered. Then only a key that no bucket would accept is refused here, and
 * the node checks the others.
 */
export function keyNamesProblem(
  { key, sort }: { readonly key: string; readonly sort?: string | undefined },
  isOrdered?: boolean,
): string | undefined {
  if (sort !== undefined) return keyProblem(key, true) ?? sortProblem(sort);
  return isOrdered === undefined ? keyProblem(key, true) && keyProblem(key) : keyProblem(key, isOrdered);
}

/**
 * What is wrong with the prefix, start or end of a range query, or undefined if all are valid. Each must be a valid
 * sort key, optionally followed by a NUL, which makes it the next string after that sort key.
 */
export function boundsProblem(bounds: readonly (string | undefined)[]): string | undefined {
  const problem = bounds.map((bound = "") => sortProblem(bound.replace(/\0$/, ""))).find(Boolean);
  return problem && `a bound of the range is not a valid sort key: ${problem}`;
}

/** Formats a key, or an item of an ordered bucket, for error messages and reports. */
export function shownNames(names: {
  readonly bucket: string;
  readonly key: string;
  readonly sort?: string | undefined;
}): string {
  const { bucket, key, sort } = names;
  return sort === undefined ? `${bucket}/${key}` : `${bucket}/${key} at ${JSON.stringify(String(sort))}`;
}

/**
 * The `kvorum bucket` command line that changes a bucket's settings, in backticks, to be quoted in a message. A
 * bucket's name needs no shell quoting, but a name that begins with `-` must follow `--`, or it would be read as an
 * option.
 */
export function bucketCommand(bucket: string, options: string): string {
  return `\`kvorum bucket ${bucket.startsWith("-") ? `${options} -- ${bucket}` : `${bucket} ${options}`}\``;
}

/** The command that makes an empty bucket consistent. */
export function consistentCommand(bucket: string, isOrdered = false): string {
  return bucketCommand(bucket, isOrdered ? "--consistent --ordered" : "--consistent");
}

/** Why a purge without a sort key is refused in an ordered bucket, where it would erase one item of many (I2901). */
export function purgeOfCollectionText(bucket: string): string {
  return (
    `the bucket ${bucket} is ordered, so a purge needs the sort key of an item, and nothing was erased: purge each item ` +
    "of the collection, or all keys with a prefix by `kvorum delete --prefix --purge`"
  );
}

/** The error message for a request with a sort key in a bucket that is not ordered. */
export function notOrderedText(bucket: string): string {
  return (
    `the bucket ${bucket} is not ordered, so its keys have no sort keys; ${bucketCommand(bucket, "--ordered")} ` +
    "converts an empty bucket"
  );
}

function textProblem(what: string, text: string, bytesMax: number): string | undefined {
  if (typeof text !== "string") return `a ${what} is a string, not ${String(text)}`;
  const bytes = utf8Length(text);
  if (bytes > bytesMax) return `the ${what} is ${bytes} bytes of UTF-8, and the limit is ${bytesMax}`;
  if (bytes !== text.length && loneSurrogate.test(text))
    return `the ${what} is not well-formed Unicode; encode it as UTF-8 and percent-encode that`;
  return undefined;
}

export function memberProblem(name: string): string | undefined {
  if (memberPattern.test(name)) return undefined;
  return `a member's name is 1-64 of A-Z a-z 0-9 . _ -, not ${quote(name)}`;
}

/**
 * What is wrong with the name that a client gives for the writer of a version (a program or a person), or undefined if
 * it is valid. The name is shown to people next to the value, so it must have no control characters.
 */
export function writerProblem(name: string): string | undefined {
  if (typeof name !== "string") return `a writer's name is a string, not ${String(name)}`;
  if (writerPattern.test(name)) return undefined;
  return `a writer's name is 1-${sharedLimits.writerCharsMax} printable characters, not ${quote(name)}`;
}

export function contentTypeProblem(contentType: string): string | undefined {
  if (typeof contentType !== "string") return `a content type is a string, not ${String(contentType)}`;
  if (utf8Length(contentType) <= sharedLimits.contentTypeBytesMax) return undefined;
  return `the content type is longer than ${sharedLimits.contentTypeBytesMax} bytes`;
}

export function utf8Length(text: string): number {
  return isAscii(text) ? text.length : unicodeLength(text);
}

function isAscii(text: string): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) >= 0x80) return false;
  return true;
}

function unicodeLength(text: string): number {
  let bytes = 0;
  for (const character of text) {
    const point = character.codePointAt(0) as number;
    bytes += point < 0x80 ? 1 : point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
  }
  return bytes;
}

export function quote(text: string): string {
  return JSON.stringify(text.length > 80 ? `${text.slice(0, 80)}…` : text);
}

/**
 * Part of the error text when a transaction misses its quorum at its own transaction record, and not at one of its
 * keys. The command line recognizes that case by this text.
 */
export const AT_RECORD = "at the transaction's record, whose owners follow from its idempotency key";
