/**
 * Who may do what: the permissions (called *rights* in the source), the callers that have them, and the authorization
 * check that every API uses (decision 50).
 */
import { isTableBucket, quote, type Keys } from "../base/names.js";
import type { Asker } from "../base/query-action.js";
import { isWrite, type Operation } from "../base/transaction.js";
import type { GrantLimits } from "./grant.js";

/** All permissions. Stored tokens encode a permission by its position here, so new ones must be added at the end. */
export const rights = ["read", "list", "write", "configure", "observe", "operate", "administer", "backup"] as const;

export type Right = (typeof rights)[number];

/** The permissions that can be limited to single buckets. All others apply to the whole cluster. */
export const bucketRights: readonly Right[] = ["read", "list", "write", "configure"];

/** Used in place of a bucket's name to mean all buckets, including those that do not exist yet. */
export const ALL_BUCKETS = "*";

/** Whether an entry of a token's buckets stands for all names that begin with it, as `staging-*` does. */
export function isBucketPrefix(entry: string): boolean {
  return entry.endsWith("*");
}

/**
 * Whether an entry in a token's list of buckets covers the bucket or table `name`. A prefix entry covers a DynamoDB
 * table only by the table's name, and never by the name of the internal bucket that holds its items.
 */
export function entryCovers(entry: string, name: string): boolean {
  return isBucketPrefix(entry) ? name.startsWith(entry.slice(0, -1)) && !isTableBucket(name) : entry === name;
}

/**
 * What a caller needs in order to send a request.
 * - `nothing`: anybody may send it.
 * - `credential`: any valid credential is enough.
 * - `token`: any valid credential except a grant is enough.
 * - One or more permissions: all of them are needed.
 *
 * A permission on buckets is needed for the bucket that the request names. If the request names none, the permission is
 * needed for at least one bucket, and the response shows only the buckets that it covers.
 */
export type Needs = "nothing" | "credential" | "token" | Right | readonly Right[];

/** A program or person whose credential was checked. */
export interface Caller {
  /** The name of the token, or `TOKEN/USER` for a grant; empty if the cluster asks for no credentials. */
  readonly name: string;
  /**
   * Whether the caller has authenticated with a grant. Only a grant's permissions depend on keys, so for other callers
   * an API need not decode the request's keys.
   */
  readonly isGrant?: boolean;
  /** The user that a grant was issued to (its JWT claim `sub`). Undefined for a token. */
  readonly user?: string | undefined;
  /**
   * For a grant: the user's name, which the node stores as the writer of each version in place of the name that the
   * client gives. Undefined for a token.
   */
  readonly writer?: string | undefined;
  /** The write limits of the caller's grant, if it has any. */
  readonly limits?: GrantLimits | undefined;
  /** Becomes false as soon as the credential is revoked or expires, even on a connection that is already open. */
  readonly isValid: boolean;
  /**
   * The names or prefixes of the buckets to which the caller's permissions are limited; undefined if they apply to all
   * buckets.
   */
  readonly buckets: readonly string[] | undefined;
  /**
   * Whether the caller has the permission `right` on `keys` in `bucket`, which is a name or {@link ALL_BUCKETS}.
   * Without `keys`, the whole bucket is meant.
   *
   * If `bucket` is left out, the result depends on the kind of credential. For a token, it is enough to have the
   * permission on any bucket. For a grant, the result is always false. So an API that forgets to pass the bucket or the
   * keys refuses a grant's request instead of allowing too much (I1021).
   */
  may(right: Right, bucket?: string, keys?: Keys): boolean;
  /** Returns the bucket that holds the items of the DynamoDB table with this name, if that table exists. */
  bucketOfTable?(name: string): string | undefined;
}

/** What a caller shows to prove who it is. */
export interface Credential {
  /** A token or a grant. */
  readonly token?: string | undefined;
  /**
   * The name in the caller's client certificate, which TLS has verified. Such a client has the permissions of the token
   * with that name.
   */
  readonly certificate?: string | undefined;
}

export interface Authorizer {
  /** The caller that a credential belongs to; undefined if it is missing, wrong, revoked or expired. */
  identify(credential: Credential): Caller | undefined;
  /**
   * Explains, for an error message, why {@link identify} rejects a grant. Undefined if the credential is not a grant,
   * or is a valid one.
   */
  grantProblem(credential: Credential): string | undefined;
}

/** The identity that every client gets in a cluster that requires no credentials. It has all permissions. */
export const everyone: Caller = { name: "", isValid: true, buckets: undefined, may: () => true };

