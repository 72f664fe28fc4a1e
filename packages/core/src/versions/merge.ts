/**
 * Merges the states of two replicas. Merging is commutative, associative and idempotent, so messages in any order lead
 * to the same state (I9; Almeida et al. §5, `sync`; Dynamo §4.4, "syntactic reconciliation").
 */
import { holdsDot } from "./key-state.js";
import type { ConflictMode, KeyState } from "./key-state.js";
import type { Operation } from "./operation.js";
import { mergeSorted, sameItems } from "./order.js";
import type { PastOperation } from "./past-operation.js";
import { withoutReplacedDuplicates } from "./retries.js";
import { compareSiblings, compareStamps } from "./sibling.js";
import type { Sibling } from "./sibling.js";
import { withoutDeletedTouches } from "./touch.js";

/**
 * Merges two states. A sibling remains if both states have it, or if only one has it and the other has not seen its
 * dot. With last-write-wins only the sibling with the largest (stamp, dot) remains; as a write's stamp exceeds those of
 * all versions it replaces, this is also the causally latest one. If one dot has two different contents, which means
 * damage, both remain (`divergentDots` finds them).
 *
 * Returns `a` itself if `b` adds nothing, and `b` if `a` adds nothing, so that callers can tell by identity that there
 * is nothing to store or send.
 */
export function merge(a: KeyState, b: KeyState, mode: ConflictMode): KeyState {
  if (a === b) return inMode(a, mode);
  const vector = a.vector.union(b.vector);
  // If both states have a sibling, take the object from the state that has seen more. The result usually equals that
  // state, and `isSame` then recognizes its siblings by identity, without comparing their values again.
  const [later, other] = vector === a.vector ? [a, b] : [b, a];
  const siblings =
    mode === "lww" ? newest(mergeSorted(later.siblings, other.siblings, compareSiblings)) : survivors(later, other);
  const merged = { siblings, vector };
  return isSame(merged, a) ? a : isSame(merged, b) ? b : merged;
}

/**
 * Removes the siblings that merging two states by their vectors keeps, but that are obsolete for another reason:
 *
 * - If a retried write was applied twice and one of its two versions was replaced, the other one is removed too. `past`
 *   looks up older deduplication records for that (see {@link withoutReplacedDuplicates}).
 * - A *touch*, which only changes the expiry of a value, is removed if that value was deleted.
 * - With last-write-wins only one version remains, even if several were written while the bucket had another mode.
 *
 * The vector still covers the removed versions, so they remain removed when the result is merged with any other state.
 */
export function normalize(
  state: KeyState,
  mode: ConflictMode,
  past?: (operation: Operation) => readonly PastOperation[],
): KeyState {
  if (mode === "lww") return inMode(state, mode);
  const siblings = withoutDeletedTouches(withoutReplacedDuplicates(state.siblings, past));
  return siblings === state.siblings ? state : { siblings, vector: state.vector };
}

function inMode(state: KeyState, mode: ConflictMode): KeyState {
  if (mode === "siblings" || state.siblings.length < 2) return state;
  const siblings = newest(state.siblings);
  return siblings.length === state.siblings.length ? state : { siblings, vector: state.vector };
}

function survivors(a: KeyState, b: KeyState): Sibling[] {
  const kept: Sibling[] = [];
  let i = 0;
  let j = 0;
  while (i < a.siblings.length || j < b.siblings.length) {
    const mine = a.siblings[i];
    const theirs = b.siblings[j];
    const order = mine === undefined ? 1 : theirs === undefined ? -1 : compareSiblings(mine, theirs);
    if (order <= 0) i++;
    if (order >= 0) j++;
    const sibling = (order <= 0 ? mine : theirs) as Sibling;
    if (order === 0 || !wasReplaced(order < 0 ? b : a, sibling)) kept.push(sibling);
  }
  return kept;
}

function wasReplaced(state: KeyState, { dot }: Sibling): boolean {
  return state.vector.covers(dot) && !holdsDot(state.siblings, dot);
}

/**
 * The winner under last-write-wins: the sibling with the largest timestamp and dot. There are several only if damage
 * has given one dot different contents.
 */
function newest(siblings: readonly Sibling[]): readonly Sibling[] {
  let best: Sibling[] = [];
  for (const sibling of siblings) {
    const order = best[0] === undefined ? 1 : compareStamps(sibling, best[0]);
    if (order > 0) best = [sibling];
    else if (order === 0) best.push(sibling);
  }
  return best;
}

function isSame(merged: KeyState, state: KeyState): boolean {
  return merged.vector === state.vector && sameItems(merged.siblings, state.siblings, compareSiblings);
}
