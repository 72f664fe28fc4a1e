/**
 * A *grant* gives one user a subset of a token's permissions, for some keys and a short time. It is a JWT that an
 * application's server signs with the token's grant key (decision 87). This file has the format and the checks that the
 * signer and the members must agree on.
 */
import { decodeBase64url } from "../base/base64url.js";
import type { TextCodec } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import { bucketProblem, keyPrefixProblem, keyProblem, quote, SYSTEM_BUCKET } from "../base/names.js";
import { hexOf } from "./token.js";

const grantRights = ["read", "list", "write"] as const;

/** The permissions that a grant can give. */
export type GrantRight = (typeof grantRights)[number];

/**
 * Permissions on one `key` with all its items, or on all keys that begin with `prefix`. A prefix is empty, or ends in
 * `/` or `:`.
 */
export type GrantEntry = { readonly bucket: string; readonly rights: readonly GrantRight[] } & (
  | { readonly key: string; readonly prefix?: never }
  | { readonly prefix: string; readonly key?: never }
);

/**
 * A {@link GrantEntry} that may have lists: `buckets` in place of `bucket`, and `keys` or `prefixes` in place of `key` or
 * `prefix`. It covers each pair of a bucket and a key. An empty list covers nothing.
 */
export type GrantListEntry = { readonly rights: readonly GrantRight[] } & OneOf<{
  bucket: string;
  buckets: readonly string[];
}> &
  OneOf<{ key: string; keys: readonly string[]; prefix: string; prefixes: readonly string[] }>;

/** An object type that has exactly one of the fields of `T`. */
type OneOf<T> = {
  [K in keyof T]: Readonly<Pick<T, K>> & { readonly [Other in Exclude<keyof T, K>]?: never };
}[keyof T];

/** Limits on what the user of a grant may write. Each node enforces them separately. */
export interface GrantLimits {
  /**
   * The maximum rate of writes: a positive number. Writes above the rate are delayed, for as long as their timeout
   * allows.
   */
  readonly writesPerSecond?: number | undefined;
  /** The maximum size of a value in bytes: a positive integer. */
  readonly valueBytes?: number | undefined;
}

/**
 * One entry of a grant's `allow` list, which gives permissions on some keys of some buckets. It is in normalised form:
 * a single bucket, key or prefix has become a list of one.
 */
export interface Coverage {
  readonly buckets: readonly string[];
  readonly keys: readonly string[];
  readonly prefixes: readonly string[];
  readonly rights: readonly GrantRight[];
}

const GRANT_KEY = /^kvorum_grant_([0-9a-f]{12})_[0-9a-f]{64}$/;
const JWT = /^[\w-]+\.[\w-]+\.[\w-]*$/;
/**
 * A user's name must not contain control characters, line separators or bidirectional overrides. It appears in logs,
 * and a line break separates it from the idempotency key in the name of a transaction.
 */
const USER = /^[^\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]+$/u;
const ENTRY_FIELDS: readonly string[] = ["bucket", "buckets", "key", "keys", "prefix", "prefixes", "rights"];
const LIMIT_FIELDS: readonly string[] = ["writesPerSecond", "valueBytes"];

/** Formats a token's grant key as text. `secret` has 32 bytes. */
export function grantKeyText(tokenId: string, secret: Uint8Array): string {
  return `kvorum_grant_${tokenId}_${hexOf(secret)}`;
}

/** Returns the id of the token that a grant key belongs to, or undefined if the text is not a grant key. */
export function tokenIdOfGrantKey(text: string): string | undefined {
  return GRANT_KEY.exec(text)?.[1];
}

/** Whether the text has the form of a JWT. Only a member can tell whether it is valid. */
export function isGrant(text: string): boolean {
  return JWT.test(text);
}

/**
 * Decodes the header or the claims of a JWT, without verifying anything. If the part is not a JSON object, the result
 * has no fields.
 */
export function fieldsOfPart(text: TextCodec, part: string): Readonly<Record<string, unknown>> {
  const bytes = decodeBase64url(part) ?? new Uint8Array();
  try {
    return Object(JSON.parse(text.decode(bytes, 0, bytes.length))) as Record<string, unknown>;
  } catch {
    return {};
  }
}

export function isGrantRight(right: unknown): right is GrantRight {
  return grantRights.includes(right as GrantRight);
}

export function grantLengthProblem({ length }: string): string | undefined {
  const most = sharedLimits.grantCharsMax;
  if (length <= most) return undefined;
  return `the grant has ${length} characters, and the limit is ${most}; use lists of buckets and keys, or cover several keys with one prefix`;
}

/** Returns what is wrong with a user's name, or undefined. `field` is what the error text calls that name. */
export function grantUserProblem(user: unknown, field: string): string | undefined {
  const most = sharedLimits.grantUserCharsMax;
  if (typeof user === "string" && user.length <= most && USER.test(user)) return undefined;
  return `${field} is a string of 1-${most} printable characters, not ${shown(user)}`;
}

