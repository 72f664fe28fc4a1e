/** How close a node's real memory is to its limit (I1570). The simulator has no such limit, and so no gauge. */
import { fail } from "../base/failure.js";

export interface MemoryGauge {
  /** Whether the memory was near the limit when it was last measured. */
  readonly isNear: boolean;
  /** Whether a client's request may work on so many bytes now. A small one always may, and costs no measurement. */
  admits(bytes: number): boolean;
  /** Whether the node could grow by so many bytes, and would still take large requests. */
  hasRoomFor(bytes: number): boolean;
}

/** What the node has measured (I1572). */
export interface RealMemory {
  /** The resident memory of the node's process and its workers. */
  readonly totalBytes: number;
  /** Whether that is near the limit, or a request was refused for it in the last minute. */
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
