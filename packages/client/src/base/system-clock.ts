import type { Clock } from "@kvorum/core/client";
import { nextTurn, realTime } from "#platform";
import { unref } from "./waits/keep-alive.js";

/**
 * The core's `Clock`, implemented with the system's clocks and timers. If a test installs fake timers, only `wallMs`
 * follows them. The timers do not keep the process alive, so work that must finish has to keep a socket or file open.
 *
 * A timer's function runs only after the sockets have been read. Otherwise a process that was busy or paused would
 * consider a response overdue, although it has arrived and is only waiting to be read.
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
