/** Divides a node's budget of memory, `--memory`, among its caches and buffers (decision 80, I580). */

const MIB = 1024 * 1024;

/**
 * The categories (shares) into which a node's memory budget is divided, each with a description. The status, the
 * metrics and the reference use these names.
 */
export const memoryShares = {
  records: "the record cache",
  order: "the sorted index for ranges, listings and secondary indexes",
  connections: "partly received requests and unsent responses",
  reads: "pages and batches being assembled",
  writes: "writes waiting for disks, replicas or streams",
  retries: "recent writes and their results",
  watches: "changes kept for watchers",
  workers: "processes for large patches and merges",
} as const;

export type MemoryShare = keyof typeof memoryShares;

/**
 * Sample sizes, in MiB, of a node's memory budget (`--memory`). `TABLE` lists how large each cache and buffer is for
 * each of them. Between two of these budgets a size is interpolated linearly, and above the last one it stays the same.
 */
const BUDGETS = [64, 512, 1024, 2048, 8192] as const;

interface Row {
  readonly share: MemoryShare;
  /** The size of this row's cache or buffer, in MiB, for each of the node's possible memory budgets in `BUDGETS`. */
  readonly at: readonly [number, number, number, number, number];
  /**
   * The minimum size of this row's cache or buffer, in MiB: what the largest valid request needs. On a node with a
   * small memory budget, the buffer can therefore be larger than `at` says.
   */
  readonly least?: number;
}

/**
 * The size of each cache and buffer, in MiB, for each of the memory budgets in `BUDGETS`. Each column adds up to its
 * budget. At 2 GiB all buffers have their full size, and beyond that only caches grow.
 */
const TABLE = {
  storeCacheBytes: { share: "records", at: [12, 116, 176, 256, 5940] },
  orderBytes: { share: "order", at: [4, 32, 48, 52, 512] },
  /** Memory for all connections of the HTTP APIs. */
  httpBytesMax: { share: "connections", at: [12, 48, 96, 160, 160] },
  /**
   * Memory for the partly received requests and unsent responses of all inbound connections on the port on which other
   * members and clients speak the binary protocol (the peer port).
   */
  peerBytesMax: { share: "connections", at: [4, 24, 64, 256, 256] },
  /** The queue of messages to be sent to one member. It fills only while that member is slow. */
  peerQueueBytesMax: { share: "connections", at: [2, 16, 32, 64, 64], least: 32 },
  /**
   * Memory for the responses of batches, transactions and stream reads. When it is used up, further large reads wait.
   */
  httpReadsBytesMax: { share: "reads", at: [2, 16, 32, 64, 64] },
  /**
   * Memory for the pages of range queries, scans and index queries. When it is used up, pages end early, and no further
   * page begins.
   */
  pagesBytesMax: { share: "reads", at: [2, 16, 48, 128, 128], least: 8 },
  /**
   * Memory for reads that have responded to their client, and wait for further owners in order to repair them. When it
   * is used up, reads repair only the owners that have already replied.
   */
  readRepairBytesMax: { share: "reads", at: [1, 4, 16, 64, 64] },
  /**
   * The total size of HTTP bodies larger than `valueBytesMax` that are processed at once. A body that exceeds this by
   * itself runs alone.
   */
  httpBodiesBytesMax: { share: "writes", at: [1, 4, 8, 8, 8] },
  /** Memory for writes that arrived on the peer port. When it is used up, such writes are refused for a moment. */
  peerWritesBytesMax: { share: "writes", at: [2, 12, 24, 48, 48], least: 8 },
  /** Memory for all writes that wait for the disk. When it is used up, writes are refused for a moment. */
  unflushedBytesMax: { share: "writes", at: [2, 16, 32, 64, 64], least: 32 },
  /**
   * Memory for writes that have responded to their client, and wait for further owners. When it is used up, hints for
   * these owners are stored at once.
   */
  hintWaitsBytesMax: { share: "writes", at: [1, 4, 8, 16, 16] },
  /**
   * Memory for key states that are being replicated to or from other sites. A state that exceeds this by itself is sent
   * alone.
   */
  linkBytesMax: { share: "writes", at: [2, 12, 16, 16, 16] },
  /**
   * Memory for the changes that wait to be appended to one shard of a table's stream. When it is used up, further
   * changes wait in the records of the items that they changed (in their *outboxes*).
   */
  streamQueueBytesMax: { share: "writes", at: [1, 4, 8, 32, 32], least: 4 },
  /** The index and cache of the journal of deduplication records. */
  journalMemoryBytes: { share: "retries", at: [4.5, 32, 76, 76, 76] },
  /** The idempotency keys that the node remembers, to detect their reuse for another write. */
  idempotencyBytesMax: { share: "retries", at: [1, 4, 16, 16, 16] },
  /**
   * A cache of recently replaced versions. A coordinator looks up there what a writer had read, to tell what it has
   * changed.
   */
  recentStatesBytesMax: { share: "retries", at: [1, 4, 8, 8, 8] },
  /** The names of keys that have changed on this member, kept for watchers. */
  watchBufferBytes: { share: "watches", at: [0.5, 4, 12, 32, 32] },
  /**
   * Memory for the names of recently changed keys, which this member collects from all members for the clients that
   * watch buckets through it.
   */
  watchMirrorBytes: { share: "watches", at: [1, 8, 24, 64, 64] },
  /** Memory for the values of changed keys that a node has read in order to send them to watching clients. */
  watchReadsBytesMax: { share: "watches", at: [1, 4, 8, 16, 16] },
  /** The heap of a worker process for large patches and merges. */
  workerHeapBytes: { share: "workers", at: [6, 128, 256, 512, 512], least: 96 },
  /** Memory for the values of large patches and merges that wait for a free worker process. */
  workerQueueBytesMax: { share: "workers", at: [0.5, 2, 8, 80, 80], least: 64 },
  /** The results of costly merges, which the readers of a state share. */
  keptMergesBytesMax: { share: "workers", at: [0.5, 2, 8, 16, 16], least: 4 },
} as const satisfies Record<string, Row>;

