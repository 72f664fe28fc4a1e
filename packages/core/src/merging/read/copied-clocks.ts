/** What a merge must know about the clocks of copied versions (docs/formats/history.md). */
import { COPIED_INSTANCE, type Actor } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";

/**
 * Whether these events lie before the first write of the value. That is so if there are none, or if they have nothing
 * of a copy's history but its start (copies/renaming.ts). A copy's clock also covers the versions that it replaced, but
 * those are not its ancestors.
 */
export function isBeforeAllWrites({ isEmpty, lifetimes }: VersionVector): boolean {
  return isEmpty || lifetimes.some(({ instance, runs }) => instance === COPIED_INSTANCE && runs.join() === "1,1");
}

/** Whether two versions may contain the same increments under different dots, because a copy has renamed them. */
export function mayCountTwice(a: VersionVector, b: VersionVector): boolean {
  const [one, other] = [hasUnseenCopy(a.lifetimes, b), hasUnseenCopy(b.lifetimes, a)];
  return one === other ? one : a.intersection(b).isEmpty;
}

/** Whether one of the lifetimes is that of a copy of which `other` knows nothing. */
export function hasUnseenCopy(lifetimes: readonly Omit<Actor, "chain">[], other: VersionVector): boolean {
  return lifetimes.some((each) => each.instance === COPIED_INSTANCE && other.runsOf(each.instance, each).length === 0);
}
