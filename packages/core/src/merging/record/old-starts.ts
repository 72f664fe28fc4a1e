/**
 * Each restart of a node adds new entries (a *lifetime*) to the vector clocks of the keys that it writes. A clock that
 * is full drops the oldest lifetimes. But change records still name writes from them, which no clock would then cover.
 * A writer that has seen a write from a much later start of the same node has seen those old writes too, so that later
 * dot stands in for them (I660). The clock must have at least `LATER_MIN` later lifetimes of the node, and the middle
 * one is used:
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
 * A change record may name a write of this actor that the version's vector clock no longer covers, because the clock
 * was pruned. This finds a dot to use instead: the first write after a much later restart of the same node. A node
 * normally builds on its own earlier writes of a key, so whoever has seen the later write is taken to have seen the old
 * one too.
 *
 * The clock may have writes from many later restarts of that node, and this takes the middle one of those restarts. It
 * is old enough that concurrent writers have seen it, and new enough that their clocks still have it. Undefined if
 * there are too few later restarts.
 */
export function standInFor(clock: VersionVector, { instance, boot }: Actor): Dot | undefined {
  const later = clock.lifetimes.filter((each) => each.instance === instance && each.boot > boot && each.runs[1] !== 0);
  const middle = later.length < LATER_MIN ? undefined : later[later.length >> 1];
  return middle && { actor: { instance, boot: middle.boot, birth: middle.birth, chain: 0 }, n: 1 };
}

/**
 * Replaces each dot in `marks` that `clock` no longer covers, because it was pruned, by a later dot of the same node.
 * The result is an upper bound of the same changes. Undefined if {@link standInFor} finds no such dot for one of them.
 */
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
