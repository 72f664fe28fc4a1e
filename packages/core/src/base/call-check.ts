/**
 * Values for the `check` that accompanies the idempotency key of a call from an AWS SDK. Normally a check is a
 * fingerprint of the write. But here the key itself covers all that the call does, so the check's 32 bits are free to
 * identify the request that ran it (I611).
 *
 * Most requests have {@link ANY_ATTEMPT}. But tests often make an SDK use the same id for all calls. Where that is
 * evident, a first attempt gets a check made of a marker byte and a random number, so that two such calls can be told
 * apart.
 */
import type { Rng } from "./rng.js";

export const ANY_ATTEMPT = 0;
const FIRST_MARK = 0xa5;

export function firstAttemptCheck(rng: Rng): number {
  return FIRST_MARK * 2 ** 24 + rng.below(2 ** 24);
}

export function isFirstAttempt(check: number): boolean {
  return Math.floor(check / 2 ** 24) === FIRST_MARK;
}
