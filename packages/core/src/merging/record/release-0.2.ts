/**
 * Tells which versions release 0.2 has written, because their counters merge differently.
 *
 * That release stored a key's first update without a change record, and a merge adds its counters to those of
 * concurrent creations. In later releases, a version that looks exactly the same comes from a put, which overwrites the
 * counters (I628). Only the time of the cluster's upgrade tells the two cases apart. So before a merge, nodes and
 * clients set the field `release02` on the versions from before that time (I902).
 */
import { stampMs } from "../../base/hlc.js";
import type { MergeVersion } from "../types.js";

/** The period in which a cluster ran release 0.2, in milliseconds since the epoch. */
export interface TimeOfRelease02 {
  /**
   * Every version of a key whose timestamp lies between this time and `until`, the end of the period, was written by
   * release 0.2. An earlier version may come from 0.2 or from another release.
   */
  readonly certainFrom: number;
  readonly until: number;
}

/**
 * Sets `release02` on the versions that release 0.2 has written, or may have, judging by their timestamps. `time` is
 * undefined if the cluster has never run 0.2.
 */
export function withReleases<V extends MergeVersion>(
  versions: readonly V[],
  time: TimeOfRelease02 | undefined,
): readonly V[] {
  if (time === undefined) return versions;
  return versions.map((each) => {
    const writtenAtMs = stampMs(each.stamp);
    if (writtenAtMs >= time.until) return each;
    return { ...each, release02: writtenAtMs < time.certainFrom ? "possibly" : "certainly" };
  });
}

/**
 * For a version without a change record: whether it comes from a put that did not read the key first. Such a writer did
 * not know the old numbers, so a merge treats the counters in its value as set to new numbers, and not as incremented.
 * This does not hold for a version that release 0.2 may have written.
 */
export function isBlindPut({ origin, release02 }: MergeVersion): boolean {
  return origin?.context === false && release02 === undefined;
}
