// tier: more
/** Tables under random faults, in virtual time. A seed determines its run, and a failure lists that run's faults. */
import { describe, expect, it } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { runAdministrators, runAvailable, runConsistent } from "./run.js";
import { seeded } from "./seeded.js";

const SEEDS = Array.from({ length: count(3, 150) }, (_, at) => at + 1);

describe.each([
  ["I465, I468, I472, I479: a consistent table, its indexes and its stream agree with every answer", runConsistent],
  ["I471: an available table keeps each change once, and its indexes follow", runAvailable],
  ["I446: all members end with the tables that were created and not deleted", runAdministrators],
])("%s", (_, run) => {
  it.each(SEEDS)("seed %i", async (seed) => {
    const { violations, faults, changes } = await seeded(seed, run);
    expect(violations, faults.join("\n")).toEqual([]);
    expect(changes).toBeGreaterThan(0);
  });
});

it.each([
  ["candidate-not-checked", "an item of another key"],
  ["stream-page-overwritten", "stream"],
] as const)("finds the injected bug %s", async (bug, finding) => {
  let violations: readonly string[] = [];
  for (let seed = 1; seed <= 30 && violations.length === 0; seed++)
    ({ violations } = await seeded(seed, () => runConsistent(seed, [bug])));
  expect(violations.join("\n")).toContain(finding);
});

it("repeats a run from its seed", async () => {
  expect(await seeded(1, runAdministrators)).toEqual(await seeded(1, runAdministrators));
});
