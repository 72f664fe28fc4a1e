// tier: more
/** The scenarios of linked sites hold. A seed of such a world can be repeated. */
import { expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { runLinked } from "../../src/sites/linked-run.js";
import { linkedScenarios } from "../../src/sites/scenarios/all.js";
import { playLinked } from "../../src/sites/scenarios/scene.js";

const SEEDS = [1, 2, 3, 4, 5, 6];

it.each(linkedScenarios)("$name", (scenario) => {
  for (const seed of SEEDS.slice(0, count(1, SEEDS.length)))
    expect(playLinked(scenario, seed, { primitives })).toEqual([]);
});

it("a seed of linked sites gives the same run each time", () => {
  const first = runLinked(2, { primitives });
  expect(first.acknowledged).toBeGreaterThan(0);
  expect(runLinked(2, { primitives })).toEqual(first);
});
