/**
 * The id of an SDK's call covers all that the call does, so its 32 bits of check are free to say which request ran it
 * (I611). Most requests have {@link ANY_ATTEMPT}. Where a test has fixed the id, a first attempt has a mark and a random number.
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
