/**
 * Each start of a node adds a lifetime to the clocks of the keys that it writes. A clock that is full drops the oldest
 * lifetimes, but records still name writes from them, which no clock would then cover. A writer that has seen a much
 * later start of the same node has seen those writes too, so that start stands in for them (I660).
 *
 *     an entry names    a write from start 3 of node A
 *     the clock has     a write from each of the starts 11 to 20 of node A
 *     it is read as     the first write from start 16, as an upper bound
 */
import type { Actor, Dot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { unionOf, type Marks } from "./marks.js";

const LATER_MIN = 8;

/**
 * A dot from the middle of the node's later lifetimes: old enough that concurrent writers have seen it, and new enough
 * that their clocks still have it. Undefined if there are too few.
 */
export function standInFor(clock: VersionVector, { instance, boot }: Actor): Dot | undefined {
  const later = clock.lifetimes.filter((each) => each.instance === instance && each.boot > boot && each.runs[1] !== 0);
  const middle = later.length < LATER_MIN ? undefined : later[later.length >> 1];
  return middle && { actor: { instance, boot: middle.boot, birth: middle.birth, chain: 0 }, n: 1 };
}

/** The marks, with stand-ins for the dots that the clock has lost. Undefined if one of those has no stand-in. */
export function withStandIns(clock: VersionVector, marks: Marks): Marks | undefined {
  const lost = marks.find((dot) => !clock.covers(dot));
  if (lost === undefined) return marks;
  const standIn = standInFor(clock, lost.actor);
  if (standIn === undefined) return undefined;
  const others = marks.filter(
    ({ actor }) => actor.instance !== lost.actor.instance || actor.boot >= standIn.actor.boot,
  );
  return withStandIns(clock, unionOf([others, [standIn]]));
}
