/**
 * A node that restarts daily fills a key's clock, which then loses that node's oldest starts. Records still name their
 * writes. A writer that has seen a much later start of the node has seen those too, so that start stands in for them (I660).
 */
import type { Actor, Dot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { unionOf, type Marks } from "./marks.js";

const LATER_MIN = 8;

/** From the middle of the later lifetimes: concurrent writers have seen it already, and have not lost it yet. */
export function standInFor(clock: VersionVector, { instance, boot }: Actor): Dot | undefined {
  const later = clock.lifetimes.filter((each) => each.instance === instance && each.boot > boot && each.runs[1] !== 0);
  const middle = later.length < LATER_MIN ? undefined : later[later.length >> 1];
  return middle && { actor: { instance, boot: middle.boot, birth: middle.birth, chain: 0 }, n: 1 };
}

/** An upper bound of the marks that the clock covers; undefined if it has none. */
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
