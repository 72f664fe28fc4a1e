/**
 * Applies the merge rule of a path that several versions have changed.
 *
 *     rule     ancestor   Ada          Bob, later   result
 *     newest   10         15           8            8
 *     max      10         15           8            15
 *     sum      10         15           8            13
 *     union    ["a"]      ["a", "b"]   ["c"]        ["a", "b", "c"]
 */
import type { VersionVector } from "../../versions/version-vector.js";
import type { Ancestors } from "./ancestors.js";
import { isBeforeAllWrites, mayCountTwice, tallyBesideCopies } from "./copied-clocks.js";
import { addDecimals, compareDecimals, type Decimal } from "../values/decimal.js";
import { canonicalJson, isJsonList, isJsonNumber, type Json } from "../values/json.js";
import { unseenAssignment } from "../record/assignments.js";
import { amountIn, isCountable } from "../record/cursor.js";
import { hasUnseenCopy } from "../record/marks.js";
import {
  addUnseen,
  aligned,
  besideAssignment,
  countedOnce,
  fromEqualStarts,
  hasDiscarded,
  joinTallies,
  startOf,
  type Counter,
} from "../record/tally.js";
import { takesNewest, type PathRule } from "../values/rules.js";
import type { Side, MergePath } from "./merge-path.js";
import type { Held, MergeText } from "../types.js";

export interface Combining {
  readonly ancestors: Ancestors;
  readonly mergeText: MergeText | undefined;
}

/**
 * Applies a merge rule (`newest`, `max`, `min`, `text` or `union`) to sides that are in conflict. Returns undefined if
 * there is no such rule, or if it cannot merge their values.
 */
export function combined(
  rule: PathRule | undefined,
  path: MergePath,
  sides: readonly Side[],
  how: Combining,
): Held | undefined {
  const values = sides.map(({ at }) => at.value);
  if (takesNewest(rule)) return { value: sides.reduce((a, b) => (b.at.stamp >= a.at.stamp ? b : a)).at.value };
  if (rule === "max" || rule === "min") return extreme(values, rule === "max" ? 1 : -1);
  if (rule === "text") return mergedText(path, sides, how);
  if (rule !== "union" || !values.every(isJsonList)) return undefined;
  return { value: [...new Map(values.flat().map((element) => [canonicalJson(element), element])).values()] };
}

/** The maximum (`sign` 1) or the minimum (-1) of numbers, or of strings such as ISO dates. */
function extreme(values: readonly (Json | undefined)[], sign: number): Held | undefined {
  if (values.every(isJsonNumber)) return { value: values.reduce((a, b) => (compareDecimals(b, a) * sign > 0 ? b : a)) };
  if (!values.every((value) => typeof value === "string")) return undefined;
  return { value: values.toSorted().at(sign > 0 ? -1 : 0) };
}

function mergedText(path: MergePath, sides: readonly Side[], { ancestors, mergeText }: Combining): Held | undefined {
  const texts = sides.map(({ at: { value }, version: { clock } }) => ({ value, clock }));
  const merged = mergedPairwise(texts, (a, b) => {
    const old = ancestors.between(path, a.clock, b.clock);
    const base = typeof old === "object" ? old.value : undefined;
    if (typeof a.value !== "string" || typeof b.value !== "string") return undefined;
    if (typeof base !== "string" && a.value !== b.value) return undefined;
    const value = a.value === b.value ? a.value : mergeText?.(base as string, [a.value, b.value]);
    return value === undefined ? undefined : { value, clock: a.clock.union(b.clock) };
  });
  return merged && { value: merged.value };
}

/**
 * Merges counters, so that each increment counts exactly once. It uses the running totals in the records (the tallies)
 * if it can, and otherwise each side's difference from the common ancestor. Undefined if a value is not a number, or if
 * a side's changes are not known.
 */
