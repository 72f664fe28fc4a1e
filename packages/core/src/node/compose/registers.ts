/** Creates the part of a node that serves consistent buckets. */
import { limits } from "../../base/limits.js";
import type { TimeBounds } from "../consensus/api.js";
import { Registers, type RegistersOptions } from "../consensus/registers.js";
import type { Jobs } from "../jobs.js";
import type { ClusterClock } from "../membership/clock/cluster-clock.js";
import type { Membership } from "../membership/membership.js";
import type { Rebalancing } from "../rebalancing/compose.js";
import type { ReapTime } from "../tombstones/reap-time.js";

type Parts = Omit<RegistersOptions, "scope" | "time" | "mergeFrom" | "hasLeft" | "receiptService"> & {
  readonly jobs: Jobs;
  readonly membership: Membership;
  readonly clock: ClusterClock;
  readonly rebalancing: Rebalancing;
  readonly receipts: Pick<RegistersOptions, "receiptService">;
};

export function composeRegisters(parts: Parts, reapTime: ReapTime): Registers {
  const { environment, deadlines, epochs, calls, peers, membership, placements, fence, buckets } = parts;
  const { replica, deleted, promises, votingRights, journal } = parts;
  // Computes a lower and an upper bound of the current time, by which registers expire. Deleting an expired value
  // cannot be undone, and a clock that has just jumped ahead may be wrong. So after such a jump, the lower bound still
  // follows the time from before the jump, as it does for the removal of tombstones (I83).
  const time = (nowMs: number): TimeBounds => {
    if (!parts.clock.isKnown) return { earliestMs: 0, latestMs: nowMs };
    const doubt = membership.clockDoubt;
    const isWide = doubt !== undefined && doubt.latestMs - doubt.earliestMs > limits.clockSkewMaxMs;
    const earliestMs = Math.min(isWide ? doubt.earliestMs : nowMs, reapTime.beforeLeap(nowMs));
    return { earliestMs, latestMs: isWide ? doubt.latestMs : nowMs };
  };
  return new Registers({
    storage: parts.storage,
    boot: parts.boot,
    environment,
    deadlines,
    epochs,
    calls,
    peers,
    membership,
    slowMembers: parts.slowMembers,
    placements,
    fence,
    buckets,
    configuredIndexes: parts.configuredIndexes,
    replica,
    deleted,
    promises,
    votingRights,
    journal,
    receiptService: parts.receipts.receiptService,
    scope: parts.jobs.scope("consensus catch-up"),
    mergeFrom: (partition, from) => parts.rebalancing.mergeFrom(partition, from),
    time,
    hasLeft: () => parts.rebalancing.departure.isRemoved,
  });
}
