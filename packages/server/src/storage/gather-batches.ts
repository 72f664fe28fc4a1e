/**
 * Decides how long the log waits for further batches before it flushes a group. One flush with its callbacks and
 * answers costs about the same for one batch as for many. So a node with many writes in flight waits a little: each
 * gets back as much time as it waits. With fewer writes, that would only lengthen the median (docs/performance.md).
 *
 * The wait ends when the group is as large as the last one. By then the writers that were answered have all come back,
 * and the processor would only idle.
 */
import { setImmediate } from "node:timers";
import { wakeAfter } from "@kvorum/client/internal";
import type { LogOptions } from "@kvorum/store";
import { watchUtilization } from "../base/utilization.js";

const GATHER_MS = 3;
/** The utilization above which a process counts as busy. */
const BUSY_FROM = 0.25;
/** The sizes of the last group after which waiting pays. A still larger one has saved all there is to save. */
const BATCHES = { min: 17, max: 127 };
/** No group waits to become larger than this. Further writers keep the processor busy during its flush. */
const BATCHES_ENOUGH = 48;

/** Flushes at the end of this turn of the event loop. A busy process first waits up to 3 ms for enough batches. */
export function gatherBatches(utilization = watchUtilization()): Required<Pick<LogOptions, "defer" | "onBatch">> {
  let gathered = 0;
  let enough = 0;
  let waiting: { readonly flush: () => void; readonly cancel: () => void } | undefined;
  const endWait = (): void => {
    if (waiting === undefined) return;
    waiting.cancel();
    setImmediate(waiting.flush);
    waiting = undefined;
  };
  return {
    defer(flush, lastBatches) {
      enough = lastBatches >= BATCHES.min && lastBatches <= BATCHES.max ? Math.min(lastBatches, BATCHES_ENOUGH) : 0;
      const waits = gathered < enough && utilization() > BUSY_FROM;
      if (waits) waiting = { flush, cancel: wakeAfter(GATHER_MS, endWait) };
      else setImmediate(flush);
    },
    onBatch(batches) {
      gathered = batches;
      if (gathered >= enough) endWait();
    },
  };
}