/** What is wrong with a grant's list of {@link GrantListEntry}, or undefined. */
export function allowProblem(allow: unknown): string | undefined {
  if (!Array.isArray(allow)) return `allow is a list of entries, not ${shown(allow)}`;
  for (const [index, entry] of allow.entries()) {
    const problem = entryProblem(entry);
    if (problem !== undefined) return `allow[${index}]: ${problem}`;
  }
  return undefined;
}

function entryProblem(entry: unknown): string | undefined {
  if (typeof entry !== "object" || entry === null) return `an entry is an object, not ${shown(entry)}`;
  // Reject unknown fields. A misspelt field may have been meant to restrict the entry, and ignoring it would grant too
  // much.
  const unknown = Object.keys(entry).find((field) => !ENTRY_FIELDS.includes(field));
  if (unknown !== undefined) return `unknown field ${quote(unknown)}; the fields are ${ENTRY_FIELDS.join(", ")}`;
  const fields = entry as Record<string, unknown>;
  const { rights } = fields;
  const hasOneOf = (...names: string[]): boolean => names.filter((name) => name in entry).length === 1;
  if (!hasOneOf("bucket", "buckets")) return "an entry has either bucket or buckets";
  if (!Array.isArray(rights) || rights.length === 0 || ![...(rights as unknown[])].every(isGrantRight))
    return `rights is a list of one or more of ${grantRights.join(", ")}`;
  if (!hasOneOf("key", "keys", "prefix", "prefixes"))
    return 'an entry has either key or prefix, or one list of keys or prefixes; prefix: "" covers the bucket';
  return (
    namesProblem(fields, "bucket", "buckets", grantedBucketProblem) ??
    namesProblem(fields, "key", "keys", (key) => keyProblem(key, true)) ??
    namesProblem(fields, "prefix", "prefixes", keyPrefixProblem)
  );
}

/**
 * Validates the names in a grant's entry with `problemOf`: the single name in the field called `one`, or each name in
 * the list called `many`, whichever is present.
 */
function namesProblem(
  entry: Readonly<Record<string, unknown>>,
  one: string,
  many: string,
  problemOf: (name: string) => string | undefined,
): string | undefined {
  const { [one]: name, [many]: names } = entry;
  if (one in entry) return typeof name === "string" ? problemOf(name) : `${one} is a string, not ${shown(name)}`;
  if (!(many in entry)) return undefined;
  if (!Array.isArray(names)) return `${many} is a list of strings, not ${shown(names)}`;
  for (const [index, each] of (names as unknown[]).entries()) {
    const problem = namesProblem({ [one]: each }, one, many, problemOf);
    if (problem !== undefined) return `${many}[${index}]: ${problem}`;
  }
  return undefined;
}

function grantedBucketProblem(bucket: string): string | undefined {
  return bucket === SYSTEM_BUCKET ? `the bucket ${bucket} belongs to the cluster itself` : bucketProblem(bucket);
}

export function coverageOf({ bucket, buckets, key, keys, prefix, prefixes, rights }: GrantListEntry): Coverage {
  const listOf = (one?: string, many: readonly string[] = []): readonly string[] => (one === undefined ? many : [one]);
  return { buckets: listOf(bucket, buckets), keys: listOf(key, keys), prefixes: listOf(prefix, prefixes), rights };
}

/**
 * Whether an entry of a grant's `allow` list names several buckets, keys or prefixes as a list, rather than a single
 * one.
 */
export function hasList({ buckets, keys, prefixes }: GrantListEntry): boolean {
  return (buckets ?? keys ?? prefixes) !== undefined;
}

/**
 * Whether the value of a JWT claim has a field that limits the writes of a grant's user: `writesPerSecond` or
 * `valueBytes`.
 */
export function namesLimit(claim: unknown): boolean {
  return LIMIT_FIELDS.some((field) => field in Object(claim));
}

/** What is wrong with a grant's {@link GrantLimits}, or undefined. */
export function grantLimitsProblem(limits: unknown): string | undefined {
  if (limits === undefined) return undefined;
  const form = `limits is an object with ${LIMIT_FIELDS.join(" or ")}`;
  if (typeof limits !== "object" || limits === null || Array.isArray(limits)) return form;
  const unknown = Object.keys(limits).find((field) => !LIMIT_FIELDS.includes(field));
  if (unknown !== undefined) return `unknown limit ${quote(unknown)}; ${form}`;
  const { writesPerSecond = 1, valueBytes = 1 } = limits as GrantLimits;
  if (!Number.isFinite(writesPerSecond) || writesPerSecond <= 0)
    return `limits.writesPerSecond is a positive number, not ${shown(writesPerSecond)}`;
  if (!Number.isSafeInteger(valueBytes) || valueBytes <= 0)
    return `limits.valueBytes is a positive integer, not ${shown(valueBytes)}`;
  return undefined;
}

function shown(value: unknown): string {
  if (typeof value === "string") return quote(value);
  return typeof value === "object" && value !== null ? "an object or a list" : String(value);
}
