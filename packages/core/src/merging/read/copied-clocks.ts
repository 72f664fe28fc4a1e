/** What a merge must know about the clocks of copied versions (docs/formats/history.md). */
import { COPIED_INSTANCE } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { hasUnseenCopy } from "../record/marks.js";
import { namesIn, withoutNames } from "../record/receipts.js";
import type { Tally } from "../record/record.js";
import type { Side } from "./merge-path.js";

/**
 * Whether these events lie before the first write of the value. That is so if there are none, or if they have nothing
 * of a copy's history but its start (copies/renaming.ts). A copy's clock also covers the versions that it replaced, but
 * those are not its ancestors.
 */
export function isBeforeAllWrites({ isEmpty, lifetimes }: VersionVector): boolean {
  return isEmpty || lifetimes.some(({ instance, runs }) => instance === COPIED_INSTANCE && runs.join() === "1,1");
}

/** Whether two versions may contain the same increments under different dots, because a copy has renamed them. */
export function mayCountTwice(a: VersionVector, b: VersionVector): boolean {
  const one = hasUnseenCopy(a.lifetimes, b);
  const other = hasUnseenCopy(b.lifetimes, a);
  return one === other ? one : a.intersection(b).isEmpty;
}

/**
 * The side's tally, without the receipts of the increments that a copy in another side has replaced (I1173). The copy has
 * the same receipts under new dots. A merge would take them for retries and subtract them, although only the copy counts them.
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
