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
  // Below, a local tombstone that the other site's state (`arrived`) does not know is taken as reaped by that site, and
  // is removed here too. That conclusion is not safe if `arrived` has no version that is new here. It may then be a
  // delayed state from before the delete, so the local tombstones must stay.
  if (arrived.siblings.every(({ dot }) => held.vector.covers(dot))) return arrived;
  const reaped = held.siblings.filter(
    (each) => (each.deleted || isExpired(each, nowMs)) && !arrived.vector.covers(each.dot),
  );
  if (reaped.length === 0) return arrived;
  return { siblings: arrived.siblings, vector: reaped.reduce((vector, { dot }) => vector.with(dot), arrived.vector) };
}

/**
 * Whether a tombstone in this site's state of a key (`held`) would win a merge against the live value that has
 * `arrived` over a read-only link. The caller then refuses the arrived state until that tombstone has been reaped here.
 * This happens in two cases:
 *
 * - The bucket uses last-write-wins, and the tombstone has the later timestamp.
 * - The arrived value is one that the tombstone has deleted. The other site may have reaped its own tombstone, and then
 *   received the old value again from a third site that still had it (the option `--merge` of a link).
 */
export function isHiddenBy(held: KeyState, arrived: KeyState, mode: ConflictMode, nowMs: number): boolean {
  return !isDead(arrived, nowMs) && isDead(merge(held, arrived, mode), nowMs);
}
