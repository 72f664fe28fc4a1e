/** Tells where a node's memory goes, for its status and its metrics (I583). */
import { memoryShares, type MemoryPlan, type MemoryShare, type RealMemory } from "@kvorum/core";
import { memoryUsage } from "../base/memory-usage.js";
import type { LogStats } from "@kvorum/store";

export interface MemoryReport extends Partial<RealMemory> {
  readonly budgetBytes: number;
  readonly shares: Readonly<Record<MemoryShare, { readonly usedBytes: number; readonly limitBytes: number }>>;
  /**
   * The memory of the store's index of keys, and of the Merkle trees. Both grow with the number of keys, and come on
   * top of the `--memory` budget, which covers only caches and buffers.
   */
  readonly keyIndexBytes: number;
  readonly hashTreeBytes: number;
  /** The resident memory (RSS) of the node's process, without its worker processes. */
  readonly residentBytes: number;
  readonly availableBytes: number;
}

export interface StoreReport {
  /** The size on disk of the log and the sorted index together. */
  readonly diskBytes: number;
  readonly order: { readonly runs: number; readonly diskBytes: number; readonly losses: number };
}

/**
 * The memory and disk use of one node, which it adds to its responses about the cluster's status and its usage. With
 * the storage engine LMDB, `store` is missing.
 */
export interface OwnResources {
  readonly memory?: MemoryReport | undefined;
  readonly store?: StoreReport | undefined;
}

/**
 * The bytes that one component of the node, such as the store, holds now. They are listed by category of the memory
 * budget, such as `records` for the record cache. `keyIndex` and `hashTrees` are not part of the budget.
 */
export type MemoryUse = Partial<Record<MemoryShare | "keyIndex" | "hashTrees", number>>;

export function memoryReport(
  plan: MemoryPlan,
  availableBytes: number,
  real: RealMemory,
  parts: readonly MemoryUse[],
): MemoryReport {
  const used = (name: keyof MemoryUse): number => Math.round(parts.reduce((sum, part) => sum + (part[name] ?? 0), 0));
  const names = Object.keys(memoryShares) as MemoryShare[];
  const shares = names.map((name) => [name, { usedBytes: used(name), limitBytes: plan.shares[name] }]);
  return {
    budgetBytes: plan.budgetBytes,
    shares: Object.fromEntries(shares) as MemoryReport["shares"],
    keyIndexBytes: used("keyIndex"),
    hashTreeBytes: used("hashTrees"),
    residentBytes: memoryUsage().rss,
    availableBytes,
    ...real,
  };
}

export function memoryOfStore({ cacheBytes, order, indexBytes }: LogStats): MemoryUse {
  return { records: cacheBytes, order: order.memoryBytes, keyIndex: indexBytes };
}

export function storeReport({ diskBytes: logBytes, order: { runs, diskBytes, losses } }: LogStats): StoreReport {
  return { diskBytes: logBytes + diskBytes, order: { runs, diskBytes, losses } };
}
