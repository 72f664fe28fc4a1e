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
 * Returns the state that has `arrived`, with its version vector extended to cover the tombstones and expired versions
 * in `held` that the sending site has already reaped. Merging the result then removes them.
 */
export function replacingReaped(arrived: KeyState, held: KeyState, nowMs: number): KeyState {
  // The state from the other site has no version that is new here. So it may just be an old state that arrives late,
  // and does not show that the other site has reaped this site's tombstones. They must stay.
  if (arrived.siblings.every(({ dot }) => held.vector.covers(dot))) return arrived;
  const reaped = held.siblings.filter(
    (each) => (each.deleted || isExpired(each, nowMs)) && !arrived.vector.covers(each.dot),
  );
  if (reaped.length === 0) return arrived;
  return { siblings: arrived.siblings, vector: reaped.reduce((vector, { dot }) => vector.with(dot), arrived.vector) };
}

/**
 * Whether merging would let the tombstone in this site's state, `held`, hide the live value in the state that has
 * `arrived` from another site. `replacingReaped` cannot prevent that if the tombstone's clock covers the value (as
 * after another link's `--merge`), or if the tombstone wins by last-write-wins.
 */
export function isHiddenBy(held: KeyState, arrived: KeyState, mode: ConflictMode, nowMs: number): boolean {
  return !isDead(arrived, nowMs) && isDead(merge(held, arrived, mode), nowMs);
}
