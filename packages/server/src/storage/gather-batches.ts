/**
 * Decides how long the log waits for further batches before it flushes a group. One flush with its callbacks and
 * answers costs about the same for one batch as for many. So a node with many writes in flight waits a little: each
 * gets back as much time as it waits. With fewer writes, that would only lengthen the median (docs/performance.md).
 */
import type { LogOptions } from "@kvorum/store";
import { watchUtilization } from "../utilization.js";

const GATHER_MS = 3;
/** The utilization above which a process counts as busy. */
const BUSY_FROM = 0.25;
/** Waiting pays after a group of at least this size. */
const BATCHES_MIN = 17;
/** A larger group saves little more, and the processor would idle once all writers wait for it. */
const BATCHES_ENOUGH = 40;

/** Flushes at the end of this turn of the event loop. A busy process first waits up to 3 ms for enough batches. */
export function gatherBatches(utilization = watchUtilization()): Required<Pick<LogOptions, "defer" | "onBatch">> {
  let gathered = 0;
  let waiting: { readonly flush: () => void; readonly timer: NodeJS.Timeout } | undefined;
  const endWait = (): void => {
    if (waiting === undefined) return;
    clearTimeout(waiting.timer);
    setImmediate(waiting.flush);
    waiting = undefined;
  };
  return {
    defer(flush, lastBatches) {
      const waits = lastBatches >= BATCHES_MIN && gathered < BATCHES_ENOUGH && utilization() > BUSY_FROM;
      if (waits) waiting = { flush, timer: setTimeout(endWait, GATHER_MS) };
      else setImmediate(flush);
    },
    onBatch(batches) {
      gathered = batches;
      if (gathered >= BATCHES_ENOUGH) endWait();
    },
  };
}
