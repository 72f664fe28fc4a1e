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
 * Limits the comparisons that {@link shiftOf} makes to find by how many positions the numbers of a list have moved. In
 * a long list of equal numbers, that search would otherwise take quadratic time.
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
  // A list into which earlier writes have inserted numbers is a series, such as recent readings, and not a tuple, such
  // as a point. Any other list counts as a sliding window only if shifting it leaves more numbers unchanged than
  // comparing it index by index does.
  const isSeries = old.some(({ born }) => born?.length);
  if (!isSeries && mostEqual(old) > (length <= TUPLE_MAX ? 1 : length - 2)) return 0;
  const keptMin = isSeries ? Math.max(1, inPlace) : Math.max(2, inPlace + 1);
  for (let by = 1; by <= Math.min(length - keptMin, STEPS_MAX / length); by++) {
    if (follows(old, next, by)) return by;
    if (follows(next, old, by)) return -by;
  }
  return 0;
}

/**
 * Whether the change could be a sliding window that has moved by one position. {@link shiftOf} does not accept a shift
 * if most numbers are equal, so this is the weaker test for callers that must not take a window for a tuple.
 */
export function mayBeShift(old: Old, next: readonly Content[]): boolean {
  return old.length - 1 > TUPLE_MAX && (follows(old, next, 1) || follows(next, old, 1));
}

function follows(rest: Old, start: Old, by: number): boolean {
  return rest.slice(by, -1).every(({ key }, at) => key === start[at]?.key);
}

function mostEqual(items: readonly Content[]): number {
  return [...countsOf(keysOfItems(items)).values()].reduce((a, b) => Math.max(a, b));
}

export function areEquallyManyNumbers(old: Old, next: readonly Content[]): boolean {
  const areNumbers = (items: readonly Content[]): boolean =>
    items.slice(0, -1).every(({ value }) => isJsonNumber(value));
  return old.length === next.length && areNumbers(old) && areNumbers(next);
}
