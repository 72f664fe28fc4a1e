// tier: more
/** Shrinking keeps the failure and drops everything that it does not need. */
import * as fc from "fast-check";
import { describe, expect, it, onTestFinished } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { readBugs, ROOT, type Bug } from "../../cli/src/bugs/bug.js";
import { Bundler } from "../../cli/src/bugs/bundler.js";
import { changesOf } from "../../cli/src/bugs/patch.js";
import { drawScript } from "../../src/run/script.js";
import { minimise, shrink } from "../../src/shrink.js";

describe("minimise", () => {
  it("finds exactly the items that a failure needs", async () => {
    const cases = fc.record({
      count: fc.integer({ min: 1, max: 60 }),
      needed: fc.uniqueArray(fc.nat(59), { maxLength: 4 }),
    });
    await fc.assert(
      fc.property(cases, async ({ count, needed }) => {
        const wanted = needed.filter((item) => item < count).sort((a, b) => a - b);
        const items = Array.from({ length: count }, (_, i) => i);
        const least = await minimise(items, async (some) => wanted.every((item) => some.includes(item)));
        expect(least).toEqual(wanted);
      }),
    );
  });

  it("keeps everything if nothing smaller fails", async () => {
    expect(await minimise([1, 2, 3], async (some) => some.length === 3)).toEqual([1, 2, 3]);
  });
});

describe("shrink", () => {
  const script = drawScript(2, { operations: 30, activeMs: 500, nodes: 2, replicas: 2, families: ["crash"] });

  it("makes a failing script small, and it still fails in the same way", async () => {
    const bug = readBugs(ROOT).find(({ name }) => name === "context-covers-unseen") as Bug;
    const bundler = new Bundler(ROOT);
    onTestFinished(() => bundler.close());
    const planted = await bundler.load(changesOf(ROOT, bug.diff), ["run", "shrink"]);
    const shrunk = await planted.shrink(script, { primitives, runsMax: 80 });
    expect(shrunk).toBeDefined();
    if (shrunk === undefined) return;
    const steps = shrunk.script.workload.clients.flatMap((client) => client.steps);
    expect(steps.length).toBeLessThanOrEqual(4);
    expect(shrunk.script.plan.faults).toEqual([]);
    const again = await planted.run(shrunk.script, { primitives });
    expect(again.violations.map(({ invariant }) => invariant)).toContain(shrunk.invariant);
  });

  it("returns nothing for a script that violates nothing", async () => {
    expect(await shrink(script, { primitives, runsMax: 10 })).toBeUndefined();
  });
});
