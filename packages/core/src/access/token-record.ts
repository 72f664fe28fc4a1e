/**
 * What the members know of a token, as they gossip it. Each of them may publish a record of its own about one token.
 * Merging is commutative, associative and idempotent, and a revocation wins.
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
  /** `join`: lets one node join the cluster, and nothing else. */
  readonly kind: "access" | "join";
  /** For `join`, the name of the member that may join with it; {@link ANY_MEMBER} for all nodes that found a cluster together. */
  readonly name: string;
  readonly hash: Uint8Array;
  readonly rights: readonly Right[];
  /** The buckets on which it has its rights, by name or prefix; empty for all. */
  readonly buckets: readonly string[];
  /** Whether it has a grant key (decision 87). */
  readonly grants?: boolean | undefined;
  /** Times are milliseconds since the epoch, or 0 for never. */
  readonly createdAtMs: number;
  readonly expiresAtMs: number;
  readonly revokedAtMs: number;
  /** The instance that has joined with it; 0 if none has. */
  readonly usedBy: number;
}

export const ANY_MEMBER = "*";
export const TOKEN_BUCKETS_MAX = 32;
const VERSION = 1;
/** Releases up to 0.2 would drop a prefix as an invalid name. A later version they pass on, and give its token no rights (I540). */
const VERSION_WITH_PREFIXES = 2;
/** The same for releases up to 0.3, which would publish the record again without its mark. */
const VERSION_WITH_GRANTS = 3;
const JOIN = 1;
const ACCESS_WITH_GRANTS = 2;
const ID = /^[0-9a-f]{12}$/;

/** Layout: version u8, kind u8, name, hash, rights as bits u16, buckets, then the three times, and usedBy u48. */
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

/** Reads what follows the version. Throws {@link MalformedError}. */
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

/** What is wrong with a record, or undefined. Its author and all other members ask this. */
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

/** Correct members agree on these fields. If one does not, all others still choose the same ones. */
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

/** The smaller number that is not 0. */
function earliest(a: number, b: number): number {
  return a === 0 || b === 0 ? Math.max(a, b) : Math.min(a, b);
}
