/** Verifies grants, and tells what their holders may do (decision 87). */
import {
  allowProblem,
  coverageOf,
  fieldsOfPart,
  grantLengthProblem,
  grantLimitsProblem,
  grantUserProblem,
  hasList,
  namesLimit,
  type Coverage,
  type GrantLimits,
  type GrantListEntry,
  type GrantRight,
} from "../../access/grant.js";
import { GRANT_ENDED, type Caller, type Right } from "../../access/rights.js";
import { isSameSecret } from "../../access/token.js";
import { decodeBase64url } from "../../base/base64url.js";
import type { TextCodec } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { Keys } from "../../base/names.js";

/** Computes HMAC-SHA256. Strings are encoded as UTF-8. */
export type Hmac = (key: Uint8Array | string, text: string) => Uint8Array;

export interface GrantVerifier {
  readonly text: TextCodec;
  readonly hmac: Hmac;
  nowMs(this: void): number;
  /**
   * Returns the grant key and the caller of the token with this id. If there is no such token, or it cannot sign
   * grants, `caller` is undefined, and `grantKey` is a dummy key. The signature is then still checked, which takes the
   * same time.
   */
  signerOf(tokenId: string): { readonly grantKey: string; readonly caller: Caller | undefined };
}

/**
 * The error text for a grant with a wrong signature or an unknown token. It is the same for both causes, so that it
 * does not reveal which tokens exist.
 */
export const UNKNOWN_SIGNER =
  "its signature is not that of a grant key which is known here; sign with the whole text of grantKey, and give the token's id as kid";

/**
 * Verifies a text that has the form of a JWT. Returns the caller that the grant stands for, or a text that says why it
 * is not a valid grant (I1020).
 */
export function verifyGrant(grant: string, verifier: GrantVerifier): Caller | string {
  const { text, hmac, nowMs } = verifier;
  const tooLong = grantLengthProblem(grant);
  if (tooLong !== undefined) return tooLong;
  const [head = "", body = "", signature = ""] = grant.split(".");
  const { alg, kid, crit } = fieldsOfPart(text, head);
  if (alg !== "HS256" || typeof kid !== "string" || crit !== undefined)
    return 'its header must have "alg":"HS256", the id of its token as kid, and no crit';
  const { grantKey, caller } = verifier.signerOf(kid);
  const isSigned = isSameSecret(hmac(grantKey, `${head}.${body}`), decodeBase64url(signature) ?? new Uint8Array());
  if (!isSigned || caller === undefined) return UNKNOWN_SIGNER;
  const { sub, exp, nbf, allow, limits: claim } = fieldsOfPart(text, body);
  const problem = grantUserProblem(sub, "sub") ?? timeProblem(exp, nbf, nowMs()) ?? allowProblem(allow);
  if (problem !== undefined) return problem;
  const entries = allow as GrantListEntry[];
  // A JWT that another library has signed may use the claim `limits` for the application's own data. So the claim is
  // read only if it is evidently meant for Kvorum: it has a field of `GrantLimits`, or an entry has a list (I1281).
  const own = namesLimit(claim) || entries.some(hasList) ? claim : undefined;
  const wrongLimit = grantLimitsProblem(own);
  if (wrongLimit !== undefined) return wrongLimit;
  const holder = new GrantHolder(caller, { sub, exp, allow, limits: own } as Claims, nowMs);
  return holder.isValid ? holder : GRANT_ENDED;
}

function timeProblem(exp: unknown, nbf: unknown, nowMs: number): string | undefined {
  const signersNow = (nowMs + limits.grantClockAheadMs) / 1_000;
  if (typeof exp !== "number") return "it needs exp, the time of its expiry in seconds since the epoch";
  if (exp > signersNow + limits.grantSecondsMax)
    return "exp is more than a day ahead; it counts seconds, not milliseconds";
  return nbf === undefined || (typeof nbf === "number" && nbf <= signersNow) ? undefined : "its nbf has not come yet";
}

interface Claims {
  readonly sub: string;
  readonly exp: number;
  readonly allow: readonly GrantListEntry[];
  readonly limits: GrantLimits | undefined;
}

class GrantHolder implements Caller {
  readonly #token: Caller;
  readonly #allow: readonly Coverage[];
  readonly #expiresAtMs: number;
  readonly #nowMs: () => number;
  /**
   * `TOKEN/USER`. Idempotency keys are scoped by this name, so it must differ between users, and stay the same when a
   * grant is renewed (I1024).
   */
  readonly name: string;
  readonly isGrant = true;
  readonly user: string;
  readonly writer: string;
  readonly limits: GrantLimits | undefined;

  constructor(token: Caller, claims: Claims, nowMs: () => number) {
    this.#token = token;
    this.#allow = claims.allow.map(coverageOf);
    this.#expiresAtMs = 1_000 * claims.exp;
    this.#nowMs = nowMs;
    this.name = `${token.name}/${claims.sub}`;
    this.user = claims.sub;
    this.writer = writerFor(claims.sub);
    this.limits = claims.limits;
  }

  get isValid(): boolean {
    return this.#nowMs() < this.#expiresAtMs && this.#token.isValid;
  }

  get buckets(): readonly string[] {
    return [...new Set(this.#allow.flatMap(({ buckets }) => buckets))];
  }

  may(right: Right, bucket?: string, keys: Keys = { prefix: "" }): boolean {
    const isGranted = this.#allow.some(
      (entry) =>
        entry.buckets.includes(bucket as string) && entry.rights.includes(right as GrantRight) && covers(entry, keys),
    );
    return isGranted && this.#token.may(right, bucket);
  }
}

/**
 * Shortens a user's name to the maximum length of a version's `writer`. Long ids often have the same beginning, so the
 * middle is cut out and both ends are kept.
 */
function writerFor(user: string): string {
  const most = limits.writerCharsMax;
  if (user.length <= most) return user;
  const letters = Array.from(user);
  if (letters.length > most) letters.splice(most / 2 - 1, letters.length - most + 1, "…");
  return letters.join("");
}

function covers({ keys, prefixes }: Coverage, asked: Keys): boolean {
  if (asked === "none") return keys.length + prefixes.length > 0;
  if ("key" in asked && keys.includes(asked.key)) return true;
  const start = "key" in asked ? asked.key : asked.prefix;
  return prefixes.some((prefix) => start.startsWith(prefix));
}
