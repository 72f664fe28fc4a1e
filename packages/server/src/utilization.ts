/** Measures how busy this process is. In a busy one, saving processor time matters more than a few milliseconds of waiting. */
import { performance } from "node:perf_hooks";

const MEASURED_MS = 100;

/** Returns a function that gives the share of recent time in which the event loop had work, from 0 to 1. */
export function watchUtilization(): () => number {
  let measured = performance.eventLoopUtilization();
  let measuredAtMs = performance.now();
  let utilization = 0;
  return () => {
    const nowMs = performance.now();
    if (nowMs - measuredAtMs > MEASURED_MS) {
      const total = performance.eventLoopUtilization();
      ({ utilization } = performance.eventLoopUtilization(total, measured));
      measured = total;
      measuredAtMs = nowMs;
    }
    return utilization;
  };
}
