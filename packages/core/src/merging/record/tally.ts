/**
 * Counts the changes of a number with the rule `sum`. A tally has one running total for each actor (a chain of
 * successive writes through one node), as a PN-counter does, so its size does not depend on the number of clients.
 *
 *     A1 sets the counter to 10
 *     B1 and B2 each subtract 1   value 8    base A1, total of B: -2 from B1 to B2
 *     C1 adds 5, concurrently     value 15   base A1, total of C: +5 from C1 to C1
 *     merged                      value 13   base A1, both totals
 *
 * The merge takes one value and adds the totals that its version has not seen. So it needs no ancestor, however many
 * writes each side has made.
 */
import { compareActors, compareDots, formatActor, type Dot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { addDecimals, compareDecimals, type Decimal } from "../values/decimal.js";
import { joinAssignments, unseenAssignment } from "./assignments.js";
import { coversAll, unionOf } from "./marks.js";
import { standInFor } from "./old-starts.js";
import { NO_RECEIPTS, withReceipt, withoutRepeats } from "./receipts.js";
import type { Tally, Total } from "./record.js";

/**
 * The most running totals that one counter keeps, one for each actor. Beyond that, the totals of the actors that have
 * been idle longest are dropped.
 *
 * Actors that write concurrently each leave a sibling, and this is twice the number of siblings that a key may have. So
 * there is room for all actors that can be writing at one time, and a dropped total normally belongs to one that has
 * stopped.
 */
const TOTALS_MAX = 512;

/**
 * A counter in one version, or in a partial merge: its number, what each actor has added to it, and the clock of the
 * writes that it includes.
 */
export interface Counter {
  readonly value: Decimal;
  readonly tally: Tally;
  readonly clock: VersionVector;
}

/**
 * Adds a version's own increment of a counter, `own`, to the running total of the actor that wrote the version. This
 * happens when the change record is decoded. It could not be done when the record was encoded, because the write had no
 * dot, and so no actor, yet.
 */
export function withOwnCounted(
  { base, totals, assigned }: Tally,
  own: Decimal,
  receipt: Uint8Array | undefined,
  { dot, stamp }: { dot: Dot; stamp: number },
): Tally {
  const old = totals.find((total) => compareActors(total.dot.actor, dot.actor) === 0);
  const earlier = old?.receipts ?? NO_RECEIPTS;
  const receipts = receipt === undefined ? earlier : withReceipt(earlier, receipt, dot.n, own);
  const total = { dot, from: old?.from ?? dot.n, sum: addDecimals(old?.sum ?? 0, own), stamp, receipts };
  return { base, totals: sorted([...totals.filter((other) => other !== old), total]), assigned };
}

/**
 * Limits a counter's tally to `TOTALS_MAX` running totals, one for each actor. It drops the totals of the actors that
 * have been idle longest. Their dots go into the tally's `base`, so a merge treats their increments as part of the
 * counter's start value.
 */
export function bounded(tally: Tally): Tally {
  if (tally.totals.length <= TOTALS_MAX) return tally;
  const byAge = tally.totals.toSorted((a, b) => b.stamp - a.stamp);
  const base = unionOf([tally.base, ...byAge.slice(TOTALS_MAX).map(({ dot }) => [dot])]);
  return { ...tally, base, totals: sorted(byAge.slice(0, TOTALS_MAX)) };
}

/**
 * Prepares two versions of a counter for a merge. Returns `counter` with any running totals of which `other` has a
 * newer form, and with its value adjusted to match.
 *
 * Both versions may have a total for the very same writes of an actor, and yet differ. One may have subtracted an
 * increment that a retry had applied twice, which also removes that increment's receipt from the total. Or it may have
 * dropped old receipts. In both cases, the total with fewer receipts is the newer one.
 */
export function aligned(counter: Counter, other: Counter): Counter {
  const theirs = byActor(other.tally);
  let { value } = counter;
  const totals = counter.tally.totals.map((mine) => {
    const total = theirs.get(formatActor(mine.dot.actor));
    if (total?.dot.n !== mine.dot.n || total.from !== mine.from) return mine;
    if ((total.receipts.length - mine.receipts.length || compareDecimals(total.sum, mine.sum)) >= 0) return mine;
    value = addDecimals(value, addDecimals(total.sum, mine.sum, -1));
    return total;
  });
  return { value, tally: { ...counter.tally, totals }, clock: counter.clock };
}

/**
 * Corrects a counter for increments that were applied more than once, because they were retried through another node.
 * The tally has a running total for each actor, with the receipts of its increments. A receipt that appears in several
 * totals shows a duplicate, whose amount is subtracted from the counter's value.
 */
export function countedOnce({ value, tally, clock }: Counter): Counter {
  const { totals, excess } = withoutRepeats(tally.totals);
  return { value: excess === 0 ? value : addDecimals(value, excess, -1), tally: { ...tally, totals }, clock };
}

/**
 * Merges two versions of a counter: returns the value of `to`, plus the increments that only `from` has seen. Undefined
 * if the running totals in the tallies do not tell exactly what those increments add up to.
 */
export function addUnseen(to: Counter, from: Counter): Decimal | undefined {
  if (!coversAll(to.clock, from.tally.base)) return undefined;
  const known = byActor(to.tally);
  let { value } = to;
  for (const total of from.tally.totals) {
    const mine = known.get(formatActor(total.dot.actor));
    const seen = seenOf(to, total.dot, mine);
    if (seen >= total.dot.n || (seen === 0 && hasForgotten(to, from, total.dot))) continue;
    if (seen === 0 && !from.clock.covers(total.dot) && mayHaveDropped(to.tally, total)) return undefined;
    if (seen >= total.from) {
      if (mine?.from !== total.from) return undefined;
      value = addDecimals(value, mine.sum, -1);
    }
    value = addDecimals(value, total.sum);
  }
  return value;
}

/**
 * Whether the first counter already includes the increment `dot` of the counter `from`, although the first counter's
 * vector clock does not cover that dot. Pruning drops a node's writes from long-past restarts out of a clock, and keeps
 * those from its recent restarts. So if the clock has a write from a much later restart of the same node, the dot is
 * assumed to have been pruned, and not missed (old-starts.ts).
 */
function hasForgotten({ clock }: Counter, from: Counter, dot: Dot): boolean {
  const first = clock.lifetimes.find(({ instance }) => instance === dot.actor.instance);
  const isOld = dot.actor.boot < (first?.boot ?? 0) || !from.clock.covers(dot);
  const standIn = isOld ? standInFor(from.clock, dot.actor) : undefined;
  return standIn !== undefined && clock.covers(standIn);
}

/**
 * A counter's tally has room for the running totals of `TOTALS_MAX` actors, and drops the oldest beyond that. This
 * tells whether it may once have had the given total, and dropped it. That is possible if the tally is full, and all
 * its totals are at least as new.
 */
function mayHaveDropped({ totals }: Tally, { stamp }: Total): boolean {
  return totals.length >= TOTALS_MAX && totals.every((kept) => kept.stamp >= stamp);
}

/** The counter's start value: its present value minus all increments in its totals. */
export function startOf({ value, tally }: Pick<Counter, "value" | "tally">): Decimal {
  return addDecimals(value, sumOf(tally), -1);
}

function sumOf({ totals }: Tally): Decimal {
  return totals.reduce<Decimal>((all, { sum }) => addDecimals(all, sum), 0);
}

/**
 * Merges two counters that were independently set to the same number, and were then incremented: the result is that
 * number plus the totals of both. Undefined if they started from different numbers, or have no totals.
 */
export function fromEqualStarts(a: Counter, b: Counter): Decimal | undefined {
  const joined = joinTallies(a, b);
  if (joined.totals.length === 0 || compareDecimals(startOf(a), startOf(b)) !== 0) return undefined;
  return addDecimals(startOf(a), sumOf(joined));
}

/**
 * Merges two versions of a counter, if a put has overwritten it in at least one version, and the other version has not
 * seen that put. Returns undefined for a conflict.
 *
 * If both versions were set to the same number, that counts as one put, and the increments of both are added to the
 * number. There is an exception if one version has only the put, and its timestamp is later than increments in the
 * other version. The put may have been meant to undo those increments, so that is a conflict.
 *
 * So is a creation with another number than 0: two first votes look exactly like two equal start values.
 */
export function besideAssignment(a: Counter, b: Counter): Decimal | undefined {
  const mayHaveCounted = (own: Counter, { clock }: Counter): boolean =>
    unseenAssignment(own.tally, clock)?.kind === "creation" && startOf(own) !== 0;
  if (mayHaveCounted(a, b) || mayHaveCounted(b, a)) return undefined;
  for (const [{ tally, value }, other] of [
    [a, b],
    [b, a],
  ] as const) {
    const put = tally.totals.length === 0 ? unseenAssignment(tally, other.clock) : undefined;
    if (put === undefined) continue;
    if (compareDecimals(value, other.value) === 0) return value;
    if (other.tally.totals.some(({ stamp }) => stamp <= put.stamp)) return undefined;
  }
  return hasDiscarded(a, b) || hasDiscarded(b, a) ? undefined : fromEqualStarts(a, b);
}

/**
 * Whether a write has overwritten `counter` after it had seen increments that `other` still counts. Overwriting a
 * counter empties its running totals, but its vector clock still covers the old increments. So the evidence is a total in
 * `other` that `counter` lacks, although `counter` has seen at least the first increment in that total.
 */
export function hasDiscarded(counter: Counter, other: Counter): boolean {
  const known = byActor(counter.tally);
  return other.tally.totals.some(({ dot, from }) => {
    const mine = known.get(formatActor(dot.actor));
    return seenOf(counter, dot, mine) >= from && mine?.from !== from;
  });
}

/**
 * Merges the tallies of two counters. Each actor's total is taken from the counter that has seen more of that actor's
 * writes.
 */
export function joinTallies(a: Counter, b: Counter): Tally {
  const ofA = byActor(a.tally);
  const ofB = byActor(b.tally);
  const totals = [...new Map([...ofA, ...ofB])].flatMap(([actor, { dot }]) => {
    const x = ofA.get(actor);
    const y = ofB.get(actor);
    const lead = seenOf(a, dot, x) - seenOf(b, dot, y);
    return (lead > 0 ? x : lead < 0 ? y : (x ?? y)) ?? [];
  });
  const assigned = joinAssignments(a.tally.assigned, b.tally.assigned);
  return { base: unionOf([a.tally.base, b.tally.base]), totals: sorted(totals), assigned };
}

/**
 * How many writes of the dot's actor this version of a counter has seen. Normally its vector clock says so. If the
 * clock was pruned, the counter's running `total` for that actor still has the dot of the last increment.
 */
function seenOf({ clock }: Counter, { actor }: Dot, total: Total | undefined): number {
  return Math.max(clock.get(actor), total?.dot.n ?? 0);
}

function byActor({ totals }: Tally): Map<string, Total> {
  return new Map(totals.map((total) => [formatActor(total.dot.actor), total]));
}

function sorted(totals: Total[]): Total[] {
  return totals.sort((a, b) => compareDots(a.dot, b.dot));
}
