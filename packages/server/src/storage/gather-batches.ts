/**
 * Decides how long the log waits for further batches before it flushes a group. One flush with its callbacks and
 * answers costs about the same for one batch as for many. So a node with much work waits a little, which saves
 * processor time. A node with little work flushes at once.
 */

import { watchUtilization } from "../utilization.js";

const GATHER_MS = 3;
/** The utilization above which a process counts as busy. */
const BUSY_FROM = 0.5;
/** After a group of this many batches, further ones are likely to come, and waiting pays from a lower utilization on. */
const BATCHES_MANY = 10;
const BUSY_FROM_WITH_MANY = 0.25;

/** Returns a function that calls `flush` at the end of this turn of the event loop, or 3 ms later in a busy process. */
export function gatherBatches(): (flush: () => void, lastBatches: number) => void {
  const utilization = watchUtilization();
  return (flush, lastBatches) => {
    if (utilization() > (lastBatches >= BATCHES_MANY ? BUSY_FROM_WITH_MANY : BUSY_FROM)) setTimeout(flush, GATHER_MS);
    else setImmediate(flush);
  };
}
