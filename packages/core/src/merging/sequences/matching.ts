/**
 * Finds the items that two sequences have in common. Those that each has only once are matched first, as in the patience diff,
 * because they tell more than blank lines do. Among equal items, those in equal places are preferred:
 *
 *     old      free   free   free   free
 *     next     Ada    free   free   Ada
 *     places   -1     1      2      -1
 */
import { countsOf } from "../values/containment.js";
import { unmoved } from "../values/shapes.js";

/** The work is counted in steps and not in time, so that all writers get the same result. What is left then counts as replaced. */
const STEPS_MAX = 1_000_000;

/** From where to where, in the old sequence and in the next. */
type Range = readonly [from: number, to: number, at: number, end: number];

/** For each item of `next`, its place in `old`, or -1. The places rise. */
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
 * As {@link matched}, for a row of slots, in which a value comes and goes among equal ones. Comparing contents would move the equal
 * ones instead, and with them the changes of other writers. Undefined if that explains the write with fewer changes than the places do.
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
 * Whether the item that has moved from `place` to `at` has passed only one other. From `a b` to `b a`, the writer may as
 * well have moved that other one (I1471). `staying`: the result of {@link matched}.
 */
export function isExchange(staying: Int32Array, at: number, place: number): boolean {
  return (place > 0 && staying[at + 1] === place - 1) || staying[at - 1] === place + 1;
}

/** The keys that stand there only once, with their places, in their order. */
export function singlesIn(keys: readonly string[], from: number, to: number): Map<string, number> {
  const places = new Map<string, number>();
  for (let at = from; at < to; at++) places.set(keys[at] as string, places.has(keys[at] as string) ? -1 : at);
  for (const [key, at] of places) if (at < 0) places.delete(key);
  return places;
}

/** A longest common subsequence. */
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
