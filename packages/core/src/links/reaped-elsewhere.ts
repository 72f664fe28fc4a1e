/**
 * Handles a key that the inviting site of a read-only link has deleted, reaped and then written again. Each site reaps
 * tombstones at its own time, so the new value may meet the old tombstone at the calling site, and would look
 * concurrent with it. The calling site can neither resolve that conflict nor send it back, so its tombstone must give
 * way (I1076).
 */
import { isDead, type ConflictMode, type KeyState } from "../versions/key-state.js";
import { merge } from "../versions/merge.js";
import { isExpired } from "../versions/sibling.js";

/**
 * `arrived` is a key's state from the inviting site of a read-only link, and `held` is this site's state of that key. A
 * state from that site normally knows every version that it has sent here before. So if `arrived` has a new version,
 * and does not know a tombstone or an expired version in `held`, that site is taken to have reaped it.
 *
 * Returns `arrived` with its version vector extended to cover those reaped versions, so that merging the result removes
 * them here too.
 */
export function replacingReaped(arrived: KeyState, held: KeyState, nowMs: number): KeyState {
  // If the state from the other site has no version that is new here, it may just be an old state that arrives late.
  // That would explain why it does not know this site's tombstones, without the other site having reaped them. So they
  // must stay.
  if (arrived.siblings.every(({ dot }) => held.vector.covers(dot))) return arrived;
  const reaped = held.siblings.filter(
    (each) => (each.deleted || isExpired(each, nowMs)) && !arrived.vector.covers(each.dot),
  );
  if (reaped.length === 0) return arrived;
  return { siblings: arrived.siblings, vector: reaped.reduce((vector, { dot }) => vector.with(dot), arrived.vector) };
}

/**
 * Whether merging would let the tombstone in this site's state, `held`, hide the live value in the state that has
 * `arrived` over a read-only link. Normally `replacingReaped` prevents that, by removing tombstones that the other site
 * has already reaped. It cannot if the tombstone wins by last-write-wins, or if the tombstone's clock covers the value.
 * The latter can happen if the other site has got the deleted value back, by merging its data with that of a third site
 * (the option `--merge` of a link).
 */
export function isHiddenBy(held: KeyState, arrived: KeyState, mode: ConflictMode, nowMs: number): boolean {
  return !isDead(arrived, nowMs) && isDead(merge(held, arrived, mode), nowMs);
}
