/** Turns a node's configuration into the settings that the core takes. */
import { limits, linkLimits, Starter, type KeyRoom, type MemoryGauge, type MemoryLimits } from "@kvorum/core";
import { formatAddress } from "../config/address.js";
import type { RunConfig } from "./running-node.js";

/**
 * The fraction of the disk that the journal of deduplication records, by which retries are recognized, may take. Its
 * outdated entries can take as much again in the store's log until that is compacted, and the values need the rest.
 */
const JOURNAL_SHARE_OF_DISK = 1 / 4;

/** Builds the core's settings. `diskBytes` is the size of the data directory's file system, if that is known. */
export function settingsOf(
  config: RunConfig,
  memory: MemoryLimits,
  diskBytes?: number,
  memoryGauge?: MemoryGauge,
  keyRoom?: KeyRoom,
): ConstructorParameters<typeof Starter>[0]["settings"] {
  return {
    ...memory,
    memoryGauge,
    keyRoom,
    zone: config.zone,
    changesZone: config.changesZone === true,
    weight: config.weight,
    changesWeight: config.changesWeight === true,
    keepDeletesMinMs: linkLimits.keepDeletesMinMs,
    fastPath: true,
    journalBytesMax: diskBytes ? diskBytes * JOURNAL_SHARE_OF_DISK : limits.journalBytesMax,
    receiptsMax: limits.receiptsMax,
    seeds: config.seeds.map(formatAddress),
    gossipIntervalMs: config.gossipIntervalMs,
    siblingsMax: config.siblingsMax,
    siblingsBytesMax: config.siblingsBytesMax,
    valueBytesMax: config.valueBytesMax,
    requestsInFlightMax: 4096,
    slowRequestMs: config.slowRequestMs,
    readRepair: config.readRepair,
    hints: config.hints,
    handoffIntervalMs: config.handoffIntervalMs,
    hintRedirectAfterMs: config.hintTtlMs,
    antiEntropy: config.antiEntropy,
    antiEntropyIntervalMs: config.antiEntropyIntervalMs,
    reapIntervalMs: config.reapIntervalMs,
    messageLifeMs: config.messageLifeMs,
    lwwHistoryMs: config.lwwHistoryMs,
  };
}
