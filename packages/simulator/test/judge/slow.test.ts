// tier: more
/** A slow member slows no request, and that costs no guarantee (I1450 to I1456, I2500 to I2502). slow-seeds.test.ts has the other faults and sizes. */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { runSlow } from "../../src/slow/all.js";

it.each([
  { fault: "limp:500/600", nodes: 3 },
  { fault: "hang", nodes: 5 },
])("no request is late or fails while one of $nodes members has $fault", async (choices) => {
  const { violations, latencies = [] } = await runSlow(1, { primitives, rate: 15, ...choices });
  expect(violations).toEqual([]);
  // Each kind of request was judged at each entrance.
  expect(latencies).toHaveLength(15 * 3);
});

it.each(["counter", "hang", "overload", "idle", "spread"] as const)(
  "three members pass the check %s",
  async (check) => {
    expect((await runSlow(3, { primitives, check })).violations).toEqual([]);
  },
);

it("a flood of puts leaves the capacity to fresh ones", async () => {
  expect((await runSlow(2, { primitives, check: "flood" })).violations).toEqual([]);
});

it("a burst completes, and the calls that a flood has not shed keep their order", async () => {
  const { violations, sometimes } = await runSlow(2, { primitives, check: "burst" });
  expect(violations).toEqual([]);
  expect(sometimes["calls shed"]).toBeGreaterThan(0);
});
