// tier: more
/** Each directed scenario holds on the normal code, and fails with every injected bug that it claims to find. */
import { describe, expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { scenarios } from "../../src/scenarios/all.js";
import { playSeeds, SCENARIO_SEEDS } from "../../src/scenarios/scenario.js";

describe.each(scenarios)("$name", { timeout: 120_000 }, (scenario) => {
  it("holds", () => {
    expect(playSeeds(scenario, { primitives }, count(1, SCENARIO_SEEDS)).violations).toEqual([]);
  });

  it.each(scenario.finds)("finds %s", (plant) => {
    expect(playSeeds(scenario, { primitives, plants: new Set([plant]) }, SCENARIO_SEEDS).violations).not.toEqual([]);
  });
});
