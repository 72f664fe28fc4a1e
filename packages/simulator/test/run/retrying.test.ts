// tier: more
/** The workloads that retry late are repeatable, and their checks can fail. Ordinary seeds run them under faults. */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { type Retried, retriedKinds, type RunConfig } from "../../src/run/config.js";
import { run } from "../../src/run/runner.js";
import { drawScript, type Script } from "../../src/run/script.js";
import { calmShape } from "../../src/world/shape.js";

const SEEDS_TRIED = 30;
const SMALL: Partial<RunConfig> = {
  ...{ ...calmShape, engine: "image", gossipIntervalMs: 500, families: [], longOutages: false, lateJoin: false },
  ...{ operations: 24, activeMs: 2_000, editors: 0, watchers: 0, administrators: 0, ordered: false },
};
const small = (seed: number, retrying: Retried): Script => drawScript(seed, { ...SMALL, retrying });

it("ordinary seeds draw each of them, with a restart of all members", () => {
  const restarting = Array.from({ length: 120 }, (_, at) => drawScript(at + 1)).filter(({ plan }) =>
    plan.faults.some(({ fault }) => fault.kind === "restart-all"),
  );
  expect(new Set(restarting.map(({ config }) => config.retrying))).toEqual(new Set(retriedKinds));
});

it("a run through DynamoDB's door is the same when it is run again", async () => {
  const script = small(1, "table-changes");
  const first = await run(script, { primitives });
  expect(first.violations).toEqual([]);
  expect(first.sometimes).toHaveProperty(["a call of an SDK was retried after all members had restarted"]);
  expect(await run(script, { primitives })).toEqual(first);
});

it.each([
  ["consistent-table", "candidate-not-checked", "an item of another key"],
  ["consistent-table", "stream-page-overwritten", "stream"],
] as const)("%s finds the injected bug %s", async (retrying, plant, finding) => {
  let found = "";
  for (let seed = 1; seed <= SEEDS_TRIED && !found.includes(finding); seed++)
    found = JSON.stringify((await run(small(seed, retrying), { primitives, plants: new Set([plant]) })).violations);
  expect(found).toContain(finding);
});
