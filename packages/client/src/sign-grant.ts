/** Signs grants. It uses only WebCrypto, so that it also runs in an edge worker. */
import {
  allowProblem,
  coverageOf,
  encodeBase64url,
  grantLengthProblem,
  grantLimitsProblem,
  grantUserProblem,
  sharedLimits,
  tokenIdOfGrantKey,
  type GrantEntry,
  type GrantLimits,
  type GrantListEntry,
} from "@kvorum/core/client";
import { secondsOf, type Duration } from "./base/durations.js";
import { ValidationError } from "./base/errors.js";

/** The contents of a grant, which {@link signGrant} signs: the user, what that user may do, and for how long. */
export interface GrantOptions {
  /**
   * The user's ID. It is recorded as the writer of the user's writes, appears in the audit log, and keeps the
   * idempotency keys of different users apart.
   */
  readonly user: string;
  /** Seconds until the grant expires, or a duration such as `"15m"`; at most a day. */
  readonly ttl: Duration;
  /**
   * What the user may do. The key that signs the grant belongs to an access token, and a request is allowed only if
   * that token has the permission too.
   */
  readonly allow: readonly GrantEntry[];
  /** Limits on the user's writes per second, and on the size of each value. Each node enforces them separately. */
  readonly limits?: GrantLimits | undefined;
}

/** Like {@link GrantOptions}, but each entry of `allow` may list several buckets, keys or prefixes. */
export interface GrantListOptions extends Omit<GrantOptions, "allow"> {
  /** What the user may do. */
  readonly allow: readonly GrantListEntry[];
}

const OPTIONS: readonly string[] = ["user", "ttl", "allow", "limits"];
/**
 * A grant of up to this many characters keeps the entries of `allow` as they were given, which is how their author will
 * want to read them. For a longer one, entries with the same permissions are combined into lists, if that makes the
 * grant shorter.
 */
const AS_GIVEN_CHARS_MAX = 3_000;

/**
 * Returns a grant: a JWT that a user's client sends in place of a token. Call it on your server, because the grant key
 * (`kvorum token create --grants`) can sign for every user. It sends no request.
 *
 * @example
 * ```ts
 * const allow = [{ bucket: "todos", key: "ada", rights: ["read", "write"] }] as const;
 * const grant = await signGrant(grantKey, { user: "ada", ttl: "15m", allow });
 * ```
 * @throws ValidationError that names the mistake in the key or the options
 */
export async function signGrant(grantKey: string, options: GrantListOptions): Promise<string> {
  // Trim the key, because one that was read from a file usually ends in a line break.
  const secret = typeof grantKey === "string" ? grantKey.trim() : "";
  const kid = tokenIdOfGrantKey(secret);
  if (kid === undefined)
    refuse(
      "this is not a grant key: a grant key begins with kvorum_grant_, and `kvorum token create --grants` prints it",
    );
  refuse(optionsProblem(options));
  const exp = Math.ceil(Date.now() / 1_000 + secondsOf(options.ttl));

  const utf8 = new TextEncoder();
  const textOf = (allow: readonly GrantListEntry[]): string =>
    [
      { alg: "HS256", typ: "JWT", kid },
      { sub: options.user, exp, allow, limits: options.limits },
    ]
      .map((part) => encodeBase64url(utf8.encode(JSON.stringify(part))))
      .join(".");
  const given = textOf(options.allow);
  const joined = given.length > AS_GIVEN_CHARS_MAX ? textOf(joinedEntries(options.allow)) : given;
  const signed = joined.length < given.length ? joined : given;
  const { subtle } = globalThis.crypto;
  const key = await subtle.importKey("raw", utf8.encode(secret), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const grant = `${signed}.${encodeBase64url(new Uint8Array(await subtle.sign("HMAC", key, utf8.encode(signed))))}`;
  refuse(grantLengthProblem(grant));
  return grant;
}

/**
 * Regroups the entries of a grant's `allow`, which usually makes the grant shorter. The result allows the same
 * requests. All keys that have the same permissions in the same buckets are listed in one entry, and likewise all
 * prefixes (I1282).
 */
function joinedEntries(allow: readonly GrantListEntry[]): readonly GrantListEntry[] {
  return (["keys", "prefixes"] as const).flatMap((field) => {
    const named = allow.map(coverageOf).flatMap(({ buckets, rights, [field]: names }) => {
      return names.map((name) => ({ name, buckets, rights: rights.toSorted() }));
    });
    const withAllBuckets = groups(named, ({ name, rights }) => [name, rights]).map((same) => {
      return { ...same[0], buckets: [...new Set(same.flatMap(({ buckets }) => buckets))].toSorted() };
    });
    return groups(withAllBuckets, ({ buckets, rights }) => [buckets, rights]).map((same) => {
      const { buckets, rights } = same[0];
      const names = same.map(({ name }) => name);
      return field === "keys" ? { buckets, keys: names, rights } : { buckets, prefixes: names, rights };
    });
  });
}

function groups<T>(items: readonly T[], by: (item: T) => unknown): [T, ...T[]][] {
  const found = new Map<string, [T, ...T[]]>();
  for (const item of items) {
    const id = JSON.stringify(by(item));
    if (found.get(id)?.push(item) === undefined) found.set(id, [item]);
  }
  return [...found.values()];
}

function optionsProblem(options: GrantListOptions): string | undefined {
  if (typeof options !== "object" || options === null) return "the options are an object with user, ttl and allow";
  const unknown = Object.keys(options).find((name) => !OPTIONS.includes(name));
  if (unknown !== undefined)
    return `unknown option ${JSON.stringify(unknown)}; the options are user, ttl, allow and limits`;
  const seconds = secondsOf(options.ttl);
  const most = sharedLimits.grantSecondsMax;
  if (typeof seconds !== "number" || !(seconds >= 1 && seconds <= most))
    return `ttl is 1-${most} seconds, or a duration such as "15m", not ${String(options.ttl)}`;
  return grantUserProblem(options.user, "user") ?? allowProblem(options.allow) ?? grantLimitsProblem(options.limits);
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new ValidationError("bad-parameter", `signGrant: ${problem}`);
}
