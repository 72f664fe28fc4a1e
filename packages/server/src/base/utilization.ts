/**
 * Measures how busy this process's event loop is. A busy process briefly delays HTTP requests and disk writes to handle
 * them in larger batches, because saving CPU time then matters more than a little latency.
 */
import { performance } from "node:perf_hooks";

const MEASURED_MS = 100;
/**
 * The event loop's utilization is measured from one call that asks for it to a later one. After a long gap between
 * calls, the result mostly describes that quiet time, and not the load that has just begun. So such a result is used
 * only for this long, and then the utilization is measured again.
 */
const AFTER_PAUSE_MS = 10;

/** Returns a function that gives the share of recent time in which the event loop had work, from 0 to 1. */
export function watchUtilization(): () => number {
  let measured = performance.eventLoopUtilization();
  let measuredAtMs = performance.now();
  let lastsMs = MEASURED_MS;
  let utilization = 0;
  return () => {
    const nowMs = performance.now();
    if (nowMs - measuredAtMs > lastsMs) {
      lastsMs = nowMs - measuredAtMs > 2 * MEASURED_MS ? AFTER_PAUSE_MS : MEASURED_MS;
      const total = performance.eventLoopUtilization();
      ({ utilization } = performance.eventLoopUtilization(total, measured));
      measured = total;
      measuredAtMs = nowMs;
    }
    return utilization;
  };
}
