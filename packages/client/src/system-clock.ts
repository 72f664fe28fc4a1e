/** Implements the core's clock with Node's clocks and timers. */
// The global `performance` is a getter, which costs as much as reading the time.
import { performance } from "node:perf_hooks";
import type { Clock } from "@kvorum/core/client";

/**
 * Its timers do not keep the process alive. Work that must finish keeps a socket or file open.
 *
 * A timer's function runs after the sockets were read. Otherwise a process that was busy or paused would find that an
 * answer is overdue, although the answer has arrived and waits to be read.
 */
export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after(delayMs, run) {
    let isCancelled = false;
    const runUnlessCancelled = (): void => {
      if (!isCancelled) run();
    };
    // Node runs timers first, then reads sockets, and then runs immediates.
    const timer = setTimeout(() => setImmediate(runUnlessCancelled), delayMs).unref();
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  },
};
