// tier: more
/** Each directed scenario holds. bugs.test.ts shows that they can fail. */
import { expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { scenarios } from "../../src/scenarios/all.js";
import { playSeeds, SCENARIO_SEEDS } from "../../src/scenarios/scenario.js";

it.each(scenarios)("$name", (scenario) => {
  expect(playSeeds(scenario, { primitives }, count(1, SCENARIO_SEEDS)).violations).toEqual([]);
});
