/** How close a node's real memory is to its limit (I1570). The simulator has no such limit, and so no gauge. */
import { fail } from "../base/failure.js";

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
