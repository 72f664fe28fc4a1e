/**
 * Marks are a few dots that stand for a set of changes: a version has seen those changes if its clock covers all the
 * dots. A later dot of an actor implies its earlier ones, so a union keeps one dot for each actor:
 *
 *     the union of A1, B4 and A3, C1   is   A3, B4, C1
 */
import { NONE } from "../../base/none.js";
import { COPIED_INSTANCE, compareActors, compareDots, type Actor, type Dot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";

/**
 * The dots of the writes that last changed something. They are sorted by actor, with at most one dot for each actor.
 */
export type Marks = readonly Dot[];

export const NO_MARKS: Marks = NONE;
/**
 * The most dots in one list of marks. A write replaces a longer list by an upper bound: the dots of the versions that
 * it has read.
 */
export const MARKS_MAX = 16;

const placeholder = (n: number): Marks => [{ actor: { instance: -1, boot: 0, birth: 0, chain: 0 }, n }];
/** A placeholder for the write that is being recorded, which has no dot yet. The decoder puts in the version's dot. */
export const OWN = /* @__PURE__ */ placeholder(2);
/**
 * A placeholder for all writes that the write being recorded has seen. The decoder puts in the dots from the version's
 * clock.
 */
export const OWN_PAST = /* @__PURE__ */ placeholder(1);
/** A placeholder for the timestamp of the write that is being recorded. It is later than any real timestamp. */
export const OWN_STAMP = Infinity;

export function coversAll(clock: VersionVector, marks: Marks): boolean {
  for (const dot of marks) if (!clock.covers(dot)) return false;
  return true;
}

export function sameMarks(a: Marks, b: Marks): boolean {
  return a === b || (a.length === b.length && a.every((dot, at) => compareDots(dot, b[at] as Dot) === 0));
}

export function unionOf(all: readonly Marks[]): Marks {
  return all.reduce(unionOfTwo, NO_MARKS);
}

function unionOfTwo(a: Marks, b: Marks): Marks {
  if (a === b || b.length === 0 || a === OWN) return a;
  if (a.length === 0 || b === OWN) return b;
  const union: Dot[] = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    const x = a[i] as Dot;
    const y = b[j] as Dot;
    const order = i === a.length ? 1 : j === b.length ? -1 : compareActors(x.actor, y.actor);
    union.push(order < 0 || (order === 0 && x.n >= y.n) ? x : y);
    if (order <= 0) i++;
    if (order >= 0) j++;
  }
  return union;
}

/**
 * An import or an undo writes copies of earlier versions. In their clocks, it replaces the real actors by those of a
 * made-up lifetime (copies/copies.ts). This tells whether `lifetimes` has such a lifetime of which the clock `other`
 * knows nothing. If so, the version with that clock may have the same writes under their original dots, and a merge
 * must take care not to count them twice.
 */
export function hasUnseenCopy(lifetimes: readonly Omit<Actor, "chain">[], other: VersionVector): boolean {
  return lifetimes.some((each) => each.instance === COPIED_INSTANCE && other.runsOf(each.instance, each).length === 0);
}
