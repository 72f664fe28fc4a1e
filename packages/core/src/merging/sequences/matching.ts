/**
 * A diff for lists and texts: it finds the items that two sequences have in common. Items that occur exactly once in
 * each are matched first, as in the patience diff, because they are better evidence than repeated items such as blank
 * lines. Among equal items, those at the same index are preferred. `places` has the old index of each new item, or -1:
 *
 *     old      free   free   free   free
 *     next     Ada    free   free   Ada
 *     places   -1     1      2      -1
 */
import { countsOf } from "../values/containment.js";
import { unmoved } from "../values/shapes.js";

/**
 * Limits the work of one diff. Items that are not matched by then count as replaced. The limit is in steps and not in
 * time, so that all writers get the same result.
 */
const STEPS_MAX = 1_000_000;

/**
 * A part of a diff that is still to be done: the indexes `from` up to `to` in the old sequence, and `at` up to `end` in
 * the new one.
 */
type Range = readonly [from: number, to: number, at: number, end: number];

/**
 * Diffs two sequences. Returns for each item of `next` the index of the matching item in `old`, or -1 if there is none.
 * The matched indexes are in ascending order.
 */
export function matched(old: readonly string[], next: readonly string[]): Int32Array {
  const places = new Int32Array(next.length).fill(-1);
  const ranges: Range[] = [[0, old.length, 0, next.length]];
  let stepsLeft = STEPS_MAX + 4 * (old.length + next.length);
  for (let range; (range = ranges.pop()) !== undefined;) {
    let [from, to, at, end] = range;
    while (from < to && at < end && old[from] === next[at]) places[at++] = from++;
    while (from < to && at < end && old[to - 1] === next[end - 1]) places[--end] = --to;
    if (from === to || at === end || (stepsLeft -= to - from + end - at) < 0) continue;
    const inOld = singlesIn(old, from, to);
    const inNext = singlesIn(next, at, end);
    const anchors = unmoved([...inOld.keys()], [...inNext.keys()]);
    const pairs = (to - from) * (end - at);
    if (anchors.length === 0 && pairs <= stepsLeft) {
      stepsLeft -= pairs;
      matchLongest(old, next, [from, to, at, end], places);
    }
    for (const key of anchors) {
      const before = inOld.get(key) as number;
      const after = inNext.get(key) as number;
      places[after] = before;
      ranges.push([from, before, at, after]);
      from = before + 1;
      at = after + 1;
    }
    if (anchors.length > 0) ranges.push([from, to, at, end]);
  }
  return places;
}

/**
 * An alternative diff to {@link matched}, for a list whose indexes have a meaning and whose values are mostly equal,
 * such as a row of seats. It matches items only at the same index. An ordinary diff would see insertions and removals
 * among the equal values. A merge would then shift another writer's concurrent booking to a different seat.
 *
 * Returns the old index of each new item, or -1 (`places` below). Undefined if the list does not look like such a row,
 * or if `byContents`, the ordinary diff, explains the write with fewer changes.
 *
 *     old      free   free   Ada    free
 *     next     Ada    free   free   free
 *     places   -1     1      -1     3
 */
export function matchedByPlaces(
  old: readonly string[],
  next: readonly string[],
  byContents: Int32Array,
): Int32Array | undefined {
  if (old.length !== next.length) return undefined;
  const changed = [...next.keys()].filter((at) => old[at] !== next[at]);
  const inserted = byContents.filter((place) => place < 0).length;
  if (changed.length === 0 || changed.length > 2 * inserted) return undefined;
  const counts = countsOf(old);
  const isRepeated = (key = ""): boolean => (counts.get(key) ?? 0) > 1;
  if (!changed.every((at) => isRepeated(old[at]) || isRepeated(next[at]))) return undefined;
  return Int32Array.from(next, (key, at) => (key === old[at] ? at : -1));
}

/**
 * Whether the item that has moved from the index `place` to `at` has only swapped with a neighbor. Such a move is
 * ambiguous: from `a b` to `b a`, the writer may have moved either item (I1471). `staying` is the result of
 * {@link matched}.
 */
export function isExchange(staying: Int32Array, at: number, place: number): boolean {
  return (place > 0 && staying[at + 1] === place - 1) || staying[at - 1] === place + 1;
}

/**
 * For a diff of two lists or texts: the items that occur exactly once between the indexes `from` and `to`, in their
 * order, each with its index. `keys` has each item's content as a string.
 */
export function singlesIn(keys: readonly string[], from: number, to: number): Map<string, number> {
  const places = new Map<string, number>();
  for (let at = from; at < to; at++) places.set(keys[at] as string, places.has(keys[at] as string) ? -1 : at);
  for (const [key, at] of places) if (at < 0) places.delete(key);
  return places;
}

/**
 * Finds a longest common subsequence of `old` and `next` within the range, and writes the old index of each matched
 * item into `places`.
 */
function matchLongest(
  old: readonly string[],
  next: readonly string[],
  [from, to, at, end]: Range,
  places: Int32Array,
): void {
  const width = end - at + 1;
  const lengths = new Uint16Array((to - from + 1) * width);
  const lengthFrom = (i: number, j: number): number => lengths[(i - from) * width + j - at] as number;
  for (let i = to - 1; i >= from; i--) {
    for (let j = end - 1; j >= at; j--) {
      lengths[(i - from) * width + j - at] =
        old[i] === next[j] ? lengthFrom(i + 1, j + 1) + 1 : Math.max(lengthFrom(i + 1, j), lengthFrom(i, j + 1));
    }
  }
  for (let i = from, j = at; i < to && j < end;) {
    if (old[i] === next[j]) places[j++] = i++;
    else if (lengthFrom(i + 1, j + 1) === lengthFrom(i, j)) {
      i = i + 1;
      j = j + 1;
    } else if (lengthFrom(i + 1, j) >= lengthFrom(i, j + 1)) i++;
    else j++;
  }
}
