/**
 * A put without a context overwrites its counters, instead of adding to them (I628). Their tallies name that put, so
 * that a merge does not mistake the new number for an increment. From a counter of 100:
 *
 *     Ada puts 500                   Bob subtracts 1                 a conflict between 500 and 99
 *     Ada puts 500, subtracts 1      Bob puts 500, subtracts 2       497, if both puts came before the subtractions
 */
import { compareDots, type Dot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { coversAll, OWN, unionOf, type Marks } from "./marks.js";
import { NO_RECEIPTS } from "./receipts.js";
import type { Assignment, Tally, Total } from "./record.js";

/** No real actor has a chain with this number or a higher one. */
const UNUSED_CHAINS = 1 << 20;
/** An assignment names several puts only if they have set the same number, so a few are enough. */
const MARKS_MAX = 16;

/** The tally of a put. On the entry of an object or a list, it applies to all counters below that have no entries. */
export function assignedTally(marks: Marks, stamp: number): Tally {
  return { base: marks, totals: [], assigned: { marks, stamp } };
}

/** The counter's assignment, unless a writer with this clock has seen it. */
export function unseenAssignment({ assigned }: Tally, clock: VersionVector): Assignment | undefined {
  return assigned === undefined || coversAll(clock, assigned.marks) ? undefined : assigned;
}

export function joinAssignments(a: Assignment | undefined, b: Assignment | undefined): Assignment | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  return { marks: unionOf([a.marks, b.marks]).slice(-MARKS_MAX), stamp: Math.max(a.stamp, b.stamp) };
}

/**
 * The totals to encode. An assignment is stored as a total of 0 in an unused chain, so that release 0.2 can read the
 * record, and keeps the assignment when it writes.
 */
export function storedTotals({ totals, assigned }: Tally): readonly Total[] {
  if (assigned === undefined || assigned.marks === OWN) return totals;
  const { marks, stamp } = assigned;
  const more = marks.map((dot) => ({
    dot: withChainShifted(dot, UNUSED_CHAINS),
    from: dot.n,
    sum: 0,
    stamp,
    receipts: NO_RECEIPTS,
  }));
  return [...totals, ...more].sort((a, b) => compareDots(a.dot, b.dot));
}

/**
 * The inverse of {@link storedTotals}. It leaves out the puts that a pruned clock has lost, because no later clock
 * would cover them.
 */
export function tallyOfStored(base: Marks, stored: readonly Total[], clock: VersionVector): Tally {
  const totals: Total[] = [];
  let assigned: Assignment | undefined;
  for (const total of stored) {
    const dot = total.dot.actor.chain < UNUSED_CHAINS ? undefined : withChainShifted(total.dot, -UNUSED_CHAINS);
    if (dot === undefined) totals.push(total);
    else if (clock.covers(dot)) assigned = joinAssignments(assigned, { marks: [dot], stamp: total.stamp });
  }
  return { base, totals, assigned };
}

function withChainShifted({ actor: { instance, boot, birth, chain }, n }: Dot, by: number): Dot {
  return { actor: { instance, boot, birth, chain: chain + by }, n };
}
