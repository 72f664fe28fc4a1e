/**
 * A put without a context overwrites the counters in the value, instead of adding to them (I628). The counters' tallies
 * name that put, so that a merge does not mistake the new number for an increment. Two examples, from a counter of 100:
 *
 * - Ada puts 500, and concurrently Bob subtracts 1. That is a conflict between 500 and 99.
 * - Ada and Bob both put 500. After both puts, Ada subtracts 1 and Bob 2, without having seen each other's writes. The
 *   two have started from the same number, so the result is 500 - 1 - 2 = 497.
 */
import { compareDots, type Dot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { coversAll, OWN, unionOf, type Marks } from "./marks.js";
import { NO_RECEIPTS } from "./receipts.js";
import type { Assignment, AssignmentKind, Tally, Total } from "./record.js";

/**
 * A put that has overwritten a counter is encoded like one more running total of that counter. To tell it from a real
 * total, this number is added to the `chain` of the put's actor. No real actor has a `chain` this high.
 */
const UNUSED_CHAINS = 1 << 20;
/**
 * A counter's tally names the puts that have overwritten the counter, by at most this many dots. There are several only
 * if concurrent puts have all set the counter to the same number, so a few are enough.
 */
const MARKS_MAX = 16;
/** The kinds of put, by the sum of the total that stands for one. */
const KINDS = [undefined, "creation", "replacement"] as const;

/**
 * The tally for a counter that a put has overwritten without reading it. It has no increments, and only names that put,
 * by its dot (`marks`) and timestamp. If the entry of an object or a list has this tally, it says that the put has
 * overwritten every counter inside that has no entry of its own.
 */
export function assignedTally(marks: Marks, stamp: number, kind?: AssignmentKind): Tally {
  return { base: marks, totals: [], assigned: kind ? { marks, stamp, kind } : { marks, stamp } };
}

/**
 * Returns the puts that have overwritten the counter. Undefined if there are none, or if a writer with this clock has
 * seen them all.
 */
export function unseenAssignment({ assigned }: Tally, clock: VersionVector): Assignment | undefined {
  return assigned === undefined || coversAll(clock, assigned.marks) ? undefined : assigned;
}

export function joinAssignments(a: Assignment | undefined, b: Assignment | undefined): Assignment | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const joined = { marks: unionOf([a.marks, b.marks]).slice(-MARKS_MAX), stamp: Math.max(a.stamp, b.stamp) };
  const kind = KINDS.find((each) => each && (a.kind === each || b.kind === each));
  return kind ? { ...joined, kind } : joined;
}

/**
 * The running totals to encode for a counter. Release 0.2 has no field for a put that has overwritten the counter
 * (`assigned`). So that put is encoded as one more total, with an actor that cannot be real. Its sum tells the
 * kind of the put.
 */
export function storedTotals({ totals, assigned }: Tally): readonly Total[] {
  if (assigned === undefined || assigned.marks === OWN) return totals;
  const { marks, stamp } = assigned;
  const more = marks.map((dot) => ({
    dot: withChainShifted(dot, UNUSED_CHAINS),
    from: dot.n,
    sum: KINDS.indexOf(assigned.kind),
    stamp,
    receipts: NO_RECEIPTS,
  }));
  return [...totals, ...more].sort((a, b) => compareDots(a.dot, b.dot));
}

/**
 * Builds a counter's tally from its decoded running totals. The format has no field for the puts that have overwritten
 * the counter, so each is stored as an extra total with an impossible actor (see {@link storedTotals}). This takes
 * those out again, and lists them in the tally's field `assigned`.
 *
 * A vector clock that grows too large loses its oldest entries. If the version's clock has so lost the dot of such a
 * put, the put is left out. No later clock would cover that dot, so the put would seem concurrent with every later
 * write.
 */
export function tallyOfStored(base: Marks, stored: readonly Total[], clock: VersionVector): Tally {
  const totals: Total[] = [];
  let assigned: Assignment | undefined;
  for (const total of stored) {
    const dot = total.dot.actor.chain < UNUSED_CHAINS ? undefined : withChainShifted(total.dot, -UNUSED_CHAINS);
    if (dot === undefined) totals.push(total);
    else if (clock.covers(dot))
      assigned = joinAssignments(assigned, assignedTally([dot], total.stamp, KINDS[Number(total.sum)]).assigned);
  }
  return { base, totals, assigned };
}

function withChainShifted({ actor: { instance, boot, birth, chain }, n }: Dot, by: number): Dot {
  return { actor: { instance, boot, birth, chain: chain + by }, n };
}
