/**
 * Handles dots that a change record names, but that have been pruned from the version's vector clock (I660).
 *
 * Each start of a node adds a lifetime to the vector clocks of the keys that the node writes, and a full clock drops
 * its oldest lifetimes. A change record may still name a write from a dropped lifetime. No clock covers that dot any
 * more, so the write would forever look like a change that other versions have not seen.
 *
 * The dot is therefore replaced by one from a much later start of the same node. A node normally builds on its own
 * earlier writes of a key, so whoever has seen the later write is taken to have seen the old one too:
 *
 *     the record names   a write from start 3 of node A
 *     the clock has      a write from each of the starts 11 to 20 of node A
 *     the replacement    the first write from start 16, as an upper bound
 *
 * The middle one of the later starts is chosen. Concurrent writers may not have seen the newest yet, and may already
 * have pruned the oldest.
 */
import type { Actor, Dot } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { unionOf, type Marks } from "./marks.js";

/**
 * A dot that was pruned from a vector clock is replaced by a dot from a later start of the same node only if the clock
 * has at least this many lifetimes from such later starts.
 */
const LATER_MIN = 8;

/**
 * A change record may name a write of this actor that the version's vector clock no longer covers, because the clock
 * was pruned. A merge could then never tell that another version has seen that write. This finds a dot for the merge to
 * test instead, from a later start of the same node. A node normally builds on its own earlier writes of a key, so
 * whoever has seen the later write is taken to have seen the old one too.
 *
 * Of the node's later starts that `clock` has, this takes the middle one, and returns its first write. That is a
 * compromise: concurrent writers may not have seen the newest start yet, and may already have pruned the oldest.
 * Undefined if there are fewer than `LATER_MIN` later starts.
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
