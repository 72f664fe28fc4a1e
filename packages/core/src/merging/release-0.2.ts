/**
 * Release 0.2 stored a key's first update without a change record, and its counters added up with those of concurrent
 * creations. Later releases store the same bytes for a put that sets its counters (I628). Only the time of the cluster's
 * upgrade tells the two apart, so whatever merges versions marks the older ones first (I902).
 */
import { stampMs } from "../base/hlc.js";
import type { MergeVersion } from "./types.js";

/** `upgradedAtMs`: when the cluster's last member of 0.2 was upgraded; undefined if it never had one. */
export function withReleases<V extends MergeVersion>(
  versions: readonly V[],
  upgradedAtMs: number | undefined,
): readonly V[] {
  if (upgradedAtMs === undefined) return versions;
  return versions.map((each) =>
    each.changes === undefined && stampMs(each.stamp) < upgradedAtMs ? { ...each, isOfRelease02: true } : each,
  );
}

/** For a version without a record: whether it has set its counters, instead of adding to them. */
export function isBlindPut({ origin, isOfRelease02 }: MergeVersion): boolean {
  return origin?.context === false && isOfRelease02 !== true;
}
