/** Fake timers for tests of the client's own timing. */
import { onTestFinished, vi } from "vitest";
import { realTime } from "../src/base/platform/node.js";

/** Until the test ends, the client takes the fake time for the real one. Call it after the timers were faked. */
export function takeForReal(): void {
  const before = { ...realTime };
  Object.assign(realTime, { now: () => performance.now(), setTimeout, clearTimeout });
  onTestFinished(() => {
    Object.assign(realTime, before);
    vi.useRealTimers();
  });
}
