// tier: more
/** A member that sends invalid messages harms only the partitions that it owns (I165). Long runs are made with `npm run sim -- --erring`. */
import { describe, expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { run } from "../../src/run/runner.js";
import { drawScript } from "../../src/run/script.js";

describe("a member that errs", () => {
  it("is in one of about twelve runs", () => {
    const scripts = Array.from({ length: 400 }, (_, i) => drawScript(i + 1));
    const erring = scripts.filter(({ config }) => config.errs === true);
    expect(erring.length).toBeGreaterThan(16);
    expect(erring.length).toBeLessThan(50);
    for (const { config } of erring) expect(config.nodes).toBeGreaterThan(config.replicas);
  });

  it.each([1029, 1033, 5219])(
    "harms no partition of others, and what it has spoiled can be replaced (seed %i)",
    async (seed) => {
      const { faults, violations } = await run(drawScript(seed, { errs: true }), { primitives });
      expect(violations).toEqual([]);
      expect(faults["lie"]).toBeGreaterThan(0);
      expect(faults["refused-lie"]).toBeGreaterThan(0);
    },
  );
});
