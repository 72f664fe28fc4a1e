/** Collects a node's counters and gauges from its parts, for the metrics page. */
import type { Repair } from "../anti-entropy/compose.js";
import { memberStatuses, type MemberStatus, type NodeStats } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Registers } from "../consensus/registers.js";
import type { Handoff } from "../handoff/handoff.js";
import type { ClusterClock } from "../membership/clock/cluster-clock.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { Rebalancing } from "../rebalancing/compose.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Budget } from "../rpc/budget.js";
import type { WatchedStorage } from "../replica/watched-storage.js";
import type { ReadRepair } from "../quorums/read-repair.js";
import type { Reaper } from "../tombstones/reaper.js";

export interface CountingParts {
  readonly registers: Pick<Registers, "stats">;
  readonly environment: Environment;
  readonly clock: ClusterClock;
  readonly storage: WatchedStorage;
  readonly budget: Budget;
  readonly membership: Membership;
  readonly slowMembers: Pick<SlowMembers, "isSlow">;
  readonly placements: Placements;
  readonly replica: Replica;
  readonly journal: { readonly receiptBytes: number; readonly keptMs: number };
  readonly receipts: { readonly dotSearch: { readonly uncertainRetries: number } };
  readonly states: States;
  readonly stats: PartitionStats;
  readonly handoff: Handoff;
  readonly reaper: Reaper;
  readonly repair: Repair;
  readonly rebalancing: Rebalancing;
  readonly readRepair: ReadRepair;
}

/**
 * The statistics that come from the parts of the node that serve requests, and that the caller of `nodeStats` must
 * supply.
 */
export type RequestStats = Pick<
  NodeStats,
  | "orderBuilt"
  | "indexListsCut"
  | "requestsInFlight"
  | "siblingWarnings"
  | "mergedUpdates"
  | "retiredActors"
  | "transactions"
  | "watch"
  | "shares"
>;

export function nodeStats(parts: CountingParts, requests: RequestStats): NodeStats {
  const { placements, stats, slowMembers } = parts;
  const members = parts.membership.memberTable.members();
  const tombstones = parts.reaper.overdue();
  const isOwner = (partition: number): boolean => placements.isOwner(partition);
  return {
    ...requests,
    ...parts.handoff.stats(),
    partitions: parts.environment.identity.partitions,
    members: countMembers(parts.membership),
    slowByMember: new Map(members.map(({ name }) => [name, slowMembers.isSlow(name)])),
    settled: parts.membership.settled(),
    backgroundBytesPerSecond: parts.budget.pace.bytesPerSecond,
    backgroundWaiting: parts.budget.waiting,
    consensus: { ...parts.registers.stats },
    uncertainRetries: parts.receipts.dotSearch.uncertainRetries,
    journalBytes: parts.journal.receiptBytes,
    journalKeptMs: parts.journal.keptMs,
    readRepairs: parts.readRepair.count,
    ...parts.repair.stats(),
    gossipBytesSent: parts.membership.gossipBytesSent,
    damagedRecords: parts.replica.damagedRecords,
    divergentStates: parts.states.divergent,
    conflicts: stats.conflictCount(isOwner),
    liveKeys: stats.liveKeys(isOwner),
    transferKeys: parts.rebalancing.transfers.keysReceived,
    diskStalledMs: parts.storage.stalledMs,
    faults: parts.environment.faults.counts,
    clockAheadMs: parts.clock.aheadMs(),
    tombstones: tombstones.count,
    tombstonesReaped: tombstones.reaped,
    oldestTombstoneMs: tombstones.oldest?.since ?? 0,
  };
}

function countMembers(membership: Membership): Record<MemberStatus, number> {
  const counts = Object.fromEntries(memberStatuses.map((status) => [status, 0])) as Record<MemberStatus, number>;
  for (const { name } of membership.memberTable.members()) counts[membership.status(name)]++;
  return counts;
}
