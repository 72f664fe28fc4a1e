/**
 * A grant: a part of a token's rights, for some keys and a short time. It is a JWT that an application's server signs
 * with the token's grant key (decision 87). This file has what the signer and the members must agree on.
 */
import { sharedLimits } from "../base/limits.js";
import { bucketProblem, keyPrefixProblem, keyProblem, quote, SYSTEM_BUCKET } from "../base/names.js";
import { hexOf } from "./token.js";

const grantRights = ["read", "list", "write"] as const;

/** The rights that a grant can give. */
export type GrantRight = (typeof grantRights)[number];

/** Rights on one `key` with all its items, or on all keys that begin with `prefix`. A prefix is empty, or ends in `/` or `:`. */
export type GrantEntry = { readonly bucket: string; readonly rights: readonly GrantRight[] } & (
  | { readonly key: string; readonly prefix?: never }
  | { readonly prefix: string; readonly key?: never }
);

const GRANT_KEY = /^kvorum_grant_([0-9a-f]{12})_[0-9a-f]{64}$/;
const JWT = /^[\w-]+\.[\w-]+\.[\w-]*$/;
/** The name appears in logs, and a line break would end it in the name of a transaction. */
const USER = /^[^\p{Cc}\p{Cs}\u2028-\u202e\u2066-\u2069]+$/u;
const ENTRY_FIELDS: readonly string[] = ["bucket", "key", "prefix", "rights"];

/** `secret`: 32 bytes. */
export function grantKeyText(tokenId: string, secret: Uint8Array): string {
  return `kvorum_grant_${tokenId}_${hexOf(secret)}`;
}

/** Undefined if the text is no grant key. */
export function tokenIdOfGrantKey(text: string): string | undefined {
  return GRANT_KEY.exec(text)?.[1];
}

/** Whether the text has the form of a JWT. Only a member can tell whether it is valid. */
export function isGrant(text: string): boolean {
  return JWT.test(text);
}

export function isGrantRight(right: unknown): right is GrantRight {
  return grantRights.includes(right as GrantRight);
}

export function grantLengthProblem({ length }: string): string | undefined {
  const most = sharedLimits.grantCharsMax;
  if (length <= most) return undefined;
  return `the grant has ${length} characters, and the limit is ${most}; cover several keys with one prefix`;
}

/** `field`: what the caller calls the user's name. */
export function grantUserProblem(user: unknown, field: string): string | undefined {
  const most = sharedLimits.grantUserCharsMax;
  if (typeof user === "string" && user.length <= most && USER.test(user)) return undefined;
  return `${field} is a string of 1-${most} printable characters, not ${shown(user)}`;
}

/** What is wrong with a grant's list of {@link GrantEntry}, or undefined. */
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
  // A field that is ignored may have been meant to narrow the entry.
  const unknown = Object.keys(entry).find((field) => !ENTRY_FIELDS.includes(field));
  if (unknown !== undefined) return `unknown field ${quote(unknown)}; an entry has bucket, rights, and key or prefix`;
  const { bucket, key, prefix, rights } = entry as Record<string, unknown>;
  if (typeof bucket !== "string") return `bucket is a string, not ${shown(bucket)}`;
  if (bucket === SYSTEM_BUCKET) return `the bucket ${bucket} belongs to the cluster itself`;
  if (!Array.isArray(rights) || rights.length === 0 || ![...(rights as unknown[])].every(isGrantRight))
    return `rights is a list of one or more of ${grantRights.join(", ")}`;
  if ("key" in entry === "prefix" in entry) return 'an entry has either key or prefix; prefix: "" covers the bucket';
  if ("prefix" in entry) return bucketProblem(bucket) ?? prefixProblem(prefix);
  return (
    bucketProblem(bucket) ?? (typeof key === "string" ? keyProblem(key, true) : `key is a string, not ${shown(key)}`)
  );
}

function prefixProblem(prefix: unknown): string | undefined {
  if (typeof prefix !== "string") return `prefix is a string, not ${shown(prefix)}`;
  return keyPrefixProblem(prefix);
}

function shown(value: unknown): string {
  if (typeof value === "string") return quote(value);
  return typeof value === "object" && value !== null ? "an object or a list" : String(value);
}
