/**
 * The id of an SDK's call covers all that the call does, so its 32 bits of check are free to say which request ran it
 * (I611). A retry has {@link ANY_ATTEMPT}. A request that claims to be the first has a mark and a random number.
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
