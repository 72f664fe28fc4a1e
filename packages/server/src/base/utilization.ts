/** Measures how busy this process is. In a busy one, saving processor time matters more than a few milliseconds of waiting. */
import { performance } from "node:perf_hooks";

const MEASURED_MS = 100;
/** After a pause, the last measurement says nothing about the requests that arrive now. So the next one is short. */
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
