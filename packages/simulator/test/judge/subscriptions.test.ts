// tier: more
/** Workers that crash and stall keep exact copies of their buckets, while the members fail too (I1787). */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { run } from "../../src/run/runner.js";
import { drawScript } from "../../src/run/script.js";
import { subscriptionPaths } from "../../src/sometimes.js";

const SEEDS = { least: 3, most: 40 };

it("the copies equal the buckets, in seeds that take every rare path of a subscription", async () => {
  const missing = new Set<string>(subscriptionPaths);
  for (let seed = 1; seed <= SEEDS.least || (missing.size > 0 && seed <= SEEDS.most); seed++) {
    const { violations, sometimes } = await run(drawScript(seed, { subscribers: 4, errs: false }), { primitives });
    expect(violations, `seed ${seed}`).toEqual([]);
    for (const path of missing) if (sometimes[path] > 0) missing.delete(path);
  }
  expect([...missing]).toEqual([]);
});
