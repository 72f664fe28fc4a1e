/**
 * Decides how long the log waits for further write batches before it flushes them together (group commit). One flush,
 * with its callbacks and responses, costs about the same for one batch as for many. So a node with many writes in
 * flight waits a little, and the saved work makes up for the delay. With fewer writes, waiting would only raise the
 * median latency (bench/RESULTS.md).
 *
 * The wait ends when the group is as large as the previous one. By then all clients that the previous flush has served
 * have sent their next write, and the CPU would only be idle.
 */
import { setImmediate } from "node:timers";
import { wakeAfter } from "@kvorum/client/internal";
import type { LogOptions } from "@kvorum/store";
import { watchUtilization } from "../base/utilization.js";

const GATHER_MS = 3;
/** The utilization of the event loop, from 0 to 1, above which the process counts as busy. */
const BUSY_FROM = 0.25;
/**
 * The log waits only if the previous group had this many batches. For a smaller group the wait does not pay, and a
 * larger one already shares its flush among enough writes.
 */
const BATCHES = { min: 17, max: 127 };
/**
 * The wait ends at this many batches, even if the previous group was larger. The remaining writes then keep the CPU
 * busy during the flush.
 */
const BATCHES_ENOUGH = 48;

/**
 * Returns the log's hooks for group commit. They flush at the end of this turn of the event loop, but a busy process
 * first waits up to `GATHER_MS` for enough batches.
 */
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
