/** Who may do what: rights, the callers that have them, and the question that every API asks (decision 50). */
import { isTableBucket, quote, type Keys } from "../base/names.js";
import { isWrite, type Operation } from "../base/transaction.js";
import type { GrantLimits } from "./grant.js";

/** All rights. Stored tokens encode a right by its position here, so new ones must be added at the end. */
export const rights = ["read", "list", "write", "configure", "observe", "operate", "administer", "backup"] as const;

export type Right = (typeof rights)[number];

/** The rights on single buckets. All others are rights on the whole cluster. */
export const bucketRights: readonly Right[] = ["read", "list", "write", "configure"];

/** In place of a bucket's name: all of them, those that do not exist yet included. */
export const ALL_BUCKETS = "*";

/** Whether an entry of a token's buckets stands for all names that begin with it, as `staging-*` does. */
export function isBucketPrefix(entry: string): boolean {
  return entry.endsWith("*");
}

/** Whether a token's entry gives rights on a bucket or table. A prefix reaches a table only by its name, not by its bucket's. */
export function entryCovers(entry: string, name: string): boolean {
  return isBucketPrefix(entry) ? name.startsWith(entry.slice(0, -1)) && !isTableBucket(name) : entry === name;
}

/**
 * What a request needs. `nothing`: anybody may send it. `credential`: any valid credential. `token`: any but a grant. A
 * right on buckets is needed for the bucket that the request names. If it names none, the right is needed for at least
 * one, and the answer shows only what it covers.
 */
export type Needs = "nothing" | "credential" | "token" | Right | readonly Right[];

/** A program or person whose credential was checked. */
export interface Caller {
  /** The name of the token, or `TOKEN/USER` for a grant; empty if the cluster asks for no credentials. */
  readonly name: string;
  /** Only a grant's rights depend on keys, so an API need not decode them for other callers. */
  readonly isGrant?: boolean;
  /** The `sub` of a grant. */
  readonly user?: string | undefined;
  /** A grant's user, whom the node stores as the writer in place of the client's name. Undefined for a token. */
  readonly writer?: string | undefined;
  /** The limits of a grant that has some. */
  readonly limits?: GrantLimits | undefined;
  /** False once the credential was revoked or has expired, also on connections that are open. */
  readonly isValid: boolean;
  /** The only buckets that it has rights on, by name or prefix; undefined for all. */
  readonly buckets: readonly string[] | undefined;
  /**
   * Whether it has a right. `bucket`: a name, or {@link ALL_BUCKETS}; undefined: at least one bucket. Without `keys` the whole
   * bucket is meant, and without `bucket` a grant has no right. So an API that forgets to name them refuses (I1021).
   */
  may(right: Right, bucket?: string, keys?: Keys): boolean;
  /** The bucket with the items of the table that has this name, if there is one. */
  bucketOfTable?(name: string): string | undefined;
}

/** What a caller shows to prove who it is. */
export interface Credential {
  /** A token or a grant. */
  readonly token?: string | undefined;
  /** The name in its client certificate, which TLS has checked. Such a client has the rights of the token of that name. */
  readonly certificate?: string | undefined;
}

export interface Authorizer {
  /** The caller that a credential belongs to; undefined if it is missing, wrong, revoked or expired. */
  identify(credential: Credential): Caller | undefined;
  /** For people: why {@link identify} refuses a grant. Undefined for other credentials. */
  grantProblem(credential: Credential): string | undefined;
}

/** Every caller of a cluster that asks for no credentials. */
export const everyone: Caller = { name: "", isValid: true, buckets: undefined, may: () => true };

/** Returns a write with the writer that its caller must have (I1283). */
export function withWriterOf<T extends { readonly writer?: string | undefined }>(
  caller: Caller | undefined,
  write: T,
): T {
  return caller?.writer === undefined ? write : { ...write, writer: caller.writer };
}

export type Refusal = "unauthorized" | "forbidden";

/** Why a caller may not do what a request needs; undefined if it may. */
export function refusalOf(caller: Caller | undefined, needs: Needs, bucket?: string, keys?: Keys): Refusal | undefined {
  if (needs === "nothing" || caller === everyone) return undefined;
  if (caller === undefined || !caller.isValid) return "unauthorized";
  if (needs === "credential") return undefined;
  if (needs === "token") return caller.isGrant === true ? "forbidden" : undefined;
  const all = typeof needs === "string" ? [needs] : needs;
  return all.every((right) => caller.may(right, bucket, keys)) ? undefined : "forbidden";
}

