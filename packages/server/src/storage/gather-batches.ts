/**
 * Decides how long the log waits for further batches before it flushes a group. One flush with its callbacks and
 * answers costs about the same for one batch as for many. So a node with many writes in flight waits a little: each
 * gets back as much time as it waits. With fewer writes, that would only lengthen the median (docs/performance.md).
 */

import { watchUtilization } from "../utilization.js";

const GATHER_MS = 3;
/** The utilization above which a process counts as busy. */
const BUSY_FROM = 0.25;
/** The sizes of the last group after which waiting pays. A still larger one has saved all there is to save. */
const BATCHES = { min: 17, max: 127 };

/** Returns a function that calls `flush` at the end of this turn of the event loop, or 3 ms later in a busy process. */
export function gatherBatches(): (flush: () => void, lastBatches: number) => void {
  const utilization = watchUtilization();
  return (flush, lastBatches) => {
    const waits = lastBatches >= BATCHES.min && lastBatches <= BATCHES.max && utilization() > BUSY_FROM;
    if (waits) setTimeout(flush, GATHER_MS);
    else setImmediate(flush);
  };
}
