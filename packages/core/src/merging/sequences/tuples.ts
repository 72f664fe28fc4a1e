/**
 * Tells a tuple of numbers, whose places have a meaning, from a series of numbers. Mixing two edits of the point `[3, 4]` would
 * give a point that neither writer meant, but `[...readings, 9].slice(-4)` only removes and appends:
 *
 *     [3, 4]         to [4, 5]         a new tuple
 *     [5, 6, 7, 8]   to [5, 6, 0, 8]   a new tuple
 *     [5, 0, 0]      to [0, 0, 7]      a new tuple: among equal numbers, many changes look like a shift
 *     [5, 6, 7, 8]   to [6, 7, 8, 9]   shifted by 1
 */
import { countsOf } from "../values/containment.js";
import { isJsonNumber } from "../values/json.js";
import { keysOfItems, type Content, type Item } from "./sequence.js";

/**
 * {@link shiftOf} compares a list of numbers before and after a write, to see whether the write has only dropped
 * numbers at one end and added as many at the other. This limits its comparisons. In a long list of equal numbers, the
 * search would otherwise take quadratic time.
 */
const STEPS_MAX = 1_000_000;

/** A list of up to this many numbers is probably a tuple, such as a point, a color or a rectangle. */
const TUPLE_MAX = 4;

/**
 * The elements of a list before a write changes it. Each may have `born`, the write that inserted it, which is missing
 * if the list has no provenance.
 */
type Old = readonly (Content & Partial<Pick<Item, "born">>)[];

export function isTupleChange(old: Old, next: readonly Content[]): boolean {
  return areEquallyManyNumbers(old, next) && shiftOf(old, next) === 0;
}

/**
 * Detects a sliding window of numbers, such as `[5, 6, 7, 8]` to `[6, 7, 8, 9]`. Returns by how many positions the
 * numbers have moved toward the start, or a negative number for a move toward the end. Returns 0 for any other change.
 */
export function shiftOf(old: Old, next: readonly Content[]): number {
  if (!areEquallyManyNumbers(old, next)) return 0;
  const length = old.length - 1;
  const inPlace = old.filter(({ key }, at) => key === next[at]?.key).length - 1;
  // Decide whether `next` is `old` with numbers dropped at one end and added at the other (a shift). If not, the write
  // counts as replacing a tuple, such as a point, whose concurrent edits must conflict.
  //
  // If earlier writes have inserted numbers into the list, it is evidently a series, such as recent readings, and a
  // shift is accepted readily. Any other list must meet two more conditions:
  // - `old` must not repeat one number too often. Otherwise changes look like shifts by chance, as from `[5, 0, 0]` to
  //   `[0, 0, 7]`.
  // - The shift must keep more of the old numbers than have stayed at their own index.
  const isSeries = old.some(({ born }) => born?.length);
  if (!isSeries && mostEqual(old) > (length <= TUPLE_MAX ? 1 : length - 2)) return 0;
  const keptMin = isSeries ? Math.max(1, inPlace) : Math.max(2, inPlace + 1);
  for (let by = 1; by <= Math.min(length - keptMin, STEPS_MAX / length); by++) {
    if (follows(old, next, by)) return by;
    if (follows(next, old, by)) return -by;
  }
  return 0;
}

function follows(rest: Old, start: Old, by: number): boolean {
  return rest.slice(by, -1).every(({ key }, at) => key === start[at]?.key);
}

function mostEqual(items: readonly Content[]): number {
  return [...countsOf(keysOfItems(items)).values()].reduce((a, b) => Math.max(a, b));
}

function areEquallyManyNumbers(old: Old, next: readonly Content[]): boolean {
  const areNumbers = (items: readonly Content[]): boolean =>
    items.slice(0, -1).every(({ value }) => isJsonNumber(value));
  return old.length === next.length && areNumbers(old) && areNumbers(next);
}
