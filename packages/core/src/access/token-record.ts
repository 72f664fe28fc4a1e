/**
 * The record of a token that the members store and gossip. Several members may each publish their own record of the
 * same token. Merging the records is commutative, associative and idempotent, and a revocation always wins.
 */
import { MalformedError, Writer, type Reader } from "../base/bytes.js";
import { bucketProblem, memberProblem, quote } from "../base/names.js";
import type { Primitives } from "../base/primitives.js";
import { isGrantRight } from "./grant.js";
import { ALL_BUCKETS, isBucketPrefix, rights, type Right } from "./rights.js";
import { TOKEN_HASH_BYTES } from "./token.js";

export interface TokenRecord {
  /** 12 hex digits, a part of the token's text. */
  readonly id: string;
  /** An `access` token is for clients. A `join` token lets one node join the cluster, and allows nothing else. */
  readonly kind: "access" | "join";
  /**
   * The token's name. For a `join` token, it is the name of the node that may join with it, or {@link ANY_MEMBER} for a
   * token shared by all nodes that bootstrap a cluster together.
   */
  readonly name: string;
  readonly hash: Uint8Array;
  readonly rights: readonly Right[];
  /**
   * The names or prefixes of the buckets to which the token's permissions are limited; empty if they apply to all
   * buckets.
   */
  readonly buckets: readonly string[];
  /** Whether the token has a grant key, with which an application can sign grants for its users (decision 87). */
  readonly grants?: boolean | undefined;
  /** Times are milliseconds since the epoch, or 0 for never. */
  readonly createdAtMs: number;
  readonly expiresAtMs: number;
  readonly revokedAtMs: number;
  /** For a `join` token: the instance id of the node that has joined with it, or 0 if none has. */
  readonly usedBy: number;
}

export const ANY_MEMBER = "*";
export const TOKEN_BUCKETS_MAX = 32;
const VERSION = 1;
/**
 * The format version of the record of a token that is limited to buckets by a prefix, such as `staging-*`. If it were
 * stored as version 1, releases up to 0.2 would drop the record, because a prefix is not a valid bucket name. With a
 * version that they do not know, they pass the record on by gossip, and give its token no permissions (I540).
 */
const VERSION_WITH_PREFIXES = 2;
/**
 * The format version of a token that has a grant key. Releases up to 0.3 do not know this version, so they gossip the
 * record on unchanged. If they could read it, they would publish it again without its `grants` flag.
 */
const VERSION_WITH_GRANTS = 3;
const JOIN = 1;
const ACCESS_WITH_GRANTS = 2;
const ID = /^[0-9a-f]{12}$/;

/**
 * Encodes a token's record as: version u8, kind u8, name, hash, permissions as bits u16, buckets, the times of its
 * creation, expiry and revocation, and `usedBy` u48 (the node that has joined the cluster with this token, if any).
 */
export function encodeToken(primitives: Primitives, record: TokenRecord): Uint8Array {
  const writer = new Writer(primitives.text);
  const { kind, grants = false, buckets } = record;
  writer.u8(grants ? VERSION_WITH_GRANTS : buckets.some(isBucketPrefix) ? VERSION_WITH_PREFIXES : VERSION);
  writer.u8(kind === "join" ? JOIN : grants ? ACCESS_WITH_GRANTS : 0);
  writer.string(record.name);
  writer.raw(record.hash);
  writer.u16(record.rights.reduce((bits, right) => bits | (1 << rights.indexOf(right)), 0));
  writer.uvarint(buckets.length);
  for (const bucket of buckets) writer.string(bucket);
  writer.uvarint(record.createdAtMs);
  writer.uvarint(record.expiresAtMs);
  writer.uvarint(record.revokedAtMs);
  writer.u48(record.usedBy);
  return writer.take();
}

export function isTokenVersion(version: number | undefined): boolean {
  return version === VERSION || version === VERSION_WITH_PREFIXES || version === VERSION_WITH_GRANTS;
}

/** Decodes a token's record, starting after its version byte. Throws {@link MalformedError}. */
export function readToken(reader: Reader, id: string): TokenRecord {
  const mark = reader.u8();
  const kind = mark === JOIN ? "join" : "access";
  const name = reader.string();
  const hash = reader.raw(TOKEN_HASH_BYTES).slice();
  const bits = reader.u16();
  const count = reader.count();
  if (count > TOKEN_BUCKETS_MAX) throw new MalformedError(`a token for ${count} buckets`);
  return {
    id,
    kind,
    name,
    hash,
    rights: rights.filter((_, at) => (bits & (1 << at)) !== 0),
    ...(mark === ACCESS_WITH_GRANTS && { grants: true }),
    buckets: Array.from({ length: count }, () => reader.string()),
    createdAtMs: reader.uvarint(),
    expiresAtMs: reader.uvarint(),
    revokedAtMs: reader.uvarint(),
    usedBy: reader.u48(),
  };
}

/**
 * Returns what is wrong with a token's record, or undefined. Both the member that creates a record and all members that
 * receive it run this check.
 */
export function tokenProblem({ id, kind, name, rights: has, buckets, grants }: TokenRecord): string | undefined {
  if (!ID.test(id)) return "a token's id is 12 hex digits";
  if (buckets.length > TOKEN_BUCKETS_MAX) return `a token is for at most ${TOKEN_BUCKETS_MAX} buckets, or for all`;
  const isNamed = kind === "join" && name === ANY_MEMBER;
  if (!isNamed && memberProblem(name) !== undefined) return "a token's name is 1-64 of A-Z a-z 0-9 . _ -";
  if (grants === true && !has.some(isGrantRight))
    return "a token with grants needs one of the permissions read, list and write";
  return buckets.map(entryProblem).find((problem) => problem !== undefined);
}

function entryProblem(entry: string): string | undefined {
  if (entry === ALL_BUCKETS) return "* means all buckets: give it alone, or leave it out";
  const name = isBucketPrefix(entry) ? entry.slice(0, -1) : entry;
  return name.includes("*")
    ? `only the end of a name may be *, as in staging-*, not ${quote(entry)}`
    : bucketProblem(name);
}

export function mergeTokens(a: TokenRecord, b: TokenRecord): TokenRecord {
  const first = orderOf(a) <= orderOf(b) ? a : b;
  return {
    ...first,
    revokedAtMs: earliest(a.revokedAtMs, b.revokedAtMs),
    usedBy: earliest(a.usedBy, b.usedBy),
  };
}

/**
 * A sort key made of the fields of a token that never change. Correct members agree on these fields. If a faulty member
 * publishes other values, all members still pick the same record, the one that sorts first.
 */
function orderOf({ createdAtMs, expiresAtMs, kind, name, hash, rights: has, buckets, grants }: TokenRecord): string {
  return JSON.stringify([
    String(createdAtMs).padStart(16, "0"),
    expiresAtMs,
    kind,
    name,
    [...hash],
    has,
    buckets,
    grants === true,
  ]);
}

/** The smaller of two numbers, where 0 means "not set": if one of them is 0, the result is the other. */
function earliest(a: number, b: number): number {
  return a === 0 || b === 0 ? Math.max(a, b) : Math.min(a, b);
}