/**
 * If the caller has a grant, returns the write with the grant's user as its `writer`, so that a client cannot write
 * under another name (I1283).
 */
export function withWriterOf<T extends { readonly writer?: string | undefined }>(
  caller: Caller | undefined,
  write: T,
): T {
  return caller?.writer === undefined ? write : { ...write, writer: caller.writer };
}

/** What a query of this bucket must know of its caller. */
export function askerOf(caller: Caller, bucket: string): Asker {
  const isConfined = refusalOf(caller, ["list", "read"], bucket, { prefix: "" }) !== undefined;
  return { name: caller.name, isGrant: caller.isGrant === true, isConfined, valueBytesMax: caller.limits?.valueBytes };
}

export type Refusal = "unauthorized" | "forbidden";

/**
 * Checks a caller's permissions against what a request `needs`. Returns the kind of refusal, or undefined if the
 * request is allowed.
 */
export function refusalOf(caller: Caller | undefined, needs: Needs, bucket?: string, keys?: Keys): Refusal | undefined {
  if (needs === "nothing" || caller === everyone) return undefined;
  if (caller === undefined || !caller.isValid) return "unauthorized";
  if (needs === "credential") return undefined;
  if (needs === "token") return caller.isGrant === true ? "forbidden" : undefined;
  const all = typeof needs === "string" ? [needs] : needs;
  return all.every((right) => caller.may(right, bucket, keys)) ? undefined : "forbidden";
}

/**
 * Returns why a caller may not run a transaction, or undefined. Each operation needs the permission `write` or `read`
 * on its own key. The error text, `detail`, names the first bucket for which a permission is missing. That name comes
 * from the caller's own request, so the text does not reveal whether the bucket exists.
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

/** Whether the caller who requested a report has the permission `list` on a bucket. */
export type MayList = (bucket: string) => boolean;

/**
 * Reports on the cluster mention individual keys. This replaces such a key with a placeholder if the caller may not
 * list its bucket (I550).
 */
export function withKeyHidden<T extends { readonly bucket: string; readonly key: string }>(
  about: T,
  mayList: MayList,
): T {
  return mayList(about.bucket) ? about : { ...about, key: "(hidden)", sort: undefined };
}

export interface Scope {
  /** The bucket that the request is about; undefined for all buckets. */
  readonly bucket: string | undefined;
  /**
   * A token's permissions can be limited to a list of names, each of which may mean a bucket or a DynamoDB table. If a
   * request names no bucket, and the caller's list has just one name, `bucket` is that name. If a table has that name,
   * `tableBucket` is the internal bucket with the table's items. The request may then be about either of the two.
   */
  readonly tableBucket?: string | undefined;
}

/**
 * Determines the bucket for a request that can cover several buckets. That is the bucket that the request has `named`,
 * or else the only one on which the caller has permissions, or else all buckets. Returns undefined if the caller lacks
 * the needed permissions there.
 */
export function scopeOf(caller: Caller, needs: readonly Right[], named: string | undefined): Scope | undefined {
  const bucket =
    named ?? (caller.buckets?.length === 1 ? caller.buckets.find((only) => !isBucketPrefix(only)) : undefined);
  if (refusalOf(caller, needs, bucket ?? ALL_BUCKETS) !== undefined) return undefined;
  return named === undefined && bucket !== undefined
    ? { bucket, tableBucket: caller.bucketOfTable?.(bucket) }
    : { bucket };
}

/**
 * The error text for a request that can cover several buckets, if {@link scopeOf} has found that the caller lacks the
 * needed permissions. If the request names no bucket, and the caller has those permissions on some buckets, the text
 * advises naming one of them.
 */
export function noScopeText(caller: Caller, needs: readonly Right[], named: string | undefined): string {
  const lacksName = named === undefined && refusalOf(caller, needs) === undefined;
  return lacksName
    ? `${refusalTexts.forbidden} in all buckets: name one of its own`
    : refusalText("forbidden", needs, caller);
}

/** The error texts for refused requests. They do not reveal whether the bucket, the key or the path exists. */
export const refusalTexts: Readonly<Record<Refusal, string>> = {
  unauthorized:
    "this cluster requires a token, and the request had no valid one; an administrator can create one with " +
    "`kvorum token create`",
  forbidden: "the request's token does not have permission to do this",
};

/** The error text for a refused request. For `forbidden`, it names the permissions that the request `needs`. */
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
