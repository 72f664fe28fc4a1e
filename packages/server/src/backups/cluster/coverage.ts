/**
 * Rates how completely a backup covers its cluster's data. The same rating decides which backup a restore chooses,
 * which old backups may be deleted, and the exit codes of the backup commands (I500).
 */
import type { Backup, PartitionGroup } from "./catalog.js";

/** The ratings of a backup, from worst to best. */
export const states = ["lost", "fragment", "torn", "partial", "whole"] as const;
/**
 * The rating of a backup.
 *
 * `whole`: it has all members, and their snapshots are of one moment.
 *
 * `partial`: it lacks members, but has enough replicas of each partition to contain every write that a majority of its
 * owners acknowledged, and their snapshots are of one moment.
 *
 * `torn`: it has enough replicas, but their snapshots are not of one moment, so it may hold half of a transaction.
 *
 * `fragment`: it has too few replicas of some partitions.
 *
 * `lost`: the files of no member can be restored.
 */
export type State = (typeof states)[number];

export interface Coverage {
  readonly state: State;
  /**
   * The number of all partitions, of those with too few replicas in the backup (`short`), and of those with none
   * (`absent`). Not set for a backup with all members or none, or in the oldest catalog format, which lists no owners.
   */
  readonly partitions?: { readonly all: number; readonly short: number; readonly absent: number };
}

export function isAtLeast(state: State, other: State): boolean {
  return states.indexOf(state) >= states.indexOf(other);
}

/**
 * Whether a backup with this rating is fit for a restore: it is `whole` or `partial`, and so is expected to have each
 * transaction whole, and each write that a majority acknowledged.
 */
export function isGood(state: State): boolean {
  return isAtLeast(state, "partial");
}

/**
 * Groups the partitions by their owners, for a backup's catalog. Each group says how many of those owners the backup
 * must include to have every write that a majority acknowledged. `isFilled` is false for an owner that is still
 * receiving the partition, which then does not count.
 */
export function partitionGroups(
  ring: readonly { readonly partition: number; readonly owners: readonly string[] }[],
  isFilled: (member: string, partition: number) => boolean = () => true,
): PartitionGroup[] {
  const groups = new Map<string, PartitionGroup>();
  for (const { partition, owners } of ring) {
    const holders = owners.filter((owner) => isFilled(owner, partition)).toSorted();
    const needed = Math.max(1, Math.ceil(owners.length / 2));
    const key = JSON.stringify([holders, needed]);
    groups.set(key, { count: (groups.get(key)?.count ?? 0) + 1, holders, needed });
  }
  return [...groups.values()];
}

/**
 * Rates how complete a backup is, given that only the files of the members in `present` can be restored. If its
 * snapshots are not of one moment (`paused` is false), it is `torn` at best.
 */
export function coverageOf(backup: Backup, present: readonly string[]): Coverage {
  const coverage = ownersIn(backup, present);
  return backup.paused === false && isGood(coverage.state) ? { ...coverage, state: "torn" } : coverage;
}

function ownersIn({ members, missing, partitions }: Backup, present: readonly string[]): Coverage {
  const lacking = members.length + missing.length - present.length;
  if (lacking === 0) return { state: "whole" };
  if (present.length === 0) return { state: "lost" };
  // The oldest catalog format does not list the partitions' owners. So this assumes the default of three replicas, with
  // which a backup may lack any one member.
  if (partitions === undefined) return { state: lacking === 1 ? "partial" : "fragment" };
  const counts = { all: 0, short: 0, absent: 0 };
  for (const { count, holders, needed } of partitions) {
    const there = holders.filter((name) => present.includes(name)).length;
    counts.all += count;
    if (there < needed) counts.short += count;
    if (there === 0) counts.absent += count;
  }
  return { state: counts.short === 0 ? "partial" : "fragment", partitions: counts };
}
