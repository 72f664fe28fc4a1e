/**
 * An import or an undo writes *copies* of versions, and gives the writes in their history new, made-up dots
 * (docs/formats/history.md). These functions handle the clocks of such copies in a merge.
 */
import { COPIED_INSTANCE } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { hasUnseenCopy } from "../record/marks.js";
import { namesIn, withoutNames } from "../record/receipts.js";
import type { Tally } from "../record/record.js";
import type { Side } from "./merge-path.js";

/**
 * Whether a set of writes, usually the intersection of two clocks, contains no write of the value. That is so if the
 * set is empty. It is also so if, of the history of an imported or restored version, it has only the artificial first
 * event (copies/renaming.ts). The clock of such a version also covers the versions that it replaced, but those are not
 * its ancestors.
 */
export function isBeforeAllWrites({ isEmpty, lifetimes }: VersionVector): boolean {
  return isEmpty || lifetimes.some(({ instance, runs }) => instance === COPIED_INSTANCE && runs.join() === "1,1");
}

/**
 * Whether two versions may contain the same increments under different dots, because an import or an undo has given
 * those writes new dots. Their counters must not be added up then.
 */
export function mayCountTwice(a: VersionVector, b: VersionVector): boolean {
  const one = hasUnseenCopy(a.lifetimes, b);
  const other = hasUnseenCopy(b.lifetimes, a);
  return one === other ? one : a.intersection(b).isEmpty;
}

/**
 * The side's tally, without the receipts of increments that another side has restored or imported (I1173). The restored
 * version has replaced those increments, and has the same receipts under new dots. A merge would mistake the two sets
 * for retries and subtract one, although only the restored version counts them.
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
