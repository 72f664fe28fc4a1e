/** Implements the core's clock with the system's clocks and timers. */
import type { Clock } from "@kvorum/core/client";
import { nextTurn, performance } from "#platform";
import { unref } from "./waits/keep-alive.js";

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
    const timer = unref(setTimeout(() => nextTurn(runUnlessCancelled), delayMs));
    return () => {
      isCancelled = true;
      clearTimeout(timer);
    };
  },
};
