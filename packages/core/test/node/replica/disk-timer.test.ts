import { expect, test } from "vitest";
import { DiskTimer } from "../../../src/node/replica/disk-timer.js";

test("I1450: a recovered disk without operations soon stops hiding another that is as slow as it was", () => {
  let nowMs = 0;
  const timer = new DiskTimer({ monotonicMs: () => nowMs });
  timer.begin();
  nowMs += 100;
  timer.end(true);
  expect(timer.delayMs).toBe(100);
  nowMs += 1_000;
  // A peer is late from 50 ms plus four times the others' delay.
  expect(50 + 4 * timer.delayMs).toBeLessThan(100);
});
