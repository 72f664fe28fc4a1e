/** Each deadline calls back once and never too early. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { Deadlines } from "../../../src/node/rpc/deadlines.js";
import { count } from "../../counts.js";
import { Timeline } from "../timeline.js";

function world() {
  const timeline = new Timeline();
  const clock = {
    monotonicMs: () => timeline.nowMs,
    wallMs: () => timeline.nowMs,
    after: (delayMs: number, run: () => void) => timeline.after(delayMs, run),
  };
  return { timeline, deadlines: new Deadlines(clock) };
}

describe("a deadline", () => {
  it("calls back once, at most 20 ms late, unless it was cancelled", async () => {
    const plan = fc.array(
      fc.record({ inMs: fc.integer({ min: -30, max: 300 }), cancelAfter: fc.integer({ min: 0, max: 400 }) }),
    );
    await fc.assert(
      fc.property(plan, (entries) => {
        const { timeline, deadlines } = world();
        const start = timeline.nowMs;
        const came = entries.map(() => [] as number[]);
        entries.forEach(({ inMs, cancelAfter }, i) => {
          const deadline = deadlines.at(start + inMs, () => came[i]?.push(timeline.nowMs - start));
          if (cancelAfter <= 300) timeline.after(cancelAfter, () => deadline.cancel());
        });
        timeline.run(1_000);
        entries.forEach(({ inMs, cancelAfter }, i) => {
          const times = came[i] as number[];
          const mustCome = cancelAfter > 300 || cancelAfter > Math.max(0, inMs) + 20;
          if (mustCome) expect(times).toHaveLength(1);
          for (const time of times) {
            expect(time).toBeGreaterThanOrEqual(inMs);
            expect(time).toBeLessThanOrEqual(Math.max(0, inMs) + 20);
          }
        });
      }),
      { numRuns: count(100, 2_000) },
    );
  });

  it("that is set during another deadline's callback still works if that other one is cancelled in the same callback", () => {
    const { timeline, deadlines } = world();
    const at = timeline.nowMs + 20;
    let came = 0;
    // Requests do this: the callback that answers one may start the next, and cancels its own deadline.
    const first = deadlines.at(at, () => {
      deadlines.at(at, () => came++);
      first.cancel();
    });
    timeline.run(100);
    expect(came).toBe(1);
  });
});
