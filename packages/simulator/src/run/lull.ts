/**
 * A lull in the middle of a run: clients are silent for as long as members remember writes for their retries. Only after that time are registers,
 * records of transactions and tombstones of named writes reaped. So the second half of such a run, and its faults, meet the reaping of the first.
 */
import { limits } from "@kvorum/core";
import type { RunConfig } from "./config.js";

/** Gossip and administrators go on through the lull. At their usual pace they would take most of the run's time. */
export const WITH_LULL: Partial<RunConfig> = {
  lull: true,
  longOutages: true,
  gossipIntervalMs: limits.gossipIntervalMs,
  administrators: 0,
};

/** How long after the first half the second begins: when the first writes are forgotten. Zero without a lull. */
export function lullEndMs({ lull, contention }: Pick<RunConfig, "lull" | "contention">): number {
  if (lull !== true) return 0;
  return contention === undefined ? limits.operationMemoryMs : limits.receiptLifeMs;
}
