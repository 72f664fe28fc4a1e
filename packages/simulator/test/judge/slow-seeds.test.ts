// tier: more
/** The checks of slow.test.ts with each kind of fault, and with more members (I1450 to I1456). */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { runSlow } from "../../src/slow/all.js";

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 29, 30, 810_078, 810_084, 810_097, 1_101_057, 1_103_010, 1_103_025])(
  "in seed %i, no request is late or fails",
  async (seed) => {
    expect((await runSlow(seed, { primitives })).violations).toEqual([]);
  },
);

it.each([
  ["counter", 1],
  ["counter", 2],
  // In these, calls time out if documents keep changing their owner.
  ["turns", 42],
  ["turns", 43],
  ["restarts", 1],
  ["restarts", 13],
  ["overload", 4],
  // All disks need 400 ms, and all members limp.
  ["overload", 6],
  ["overload", 10],
  // Three clients send bulk reads, and ranges. In the second, no response comes for seconds.
  ["flood", 4],
  ["flood", 9],
  // One URL cannot serve the lists alone.
  ["flood", 11],
  // Three clients send consistent puts, which time out if their windows stay full.
  ["flood", 14],
  // The first reads of transactions arrive alone, and make the capacity seem higher than it is.
  ["flood", 15],
  // All transactions meet at one key.
  ["flood", 50],
  // None of three clients fills its window, so they learn of the flood from the nodes.
  ["flood", 44],
  ["idle", 1],
  ["idle", 2],
  ["spread", 1],
  ["spread", 2],
] as const)("the check %s passes in seed %i", async (check, seed) => {
  expect((await runSlow(seed, { primitives, check })).violations).toEqual([]);
});

it("a seed gives the same run each time", async () => {
  const options = { primitives, rate: 2 };
  expect(await runSlow(21, options)).toEqual(await runSlow(21, options));
});
