/** How good a backup is. Every decision about a backup uses this one verdict (I500). */
import type { Backup, PartitionGroup } from "./catalog.js";

/** From worst to best. */
export const states = ["lost", "fragment", "torn", "partial", "whole"] as const;
/**
 * - `whole`: all members.
 * - `partial`: not all members, but enough owners of each partition.
 * - `torn`: enough owners, but their snapshots do not fit together, so it may hold half a transaction.
 * - `fragment`: too few owners of some partitions.
 * - `lost`: no member.
 */
export type State = (typeof states)[number];

export interface Coverage {
  readonly state: State;
  /** How many partitions have too few owners, and how many of those have none. Unknown for catalogs of format 1. */
  readonly partitions?: { readonly all: number; readonly short: number; readonly absent: number };
}

export function isAtLeast(state: State, other: State): boolean {
  return states.indexOf(state) >= states.indexOf(other);
}

/** Whether a backup in this state restores each transaction whole, and each write that a majority acknowledged. */
export function isGood(state: State): boolean {
  return isAtLeast(state, "partial");
}

/** Groups the partitions by their owners. `isFilled` is false for an owner that is still receiving the partition. */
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

/** What the members named in `present` have of the backup's cluster. */
export function coverageOf(backup: Backup, present: readonly string[]): Coverage {
  const coverage = ownersIn(backup, present);
  return backup.paused === false && isGood(coverage.state) ? { ...coverage, state: "torn" } : coverage;
}

function ownersIn({ members, missing, partitions }: Backup, present: readonly string[]): Coverage {
  const lacking = members.length + missing.length - present.length;
  if (lacking === 0) return { state: "whole" };
  if (present.length === 0) return { state: "lost" };
  // Format 1 does not name the owners. With the default of three replicas, any one member can be spared.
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
