/**
 * Finds the partitions that this node can compare with another member: both own them, and this node has all their data
 * and their Merkle trees.
 */
import { PartitionSet } from "../../merkle/partition-set.js";
import type { Placements } from "../membership/placement/placements.js";
import type { TreeKeeper } from "./tree-keeper.js";

export interface SharedPartitionsOptions {
  readonly placements: Placements;
  readonly trees: TreeKeeper;
}

export function sharedWith({ placements, trees }: SharedPartitionsOptions, peer: string): PartitionSet {
  const shared = new PartitionSet(placements.ring.partitions);
  for (const partition of placements.owned) {
    if (!placements.of(partition).all.includes(peer)) continue;
    // Leave out a partition that this node is still copying from the other owners. That transfer brings all keys that
    // it lacks, and anti-entropy would only repeat the work key by key.
    if (placements.isSyncing(partition)) continue;
    if (trees.forest.has(partition)) shared.add(partition);
    else trees.want(partition);
  }
  return shared;
}
