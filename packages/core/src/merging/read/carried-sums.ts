/**
 * An increment of a counter that is in conflict applies to each of the conflicting values (I906). But the write stores
 * it only once, in the tally of the value that its writer was shown. The merge adds it to the other values, and to any
 * resolution or later change whose writer had not seen it. Here Ada and Bob have both read the conflict, were shown 99,
 * and write concurrently:
 *
 *     conflict between    500 and 99
 *     Ada subtracts 1     stored: 500, and 98 with a total of -1      read: 499 and 98
 *     Bob subtracts 2     stored: 500, and 97 with a total of -2      read: 498 and 97
 *     merged                                                          read: 497 and 96
 */
import { compareDots, formatActor } from "../../versions/actor.js";
import { addDecimals, type Decimal } from "../values/decimal.js";
import { unseenAssignment } from "../record/assignments.js";
import { carriedBy } from "../record/carried.js";
import { amountIn, Cursor, entryFrom } from "../record/cursor.js";
import { unionOf } from "../record/marks.js";
import { withoutRepeats } from "../record/receipts.js";
import { leafOf, NO_EARLIER, type Total } from "../record/record.js";
import type { PathRule } from "../values/rules.js";
import { tallyBesideCopies } from "./copied-clocks.js";
import type { Side } from "./merge-path.js";

/**
 * For a counter that is in conflict: adds to each side the increments that were made while the conflict was open, and
 * that the side lacks. Each side that was brought up to date gets those increments as its `totals`, which tells later
 * steps that its value includes them.
 *
 * A side stays unchanged, and gets no `totals`, if a put without a context has set it, or if the amount that it lacks
 * cannot be computed.
 */
export function withCarriedSums(sides: readonly Side[], rule: PathRule | undefined): readonly Side[] {
  const latest = new Map<string, Total>();
  for (const side of sides) {
    const entry = side.at.node?.entry;
    for (const total of carriedBy(entry) && entry?.tally ? tallyBesideCopies(side, sides).totals : []) {
      const known = latest.get(formatActor(total.dot.actor));
      // Keep each actor's latest running total of increments. Two totals may end at the same write and still differ, if
      // a merge has subtracted an increment that a retry had applied twice. That also removes the increment's receipt,
      // so the total with fewer receipts is the newer one.
      const lead = known === undefined ? 1 : total.dot.n - known.dot.n || known.receipts.length - total.receipts.length;
      if (lead > 0) latest.set(formatActor(total.dot.actor), total);
    }
  }
  if (latest.size === 0) return sides;
  const { totals } = withoutRepeats([...latest.values()].sort((a, b) => compareDots(a.dot, b.dot)));
  // A put without a context has overwritten the counter, so concurrent increments are not added to it (I628).
  const isSet = ({ at }: Side): boolean =>
    sides.every(({ at: other, version }) => other === at || unseenAssignment(at.tally, version.clock));
  return sides.map((side) =>
    carriedBy(side.at.node?.entry) === undefined && isSet(side) ? side : caughtUp(side, totals, rule),
  );
}

/**
 * `totals` has each actor's sum of the increments that were made while a counter was in conflict. This adds the
 * increments that the side has not seen to its value and tally.
 *
 * Returns the side unchanged if its value is no number, or if the missing amount is not known. For example, an actor's
 * three increments add up to 10, and the side has seen the first two. Unless the side's tally has the sum of those two,
 * the third cannot be computed.
 */
function caughtUp(side: Side, totals: readonly Total[], rule: PathRule | undefined): Side {
  const { at, version } = side;
  let value = amountIn(at.value, rule);
  if (value === undefined) return side;
  const entry = at.node?.entry ?? entryFrom(at.above);
  const isCarrier = carriedBy(entry) !== undefined;
  const tally = isCarrier ? (entry.tally ?? { base: carriedBy(entry)?.origin ?? [], totals: [] }) : at.tally;
  const own = new Map(tally.totals.map((total) => [formatActor(total.dot.actor), total]));
  let { base } = tally;
  let { marks } = entry;
  for (const total of totals) {
    const { dot, from, sum } = total;
    const mine = own.get(formatActor(dot.actor));
    const isSame = mine?.from === from;
    if (isSame ? mine.dot.n > dot.n : version.clock.covers(dot)) continue;
    // This loop adds to the side's counter the increments that it has missed while the counter was in conflict. `total`
    // is the sum of a series of increments by one actor. The side has seen some of that series but not all, and its
    // tally does not say what the seen ones add up to. So the missing amount cannot be computed, and the side stays
    // unchanged.
    if (!isSame && version.clock.get(dot.actor) >= from) return side;
    value = addDecimals(value, isSame ? addDecimals(sum, mine.sum, -1) : sum) as Decimal;
    if (isSame || mine === undefined) own.set(formatActor(dot.actor), total);
    else base = unionOf([base, [dot]]);
    if (!isCarrier && !version.clock.covers(dot)) marks = unionOf([marks, [dot]]);
  }
  const joined = { ...tally, base, totals: [...own.values()].sort((a, b) => compareDots(a.dot, b.dot)) };
  const node = leafOf({ ...entry, marks, earlier: marks === entry.marks ? entry.earlier : NO_EARLIER, tally: joined });
  return { ...side, at: new Cursor(rule === "count" ? String(value) : value, node, at.above), totals };
}
