/** Checks the names of buckets, keys and members, and says what is wrong with an invalid one. */
import { sharedLimits } from "./limits.js";

/** Where nodes keep what people have decided about conflicts. It is in no list of buckets, and its own siblings are merged when they are read. */
export const SYSTEM_BUCKET = "_kvorum";
/** In that bucket, the register that orders the changes of a table has this prefix and the table's name as its key. */
export const TABLE_KEY_PREFIX = "table/";

/** Which keys of a bucket a request can show or change. A key stands for all its items. `none`: it reads the bucket's settings. */
export type Keys = { readonly key: string } | { readonly prefix: string } | "none";

const TABLE_BUCKET = /^_table\.[\w.-]{3,32}\.[0-9a-f]{12}(?=$|\.)/;

/** The bucket of a table's items. `unique`: twelve random hex digits, so that a name used again inherits nothing. */
export function tableBucket(table: string, unique: string): string {
  return `_table.${table.slice(0, 32)}.${unique}`;
}

/** Whether the bucket is that of a table, or has its name and a suffix. Only the DynamoDB API writes there (I449). */
export function isTableBucket(bucket: string): boolean {
  return bucket.startsWith("_") && TABLE_BUCKET.test(bucket);
}

/** Whether the bucket holds the items of a table. One with a suffix does not. */
export function isItemsBucket(bucket: string): boolean {
  return TABLE_BUCKET.exec(bucket)?.[0] === bucket;
}

/** The key of the system's bucket under which a shard of a stream has its pages. A shard's name begins with its table's id. */
export const streamKey = (shard: string): string => `stream/${shard}`;

/** The `unique` of {@link tableBucket}, given the bucket of the table's items, or a key of its streams. */
export function uniqueOfTable(name: string): string | undefined {
  return isItemsBucket(name) ? name.slice(-12) : /^stream\/[^/]*([0-9a-f]{12})\//.exec(name)?.[1];
}

const bucketPattern = /^[A-Za-z0-9._-]{1,64}$/;
const memberPattern = /^[A-Za-z0-9._-]{1,64}$/;
/** Without controls, lone surrogates, and marks that change the direction of the text around them. */
const writerPattern = /^[^\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]{1,64}$/u;
const loneSurrogate = /[\uD800-\uDBFF](?![\uDC00-\uDFFF])|(?<![\uD800-\uDBFF])[\uDC00-\uDFFF]/;

/** Undefined for a valid name, else what is wrong with it and what to do. */
export function bucketProblem(bucket: string): string | undefined {
  if (typeof bucket !== "string") return `a bucket's name is a string, not ${String(bucket)}`;
  if (bucketPattern.test(bucket)) return undefined;
  return `a bucket's name is 1-${sharedLimits.bucketBytesMax} of A-Z a-z 0-9 . _ -, not ${quote(bucket)}`;
}

/** `isOrdered`: the key is one of an ordered bucket, and may be longer. */
export function keyProblem(key: string, isOrdered = false): string | undefined {
  const bytesMax = isOrdered ? sharedLimits.orderedKeyBytesMax : sharedLimits.keyBytesMax;
  return key === "" ? `the key is empty; a key is 1-${bytesMax} bytes of UTF-8` : textProblem("key", key, bytesMax);
}

/** For a prefix that limits a grant or a link. The empty one covers all keys. */
export function keyPrefixProblem(prefix: string): string | undefined {
  if (prefix === "") return undefined;
  if (prefix.endsWith("/") || prefix.endsWith(":")) return keyProblem(prefix, true);
  return `the prefix ${quote(prefix)} must end in / or :, because the prefix "ada" would also cover "adam"`;
}

/** A sort key may be empty. */
export function sortProblem(sort: string): string | undefined {
  return textProblem("sort key", sort, sharedLimits.sortKeyBytesMax);
}

/**
 * For a key with or without a sort key. `isOrdered` is undefined if the caller does not know the bucket. Then only a key that no bucket
 * takes has a problem, and the node judges the others.
 */
export function keyNamesProblem(
  { key, sort }: { readonly key: string; readonly sort?: string | undefined },
  isOrdered?: boolean,
): string | undefined {
  if (sort !== undefined) return keyProblem(key, true) ?? sortProblem(sort);
  return isOrdered === undefined ? keyProblem(key, true) && keyProblem(key) : keyProblem(key, isOrdered);
}

/** For the prefix, start and end of a range. A bound may be a sort key with a NUL behind it, which is the next text. */
export function boundsProblem(bounds: readonly (string | undefined)[]): string | undefined {
  const problem = bounds.map((bound = "") => sortProblem(bound.replace(/\0$/, ""))).find(Boolean);
  return problem && `a bound of the range is not a valid sort key: ${problem}`;
}

/** How messages name a key or an item. */
export function shownNames(names: {
  readonly bucket: string;
  readonly key: string;
  readonly sort?: string | undefined;
}): string {
  const { bucket, key, sort } = names;
  return sort === undefined ? `${bucket}/${key}` : `${bucket}/${key} at ${JSON.stringify(String(sort))}`;
}

/** The command that changes a bucket's settings, in backticks. A bucket's name needs no quoting, but may look like an option. */
export function bucketCommand(bucket: string, options: string): string {
  return `\`kvorum bucket ${bucket.startsWith("-") ? `${options} -- ${bucket}` : `${bucket} ${options}`}\``;
}

/** The command that makes an empty bucket consistent. */
export function consistentCommand(bucket: string, isOrdered = false): string {
  return bucketCommand(bucket, isOrdered ? "--consistent --ordered" : "--consistent");
}

/** Why a bucket refuses a sort key. */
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

/** A writer's name is shown to people beside what it wrote, so it has no control characters. */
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

/** Begins the detail of a quorum that was missed there, and not at one of the transaction's keys. */
export const AT_RECORD = "at the transaction's record, whose owners follow from its idempotency key";
