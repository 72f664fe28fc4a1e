/**
 * An import or an undo writes *copies* of versions, and gives the writes in their history new, made-up dots
 * (design/formats/history.md). These functions handle the clocks of such copies in a merge.
 */
import { COPIED_INSTANCE } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { hasUnseenCopy } from "../record/marks.js";
import { namesIn, withoutNames } from "../record/receipts.js";
import type { Tally } from "../record/record.js";
import type { Side } from "./merge-path.js";

/**
 * Whether this clock, usually the intersection of two versions' clocks, stands for the time before the value was first
 * written. Two such versions have no common ancestor. There are two cases:
 *
 * - The clock is empty.
 * - The versions come from an import or an undo, which gives their earlier writes made-up dots that begin with an
 *   artificial first write (copies/renaming.ts). Of those dots, the clock has only that first one. It may also have the
 *   real dots of versions that the import has overwritten, but the imported values do not descend from those.
 */
export function isBeforeAllWrites({ isEmpty, lifetimes }: VersionVector): boolean {
  return isEmpty || lifetimes.some(({ instance, runs }) => instance === COPIED_INSTANCE && runs.join() === "1,1");
}

/**
 * Whether the versions with these two clocks may contain the same increments under different dots. That can happen
 * after an import or an undo, which gives new dots to the writes in a version's history. A merge must then not add up
 * the two versions' counters.
 */
export function mayCountTwice(a: VersionVector, b: VersionVector): boolean {
  const one = hasUnseenCopy(a.lifetimes, b);
  const other = hasUnseenCopy(b.lifetimes, a);
  return one === other ? one : a.intersection(b).isEmpty;
}

/**
 * Besides its running totals, a tally has receipts of increments. A merge that finds two receipts with one idempotency
 * key assumes that a retry has applied the increment twice, and subtracts its amount once.
 *
 * An undo or an import also produces two such receipts. Suppose that the given side has an original increment. Another
 * of `sides` is a restored version, which has a copy of that increment, with the same receipt under a new dot. The
 * restored version's clock also covers the original, which it has overwritten, so the merge counts the increment only
 * once. Subtracting it would then lose it.
 *
 * So this returns the given side's tally without the receipts of which another side has such a copy (I1173).
 */
export function tallyBesideCopies({ at: { tally }, version: { clock } }: Side, sides: readonly Side[]): Tally {
  let { totals } = tally;
  for (const { at, version } of sides) {
    if (!hasUnseenCopy(version.clock.lifetimes, clock)) continue;
    const names = namesIn(at.tally.totals.filter(({ dot }) => hasUnseenCopy([dot.actor], clock)));
    totals = totals.map((total) => withoutNames(total, names, version.clock.get(total.dot.actor)));
  }
  return totals === tally.totals ? tally : { ...tally, totals };
}
