/** The settings of a node, in the units that the core uses. */
import { limits } from "../../base/limits.js";
import { ampleMemory, type MemoryLimits } from "../../base/memory-shares.js";
import { linkLimits } from "../../links/limits.js";
import type { MemoryGauge } from "../../ports/memory-gauge.js";

/** The addresses (`host:port`) at which others reach a node. They may differ from those on which it listens. */
export interface AdvertisedAddresses {
  /** For members and clients of the peer protocol. */
  readonly address: string;
  readonly http: string;
  /** Whether other machines can use this node without tokens or TLS. Undefined in the simulator, which has neither. */
  readonly isExposed?: boolean;
  /** The version of the program; undefined in the simulator. */
  readonly version?: string;
}

export interface NodeSettings extends MemoryLimits {
  /** Undefined in the simulator. */
  readonly memoryGauge?: MemoryGauge | undefined;
  readonly zone: string;
  /** Move this member to `zone` if it has joined in another. */
  readonly changesZone?: boolean;
  /** How much of the ring this member gets, compared with the weights of the others. Undefined if none was given. */
  readonly weight?: number | undefined;
  /** Give this member `weight` if it has joined with another. */
  readonly changesWeight?: boolean;
  /** Peer addresses through which the node joins a cluster. It also gossips with them from time to time. */
  readonly seeds: readonly string[];
  readonly gossipIntervalMs: number;
  readonly siblingsMax: number;
  /** The most bytes that all siblings of a key may have together, without the largest one. */
  readonly siblingsBytesMax: number;
  readonly valueBytesMax: number;
  readonly requestsInFlightMax: number;
  /** Requests that take longer are written to the log, with their trace. */
  readonly slowRequestMs: number;
  readonly readRepair: boolean;
  /** Whether fallbacks store writes for unreachable owners, and hand them over later. */
  readonly hints: boolean;
  readonly handoffIntervalMs: number;
  /** After this time a hint no longer waits for its member, and may be handed to any owner. */
  readonly hintRedirectAfterMs: number;
  /** Whether to compare hash trees at intervals. An operator can always request it. */
  readonly antiEntropy: boolean;
  readonly antiEntropyIntervalMs: number;
  /** How often this node looks for tombstones that can be removed. */
  readonly reapIntervalMs: number;
  /**
   * The longest time after which a message may still arrive that its sender has given up. Tombstones are not removed
   * before.
   */
  readonly messageLifeMs: number;
  /** The least `keepDeletes` of a link. Only tests lower it. */
  readonly keepDeletesMinMs: number;
  /** How long discarded candidates, and overwritten values of last-write-wins buckets, are kept; 0: not at all. */
  readonly lwwHistoryMs: number;
  /** How many receipts a register's state has. Only tests lower it. */
  readonly receiptsMax: number;
  /** The journal of receipts on disk. */
  readonly journalBytesMax: number;
  /** Off in tests, which show that both paths give the same results (decision 36), and in a chapter of the playground. */
  readonly fastPath: boolean;
}

export const defaultSettings: NodeSettings = {
  ...ampleMemory,
  zone: "default",
  seeds: [],
  gossipIntervalMs: limits.gossipIntervalMs,
  siblingsMax: limits.siblingsMax,
  siblingsBytesMax: limits.siblingsBytesMax,
  valueBytesMax: limits.valueBytesMax,
  requestsInFlightMax: limits.requestsInFlightMax,
  slowRequestMs: limits.slowRequestMs,
  readRepair: true,
  hints: true,
  handoffIntervalMs: limits.handoffIntervalMs,
  hintRedirectAfterMs: limits.hintRedirectAfterMs,
  antiEntropy: true,
  antiEntropyIntervalMs: limits.antiEntropyIntervalMs,
  reapIntervalMs: limits.reapIntervalMs,
  messageLifeMs: limits.messageLifeMs,
  keepDeletesMinMs: linkLimits.keepDeletesMinMs,
  lwwHistoryMs: limits.lwwHistoryMs,
  receiptsMax: limits.receiptsMax,
  journalBytesMax: limits.journalBytesMax,
  fastPath: true,
};
