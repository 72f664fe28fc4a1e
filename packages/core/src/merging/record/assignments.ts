/** A put that has read nothing sets its counters, instead of adding to them (I628). Their tallies name that put. */
import { compareDots, type Dot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { coversAll, OWN, unionOf, type Marks } from "./marks.js";
import { NO_RECEIPTS } from "./receipts.js";
import type { Assignment, Tally, Total } from "./record.js";

/** No writer has a chain with this number or a higher one. */
const UNUSED_CHAINS = 1 << 20;
/** Several puts are named only if they have set the same number. */
const MARKS_MAX = 16;

/** On the entry of an object or a list, it holds for the counters below that have no entries. */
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

/** An assignment is stored as a total of 0 in an unused chain. So release 0.2 can read it, and its writes keep it. */
export function storedTotals({ totals, assigned }: Tally): readonly Total[] {
  if (assigned === undefined || assigned.marks === OWN) return totals;
  const { marks, stamp } = assigned;
  const more = marks.map((dot) => ({
    dot: moved(dot, UNUSED_CHAINS),
    from: dot.n,
    sum: 0,
    stamp,
    receipts: NO_RECEIPTS,
  }));
  return [...totals, ...more].sort((a, b) => compareDots(a.dot, b.dot));
}

/** The reverse. It leaves out the puts that a shortened clock has lost, because no later clock would cover them. */
export function tallyOfStored(base: Marks, stored: readonly Total[], clock: VersionVector): Tally {
  const totals: Total[] = [];
  let assigned: Assignment | undefined;
  for (const total of stored) {
    const dot = total.dot.actor.chain < UNUSED_CHAINS ? undefined : moved(total.dot, -UNUSED_CHAINS);
    if (dot === undefined) totals.push(total);
    else if (clock.covers(dot)) assigned = joinAssignments(assigned, { marks: [dot], stamp: total.stamp });
  }
  return { base, totals, assigned };
}

function moved({ actor: { instance, boot, birth, chain }, n }: Dot, by: number): Dot {
  return { actor: { instance, boot, birth, chain: chain + by }, n };
}