/** The size of each of a node's caches and buffers, in bytes. */
export type MemoryLimits = Readonly<Record<keyof typeof TABLE, number>>;

export interface MemoryPlan {
  readonly budgetBytes: number;
  readonly shares: Readonly<Record<MemoryShare, number>>;
  readonly limits: MemoryLimits;
}

export const MEMORY_BYTES_MIN = 64 * MIB;
/** On a node whose memory budget is at least this, all buffers have their full size. */
export const MEMORY_BYTES_AMPLE = 2048 * MIB;

/**
 * Divides a node's memory budget among its caches and buffers. `given` has the limits that the operator has set by
 * their own flags. They override the computed ones, and do not affect the other limits.
 */
export function planMemory(
  budgetBytes: number,
  given: { readonly [Name in keyof MemoryLimits]?: number | undefined } = {},
): MemoryPlan {
  const shares = {} as Record<MemoryShare, number>;
  const limits = {} as Record<keyof MemoryLimits, number>;
  for (const [name, { share, at, least = 0 }] of Object.entries(TABLE) as [keyof MemoryLimits, Row][]) {
    const bytes = given[name] ?? Math.floor(interpolated(at, budgetBytes / MIB) * MIB);
    shares[share] = (shares[share] ?? 0) + bytes;
    limits[name] = Math.max(bytes, least * MIB);
  }
  return { budgetBytes, shares, limits };
}

function interpolated(row: Row["at"], budget: number): number {
  let from = 0;
  let low = 0;
  for (const [column, to] of BUDGETS.entries()) {
    const high = row[column] as number;
    if (budget <= to) return low + ((high - low) * (budget - from)) / (to - from);
    from = to;
    low = high;
  }
  return low;
}

/** The sizes of the caches and buffers of a node that is given no memory budget, as in the simulator. */
export const ampleMemory: MemoryLimits = /* @__PURE__ */ (() => planMemory(MEMORY_BYTES_AMPLE).limits)();
