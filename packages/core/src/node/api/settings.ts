/** The settings of a node, in the units that the core uses. */
import { limits } from "../../base/limits.js";
import { ampleMemory, type MemoryLimits } from "../../base/memory-shares.js";
import { linkLimits } from "../../links/limits.js";
import type { KeyRoom, MemoryGauge } from "../../ports/memory-gauge.js";

/** The addresses (`host:port`) at which others reach a node. They may differ from those on which it listens. */
export interface AdvertisedAddresses {
  /** The address of the peer protocol, which members and the TypeScript client use. */
  readonly address: string;
  readonly http: string;
  /** Whether other machines can use this node without tokens or TLS. Undefined in the simulator, which has neither. */
  readonly isExposed?: boolean;
  /** The version of the program; undefined in the simulator. */
  readonly version?: string;
}

export interface NodeSettings extends MemoryLimits {
  /** Measures how much memory the process really uses. Undefined in the simulator. */
  readonly memoryGauge?: MemoryGauge | undefined;
  /** Without it, new keys are never refused for lack of memory. */
  readonly keyRoom?: KeyRoom | undefined;
  readonly zone: string;
  /** Whether to move this member to `zone` if it joined the cluster with another zone. */
  readonly changesZone?: boolean;
  /** How much of the ring this member gets, compared with the weights of the others. Undefined if none was given. */
  readonly weight?: number | undefined;
  /**
   * Whether the setting `weight` also applies to a member that joined the cluster with a different weight. If so, the
   * member's weight, and with it its share of the ring, is changed.
   */
  readonly changesWeight?: boolean;
  /** Peer addresses through which the node joins a cluster. It also gossips with them from time to time. */
  readonly seeds: readonly string[];
  readonly gossipIntervalMs: number;
  readonly siblingsMax: number;
  /** The most bytes that the siblings of a key may have together, not counting the largest sibling. */
  readonly siblingsBytesMax: number;
  readonly valueBytesMax: number;
  readonly requestsInFlightMax: number;
  /** Requests that take longer are written to the log, with their trace. */
  readonly slowRequestMs: number;
  readonly readRepair: boolean;
  /** Whether fallbacks store writes for unreachable owners, and hand them over later. */
  readonly hints: boolean;
  readonly handoffIntervalMs: number;
  /**
   * A hint is normally delivered to the owner that missed the write. Once it is older than this, it no longer waits for
   * that owner, and may be delivered to any owner of its key.
   */
  readonly hintRedirectAfterMs: number;
  /**
   * Whether to compare Merkle trees with other members periodically. An operator can request a comparison in any case.
   */
  readonly antiEntropy: boolean;
  readonly antiEntropyIntervalMs: number;
  /** How often this node looks for tombstones that can be removed. */
  readonly reapIntervalMs: number;
  /**
   * The longest time for which a message may still arrive after its sender has given up on it. Tombstones are kept at
   * least this long, so that such a message cannot bring a deleted value back.
   */
  readonly messageLifeMs: number;
  /**
   * The lowest value allowed for a link's `keepDeletes`, the time for which tombstones are kept for the other site.
   * Only tests lower it.
   */
  readonly keepDeletesMinMs: number;
  /**
   * How long the history keeps discarded conflicting values, and the overwritten values of last-write-wins buckets.
   * With 0, they are not kept.
   */
  readonly lwwHistoryMs: number;
  /** How many receipts a register keeps in its state, before older ones move to the journal. Only tests lower it. */
  readonly receiptsMax: number;
  /** The maximum size of the on-disk journal of receipts. */
  readonly journalBytesMax: number;
  /**
   * Whether requests may take the fast path. It is turned off only in tests, which show that the general path gives the
   * same results (decision 36), and in a chapter of the playground.
   */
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
