/** What a merge must know about the clocks of copied versions (docs/formats/history.md). */
import { COPIED_INSTANCE, type Actor } from "../../versions/actor.js";
import type { VersionVector } from "../../versions/version-vector.js";

/** Whether the key had no value after these events. Copies have seen what they replaced, but that is not their ancestor. */
export function isBeforeAllWrites({ isEmpty, lifetimes }: VersionVector): boolean {
  return isEmpty || lifetimes.some(({ instance, runs }) => instance === COPIED_INSTANCE && runs.join() === "1,1");
}

/** Whether two versions may contain the same increments under different names. */
export function mayCountTwice(a: VersionVector, b: VersionVector): boolean {
  const [one, other] = [hasUnseenCopy(a.lifetimes, b), hasUnseenCopy(b.lifetimes, a)];
  return one === other ? one : a.intersection(b).isEmpty;
}

/** Whether one of the lifetimes is that of a copy of which `other` knows nothing. */
export function hasUnseenCopy(lifetimes: readonly Omit<Actor, "chain">[], other: VersionVector): boolean {
  return lifetimes.some((each) => each.instance === COPIED_INSTANCE && other.runsOf(each.instance, each).length === 0);
}
