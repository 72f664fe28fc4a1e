// tier: more
/** The workloads that retry late are repeatable, and their checks can fail. Ordinary seeds run them under faults. */
import { expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import type { Retried, RunConfig } from "../../src/run/config.js";
import { run } from "../../src/run/runner.js";
import { drawScript, type Script } from "../../src/run/script.js";
import { calmShape } from "../../src/world/shape.js";

const SEEDS_TRIED = 30;
const SMALL: Partial<RunConfig> = {
  ...{ ...calmShape, engine: "image", gossipIntervalMs: 500, families: [], longOutages: false, lateJoin: false },
  ...{ operations: 24, activeMs: 2_000, editors: 0, watchers: 0, administrators: 0, ordered: false },
};
const small = (seed: number, retrying: Retried): Script => drawScript(seed, { ...SMALL, retrying });

it("a run through the DynamoDB API is the same when it is run again", async () => {
  const script = small(1, "table-changes");
  const first = await run(script, { primitives });
  expect(first.violations).toEqual([]);
  expect(first.sometimes).toHaveProperty(["a call of an SDK was retried after all members had restarted"]);
  expect(await run(script, { primitives })).toEqual(first);
});

const BUGS = [
  ["keys", "journal-lost-at-restart", ["nothing-takes-effect-twice", "nothing-replaced-comes-back"]],
  ["keys", "refusals-not-kept", ["nothing-refused-takes-effect"]],
  ["consistent-table", "candidate-not-checked", ["an item of another key"]],
  // These take more seeds, or have a scenario.
  ["documents", "candidates-not-carried", ["no-acknowledged-write-lost"]],
  ["documents", "update-not-rebased", ["updates-rebase"]],
  ["keys", "journal-lost-at-restart", ["no-acknowledged-write-lost"]],
  ["keys", "start-raises-horizon", ["no-outcome-is-needlessly-unknown"]],
  ["consistent-table", "stream-page-overwritten", ["stream"]],
] as const;

it.each(BUGS.slice(0, count(3, BUGS.length)))(
  "%s finds the injected bug %s as %j",
  async (retrying, plant, findings) => {
    let missing: readonly string[] = findings;
    for (let seed = 1; seed <= SEEDS_TRIED && missing.length > 0; seed++) {
      const { violations } = await run(small(seed, retrying), { primitives, plants: new Set([plant]) });
      missing = missing.filter((finding) => !JSON.stringify(violations).includes(finding));
    }
    expect(missing).toEqual([]);
  },
);
