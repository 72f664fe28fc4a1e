// tier: more
/** Values stay unique, and a bulk increment counts once, through crashes and partitions (I2911, I2915). */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { TAKEN } from "../../src/queries/accounts.js";
import { runQueries } from "../../src/queries/run.js";

// In the second, the index is added while a write has the vote of only its proposer.
it.each([4, 713_072])("seed %i repeats no value, leaves no lock, and counts once", async (seed) => {
  const { violations, sometimes } = await runQueries(seed, { primitives });
  expect(violations).toEqual([]);
  expect(sometimes[TAKEN]).toBeGreaterThan(0);
});
