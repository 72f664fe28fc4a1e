/**
 * Release 0.2 stored a key's first update without a change record, and its counters added up with those of concurrent
 * creations. Later releases store the same bytes for a put that sets its counters (I628). Only the time of the cluster's
 * upgrade tells the two apart, so nodes and clients mark the older ones before a merge (I902).
 */
import { stampMs } from "../../base/hlc.js";
import type { MergeVersion } from "../types.js";

/** The period in which a cluster ran release 0.2, in milliseconds since the epoch. */
export interface TimeOfRelease02 {
  /**
   * From this time up to `until`, all versions were written by release 0.2. An earlier version may come from 0.2 or
   * from another release.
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
 * For a version without a change record: whether it was put without a read, and so has overwritten its counters instead
 * of adding to them.
 */
export function isBlindPut({ origin, release02 }: MergeVersion): boolean {
  return origin?.context === false && release02 === undefined;
}
