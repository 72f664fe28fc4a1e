/**
 * Decides how long the log waits for further write batches before it flushes them together (group commit). One flush,
 * with its callbacks and responses, costs about the same for one batch as for many. So a node with many writes in
 * flight waits a little, and the saved work makes up for the delay. With fewer writes, waiting would only raise the
 * median latency.
 *
 * The wait ends when the group is as large as the previous one: by then the clients that the previous flush has served
 * have probably all sent their next write, and the CPU would only be idle. It ends sooner at `BATCHES_ENOUGH` batches,
 * or after `GATHER_MS`.
 */
import { setImmediate } from "node:timers";
import { wakeAfter } from "@kvorum/client/internal";
import type { LogOptions } from "@kvorum/store";
import { watchUtilization } from "../base/utilization.js";

const GATHER_MS = 3;
/**
 * The utilization of the event loop, from 0 to 1, above which the log may delay a flush to collect more writes for it.
 * Below that, the process has CPU time to spare, and flushes without waiting.
 */
const BUSY_FROM = 0.25;
/**
 * The log delays a flush to collect further write batches only if the number of batches in the previous flush was in
 * this range. With fewer, the wait does not pay, and with more, one flush is already shared by enough writes.
 */
const BATCHES = { min: 17, max: 127 };
/**
 * So that more writes share a flush, a busy log delays it briefly, until it has collected as many write batches as the
 * previous flush had. This is the most batches that it waits for: writes that arrive later are better left to keep the
 * CPU busy during the flush.
 */
const BATCHES_ENOUGH = 48;

/**
 * Returns the log's hooks for group commit. Normally they flush at the end of this turn of the event loop. If the
 * process is busy and the previous flush had a medium number of write batches (`BATCHES`), they save CPU time by
 * letting more writes share the flush: they first wait up to `GATHER_MS` for as many batches again, or for
 * `BATCHES_ENOUGH` if that is less.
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