export function summed(path: MergePath, sides: readonly Side[], ancestors: Ancestors): Counter | undefined {
  const { rule } = path.trail.rules;
  if (!sides.every(({ at }) => amountIn(at.value, rule) !== undefined)) return undefined;
  const counters = sides.map((side) => ({
    value: amountIn(side.at.value, rule) as Decimal,
    tally: tallyBesideCopies(side, sides),
    clock: side.version.clock,
  }));
  const isOfRelease02 = sides.every(({ version }) => version.release02 === "certainly");
  const isCounted = sides.every(({ at }) => at.node?.entry?.tally !== undefined);
  const byTotals = (a: Counter, b: Counter): Decimal | undefined => {
    const one = addUnseen(a, b);
    const other = addUnseen(b, a);
    // `one` is the value of `a` plus the increments that only `b` has seen, and `other` is the reverse. They are equal
    // unless the sides have counted from different start values, such as two defaults. Neither is then more right than
    // the other, so the counter is not added up.
    if (one !== undefined && other !== undefined && compareDecimals(one, other) !== 0) return undefined;
    return one ?? other ?? byStart(a, b);
  };
  const byStart = (a: Counter, b: Counter): Decimal | undefined => {
    // The rule `count` is for a number in a DynamoDB item, which can be incremented or assigned. All its increments are
    // in its tally. Adding up the tallies has failed here, so a side must have assigned the number. If both sides have
    // started from the same value, their later increments are added to it.
    //
    // But if one side's assignment has overwritten increments that the other side still has, there is no sum. The merge
    // then treats the two numbers like any other concurrent values, which may be a conflict.
    if (rule === "count") return hasDiscarded(a, b) || hasDiscarded(b, a) ? undefined : fromEqualStarts(a, b);
    const old = ancestors.between(path, a.clock, b.clock);
    // The counter was in conflict in the common ancestor, and both sides have resolved that. If they chose the same
    // number, their later increments are added to it.
    if (old === "open") return fromEqualStarts(a, b);
    // The two sides have created the key independently, so they have no common ancestor. Adding up their tallies has
    // failed, so it is not known whether each has set the counter, or has added to 0. A side's start value is its
    // number minus the increments in its tally. If the start values are equal, both sides' increments are added to that
    // value. Otherwise there is no sum, and the two numbers may become a conflict.
    //
    // Versions from release 0.2 leave no such doubt, because there a write always added to a counter.
    if (isBeforeAllWrites(a.clock.intersection(b.clock)) && !isOfRelease02) return fromEqualStarts(a, b);
    // The counter did not exist in the common ancestor, yet neither side has counted from 0. So on each side a schema
    // migration has computed the start value from other fields. Both start values include the amount that those fields
    // had in the ancestor, so their sum would count it twice.
    if (typeof old === "object" && old.value === undefined && isCounted && startOf(a) !== 0 && startOf(b) !== 0)
      return undefined;
    const base = typeof old === "object" ? (old.value === undefined ? 0 : old.value) : undefined;
    return isCountable(base) ? addDecimals(a.value, addDecimals(b.value, base, -1)) : undefined;
  };
  const sum = mergedPairwise(counters, (one, other) => {
    if (mayCountTwice(one.clock, other.clock)) return undefined;
    const a = aligned(one, other);
    const b = aligned(other, one);
    const value = hasUnseenPut(a, b) || hasUnseenPut(b, a) ? besideAssignment(a, b) : byTotals(a, b);
    return value === undefined ? undefined : { value, tally: joinTallies(a, b), clock: a.clock.union(b.clock) };
  });
  return sum && countedOnce(sum);
}

/**
 * Takes two versions of a counter. Returns whether a put has overwritten the counter in the first, and it is certain
 * that the second version's writer had not seen that put.
 *
 * That is not certain if the first version comes from an import or an undo, which gives new dots to the earlier writes.
 * The second version's clock then lacks the put's new dot, but its writer may have seen the put under its original dot.
 * The result is false in that case.
 */
function hasUnseenPut({ tally }: Counter, { clock }: Counter): boolean {
  const actors = unseenAssignment(tally, clock)?.marks.map(({ actor }) => actor);
  return actors !== undefined && !hasUnseenCopy(actors, clock);
}

/**
 * Merges the sides of a counter into the first, one at a time, with the function `merge`. If that fails for a side, it
 * is tried again after the others, when the result's clock covers more writes. Undefined if some side cannot be merged
 * at all.
 */
function mergedPairwise<T extends { readonly clock: VersionVector }>(
  [first, ...others]: readonly T[],
  merge: (a: T, b: T) => T | undefined,
): T | undefined {
  let result = first as T;
  for (let waiting = others; waiting.length > 0;) {
    const before = result;
    waiting = waiting.filter((other) => result === (result = merge(result, other) ?? result));
    if (result === before) return undefined;
  }
  return result;
}
