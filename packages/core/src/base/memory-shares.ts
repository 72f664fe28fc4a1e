/** Divides a node's budget of memory, `--memory`, among its caches and buffers (decision 80, I580). */

const MIB = 1024 * 1024;

/** What each share holds. Status, metrics and the reference use these names. */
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

/** The budgets of the table's columns, in MiB. Limits rise evenly between them, and stay as they are behind the last. */
const BUDGETS = [64, 512, 1024, 2048, 8192] as const;

interface Row {
  readonly share: MemoryShare;
  /** MiB at each of the budgets. */
  readonly at: readonly [number, number, number, number, number];
  /** The MiB that the largest request needs. The limit is never lower, so large requests can exceed a small share. */
  readonly least?: number;
}

/** Each column adds up to its budget. That of 2 GiB has the fixed limits of 0.2.0; beyond it only caches grow. */
const TABLE = {
  storeCacheBytes: { share: "records", at: [12, 116, 176, 256, 5940] },
  orderBytes: { share: "order", at: [4, 32, 48, 52, 512] },
  /** All connections of the HTTP APIs, and all inbound ones of the peer port. */
  httpBytesMax: { share: "connections", at: [12, 48, 96, 160, 160] },
  peerBytesMax: { share: "connections", at: [4, 24, 64, 256, 256] },
  /** What waits to be sent to one member. The queue fills only while that member is slow. */
  peerQueueBytesMax: { share: "connections", at: [2, 16, 32, 64, 64], least: 32 },
  /** The answers of batches, transactions and reads of streams. Further large ones wait their turn. */
  httpReadsBytesMax: { share: "reads", at: [2, 16, 32, 64, 64] },
  /** Pages of ranges, scans and indexes. Above it they end early, and no further one begins. */
  pagesBytesMax: { share: "reads", at: [2, 16, 48, 128, 128], least: 8 },
  /** Answered reads that wait for further owners. Above it they repair only those that have answered. */
  readRepairBytesMax: { share: "reads", at: [1, 4, 16, 64, 64] },
  /** Bodies above `valueBytesMax` that are worked on at once. A larger one runs alone. */
  httpBodiesBytesMax: { share: "writes", at: [1, 4, 8, 8, 8] },
  /** Writes from the peer port, and all that wait for the disk. Above either, writes are refused for a moment. */
  peerWritesBytesMax: { share: "writes", at: [2, 12, 24, 48, 48], least: 8 },
  unflushedBytesMax: { share: "writes", at: [2, 16, 32, 64, 64], least: 32 },
  /** Answered writes that wait for further owners. Above it hints are stored at once. */
  hintWaitsBytesMax: { share: "writes", at: [1, 4, 8, 16, 16] },
  /** States on their way to and from other sites. A larger one crosses alone. */
  linkBytesMax: { share: "writes", at: [2, 12, 16, 16, 16] },
  /** Changes on their way to one shard of a stream. Further ones wait in their outboxes. */
  streamQueueBytesMax: { share: "writes", at: [1, 4, 8, 32, 32], least: 4 },
  /** The journal's index and cache, and idempotency keys. */
  journalMemoryBytes: { share: "retries", at: [4.5, 32, 76, 76, 76] },
  idempotencyBytesMax: { share: "retries", at: [1, 4, 16, 16, 16] },
  /** Replaced versions, from which a coordinator tells what a writer has changed. */
  recentStatesBytesMax: { share: "retries", at: [1, 4, 8, 8, 8] },
  /** The names of a member's own changed keys, those that it has heard from all members, and the values read for watchers. */
  watchBufferBytes: { share: "watches", at: [0.5, 4, 12, 32, 32] },
  watchMirrorBytes: { share: "watches", at: [1, 8, 24, 64, 64] },
  watchReadsBytesMax: { share: "watches", at: [1, 4, 8, 16, 16] },
  /** The heap of a worker process, and the values that wait for one. */
  workerHeapBytes: { share: "workers", at: [6, 128, 256, 512, 512], least: 96 },
  workerQueueBytesMax: { share: "workers", at: [1, 4, 16, 96, 96], least: 64 },
} as const satisfies Record<string, Row>;

/** In bytes. */
export type MemoryLimits = Readonly<Record<keyof typeof TABLE, number>>;

export interface MemoryPlan {
  readonly budgetBytes: number;
  readonly shares: Readonly<Record<MemoryShare, number>>;
  readonly limits: MemoryLimits;
}

export const MEMORY_BYTES_MIN = 64 * MIB;
/** From this budget on, all buffers have their full size. */
export const MEMORY_BYTES_AMPLE = 2048 * MIB;

/** `given`: limits that the operator has set by flags of their own. The others stay as they are. */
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

/** The limits where no budget is given, as in the simulator. */
export const ampleMemory: MemoryLimits = /* @__PURE__ */ (() => planMemory(MEMORY_BYTES_AMPLE).limits)();
