/**
 * Each site reaps at its own time, so a key that is written again at one may meet its old tombstone at the other. A
 * read-only caller can neither resolve that conflict nor send it back, so its tombstone must give way (I1076).
 */
import { isDead, type ConflictMode, type KeyState } from "../versions/key-state.js";
import { merge } from "../versions/merge.js";
import { isExpired } from "../versions/sibling.js";

/** The state that has arrived, with a vector that also covers the dead versions which its site has forgotten. */
export function replacingReaped(arrived: KeyState, held: KeyState, nowMs: number): KeyState {
  // A state without a new version may only have been overtaken by a later one.
  if (arrived.siblings.every(({ dot }) => held.vector.covers(dot))) return arrived;
  const reaped = held.siblings.filter(
    (each) => (each.deleted || isExpired(each, nowMs)) && !arrived.vector.covers(each.dot),
  );
  if (reaped.length === 0) return arrived;
  return { siblings: arrived.siblings, vector: reaped.reduce((vector, { dot }) => vector.with(dot), arrived.vector) };
}

/** No vector helps against a tombstone that covers the value, as after another link's `--merge`, or that wins by its stamp. */
export function isHiddenBy(held: KeyState, arrived: KeyState, mode: ConflictMode, nowMs: number): boolean {
  return !isDead(arrived, nowMs) && isDead(merge(held, arrived, mode), nowMs);
}
