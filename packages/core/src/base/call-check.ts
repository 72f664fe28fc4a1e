/**
 * Values for the `check` that accompanies the idempotency key of a call from an AWS SDK. Normally a check is a
 * fingerprint of the write, which detects a key that is reused for another write. But here the idempotency key is
 * itself derived from all that the call does, and from the invocation ID that the SDK sends with each attempt of the
 * call. So the check's 32 bits are free to identify the attempt that ran the call (I611).
 *
 * Most attempts have the check {@link ANY_ATTEMPT}. But applications' tests often replace the generator of UUIDs, so
 * that an SDK uses the same invocation ID for all calls. Two equal calls would then look like one call and its retry.
 * The DynamoDB API recognizes this case by an invocation ID that does not look like a random UUID. A request that says
 * it is a first attempt then gets a check made of a marker byte and a random number, so that two such calls can be told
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
