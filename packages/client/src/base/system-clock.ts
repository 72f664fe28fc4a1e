/** Implements the core's clock with the system's clocks and timers. */
import type { Clock } from "@kvorum/core/client";
import { nextTurn, realTime } from "#platform";
import { unref } from "../waits/keep-alive.js";

/**
 * Only its date follows a test's fake timers. Its timers do not keep the process alive. Work that must finish keeps a socket or file open.
 *
 * A timer's function runs after the sockets were read. Otherwise a process that was busy or paused would find that an
 * answer is overdue, although the answer has arrived and waits to be read.
 */
export const systemClock: Clock = {
  monotonicMs: () => realTime.now(),
  wallMs: () => Date.now(),
  after(delayMs, run) {
    const { setTimeout, clearTimeout } = realTime;
    let isCancelled = false;
    const runUnlessCancelled = (): void => {
      if (!isCancelled) run();
    };
    const timer = unref(setTimeout(() => nextTurn(runUnlessCancelled), delayMs));
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  },
};
