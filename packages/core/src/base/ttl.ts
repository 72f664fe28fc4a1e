/** How long a value lives before it expires: seconds given with the write, or the bucket's default, or without end. */
import { sharedLimits } from "./limits.js";

/** The TTL of values that never expire, also where the bucket has a default TTL. */
export const STAYS = 0;

/**
 * What is wrong with a TTL that a program passed, or undefined if it is valid. {@link STAYS} (0, for no expiry) is
 * valid.
 */
export function ttlProblem(ttlSeconds: number): string | undefined {
  const isFine = Number.isSafeInteger(ttlSeconds) && ttlSeconds >= STAYS && ttlSeconds <= sharedLimits.ttlSecondsMax;
  if (isFine) return undefined;
  return `a TTL is ${TTL_WORDS}, not ${Object(ttlSeconds) === ttlSeconds ? "an object" : ttlSeconds}`;
}

/**
 * What is wrong with an expiry time that a program passed, or undefined if it is valid. A time in the past is valid,
 * unless it is before 1980, which suggests that it was given in seconds.
 */
export function expiresProblem(expiresAtMs: number): string | undefined {
  const isFine = Number.isSafeInteger(expiresAtMs) && expiresAtMs >= 1 && expiresAtMs <= sharedLimits.expiresAtMsMax;
  if (isFine && expiresAtMs >= sharedLimits.expiresAtMsMin) return undefined;
  const looksLikeSeconds =
    typeof expiresAtMs === "number" && expiresAtMs >= 1 && expiresAtMs < sharedLimits.expiresAtMsMin;
  const hint = looksLikeSeconds
    ? ", which looks like seconds: multiply a moment by 1000, or give a duration as a TTL"
    : "";
  return `an expiry is ${EXPIRES_WORDS}, not ${expiresAtMs}${hint}`;
}

export const EXPIRES_WORDS = "a time in whole milliseconds since the epoch";

export const TTL_WORDS = `a whole number of seconds up to ${sharedLimits.ttlSecondsMax}, 0 for never`;

/** When a value written at `nowMs` expires, in milliseconds since the epoch; undefined if it never does. */
export function expiryAt(
  nowMs: number,
  ttlSeconds: number | undefined,
  bucketTtlSeconds: number | undefined,
): number | undefined {
  const seconds = ttlSeconds ?? bucketTtlSeconds ?? STAYS;
  return seconds === STAYS ? undefined : Math.max(1, nowMs + seconds * 1000);
}