/**
 * Why a caller may not run a transaction: each operation needs `write` or `read` on its own key. The detail names the first bucket that lacks its right.
 * It repeats what the caller has sent, and so does not tell whether that bucket exists.
 */
export function refusalOfTransaction(
  caller: Caller | undefined,
  operations: readonly Operation[],
): { readonly code: Refusal; readonly detail: string } | undefined {
  const code = refusalOf(caller, "credential");
  if (code !== undefined) return { code, detail: refusalText(code, "credential", caller) };
  for (const [index, operation] of operations.entries()) {
    const right = isWrite(operation) ? "write" : "read";
    const { bucket, key } = operation;
    if (refusalOf(caller, right, bucket, { key }) === undefined) continue;
    const [who, where] = caller?.isGrant === true ? ["grant", `the key ${quote(key)} of `] : ["token", ""];
    const detail = `operation ${index}: the ${who} lacks the permission ${right} on ${where}the bucket ${quote(bucket)}`;
    return { code: "forbidden", detail };
  }
  return undefined;
}

/** Whether a report's reader has the right `list` on a bucket. */
export type MayList = (bucket: string) => boolean;

/** Reports on the cluster name single keys. A reader that may not list their bucket gets a placeholder (I550). */
export function withKeyHidden<T extends { readonly bucket: string; readonly key: string }>(
  about: T,
  mayList: MayList,
): T {
  return mayList(about.bucket) ? about : { ...about, key: "(hidden)", sort: undefined };
}

export interface Scope {
  /** Undefined for all buckets. */
  readonly bucket: string | undefined;
  /** Set if the request names no bucket, and a table has the name of its caller's only one. Then either may be meant. */
  readonly tableBucket?: string | undefined;
}

/**
 * The bucket that a request over several buckets is about: the one that it names, or else the only one that its caller
 * has rights on. Returns undefined if the caller may not do this.
 */
export function scopeOf(caller: Caller, needs: readonly Right[], named: string | undefined): Scope | undefined {
  const bucket =
    named ?? (caller.buckets?.length === 1 ? caller.buckets.find((only) => !isBucketPrefix(only)) : undefined);
  if (refusalOf(caller, needs, bucket ?? ALL_BUCKETS) !== undefined) return undefined;
  return named === undefined && bucket !== undefined
    ? { bucket, tableBucket: caller.bucketOfTable?.(bucket) }
    : { bucket };
}

/** Why {@link scopeOf} has found none. */
export function noScopeText(caller: Caller, needs: readonly Right[], named: string | undefined): string {
  const lacksName = named === undefined && refusalOf(caller, needs) === undefined;
  return lacksName
    ? `${refusalTexts.forbidden} in all buckets: name one of its own`
    : refusalText("forbidden", needs, caller);
}

/** For people. The texts are the same whether or not the bucket, the key or the path exists. */
export const refusalTexts: Readonly<Record<Refusal, string>> = {
  unauthorized:
    "this cluster requires a token, and the request had no valid one; an administrator can create one with " +
    "`kvorum token create`",
  forbidden: "the request's token does not have permission to do this",
};

/** The same for a request that has these `needs`, which it names. */
export function refusalText(refusal: Refusal, needs: Needs, caller?: Caller): string {
  const isGrant = caller?.isGrant === true;
  if (refusal === "unauthorized") return isGrant ? invalidGrantText(GRANT_ENDED) : refusalTexts.unauthorized;
  if (needs === "token") return "this needs a token: grants reach no tables, traces or descriptions of the cluster";
  const all = typeof needs === "string" ? [needs] : needs;
  const needed = `it needs the ${all.length === 1 ? "permission" : "permissions"} ${all.join(" and ")}`;
  return isGrant
    ? `the grant does not cover this request: ${needed}, in the grant and in its token, for the key or the whole prefix that it asks for`
    : `${refusalTexts.forbidden}: ${needed}`;
}

export const GRANT_ENDED = "it has expired, or its token was revoked; get a new one";

export function invalidGrantText(why: string): string {
  return `the grant that came with the request is not valid: ${why}`;
}
