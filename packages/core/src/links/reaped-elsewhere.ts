/**
 * Each site reaps at its own time, so a key that one creates again may meet its old tombstone at the other. A read-only
 * caller can neither resolve that conflict nor send it back, so there the new version replaces the tombstone (I1076).
 */
import type { KeyState } from "../versions/key-state.js";
import { isExpired } from "../versions/sibling.js";

/** The state that has arrived, with a vector that also covers the dead versions which its site has forgotten. Undefined if there are none. */
export function replacingReaped(arrived: KeyState, held: KeyState, nowMs: number): KeyState | undefined {
  // A state without a new version may only have been overtaken by a later one.
  if (arrived.siblings.every(({ dot }) => held.vector.covers(dot))) return undefined;
  const reaped = held.siblings.filter(
    (each) => (each.deleted || isExpired(each, nowMs)) && !arrived.vector.covers(each.dot),
  );
  if (reaped.length === 0) return undefined;
  return { siblings: arrived.siblings, vector: reaped.reduce((vector, { dot }) => vector.with(dot), arrived.vector) };
}
