/** How close a node's real memory is to its limit (I1570). The simulator has no such limit, and so no gauge. */
import { fail } from "../base/failure.js";

/**
 * Decides whether a node may store a key of which it has no record yet (I2520). Each record takes memory in the store's
 * index, and keeps it until the record is removed.
 */
export interface KeyRoom {
  /**
   * Whether a record may be added now. `isReserved` marks one that a full node accepts for a while longer, because
   * deletes depend on it. This never measures or frees memory, so it may be called in the middle of a write.
   */
  admit(isReserved: boolean): boolean;
  /** Reports that a record was removed, whose place in the index another key can take. */
  release(): void;
}

export interface MemoryGauge {
  /** Whether the memory was near the limit when it was last measured. */
  readonly isNear: boolean;
  /**
   * Whether there is enough memory for a client's request that works on this many bytes. A small request is always
   * admitted, without measuring the memory.
   */
  admits(bytes: number): boolean;
  /**
   * Whether the node's memory could grow by this many bytes, and still be far enough from the limit to accept large
   * requests.
   */
  hasRoomFor(bytes: number): boolean;
  /** Reports that no client request is running, so that no memory needs to be reserved for those admitted so far. */
  releaseReserved(): void;
}

/** A node's measurement of its actual memory use (I1572). */
export interface RealMemory {
  /** The resident memory of the node's process and its workers. */
  readonly totalBytes: number;
  /**
   * Whether the node's memory is near its limit, or a request was refused for lack of memory within the last minute.
   */
  readonly isShort: boolean;
  readonly refusals: number;
}

export const MEMORY_SHORT = fail(
  "overloaded",
  "this node is close to its memory limit, and refuses large requests; try again shortly, ask another node, or give " +
    "it more memory or a lower --memory",
  "none",
  { retryAfterMs: 250 },
);
