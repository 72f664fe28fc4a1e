// tier: more
/** The applications lose nothing (I910, I911, I1765), and a seed of theirs can be repeated. */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { FINDS_COMPARED, runDeployment } from "../../../src/applications/deployment/run.js";
import { runEditors } from "../../../src/applications/editors.js";
import { runApplications, TRACES_CHECKED } from "../../../src/applications/run.js";

// In 120009, the save after a put that creates a list reaches an owner that lacks it. In 120439, a save follows a retry beside an open conflict.
// In 700236, a late repeat of a save returns a newer state than its first attempt.
// In 820075, a save reaches a node that lacks its read. In 820215, a document expires while an update is on its way.
it.each([1, 2, 120_009, 120_439, 700_236, 820_075, 820_215])(
  "seed %i keeps every trace, without an excuse",
  async (seed) => {
    const { violations, excused, sometimes } = await runApplications(seed, { primitives });
    expect(violations).toEqual([]);
    expect(excused).toEqual({});
    expect(sometimes[TRACES_CHECKED]).toBeGreaterThan(50);
  },
);

it("I1251: an editor keeps its user's last words when a text has conflicts in several lines", async () => {
  expect((await runEditors(820_178, { primitives })).violations).toEqual([]);
});

it.each([1, 5])("I1204: the deployment of seed %i keeps every count and edit", async (seed) => {
  const { violations, acknowledged, sometimes } = await runDeployment(seed, { primitives });
  expect(violations).toEqual([]);
  expect(acknowledged).toBeGreaterThan(30);
  expect(sometimes[FINDS_COMPARED]).toBeGreaterThan(10);
});

it("a seed gives the same run each time, and leaves the system's time as it was", async () => {
  const timer = setTimeout;
  const first = await runApplications(6, { primitives });
  expect(await runApplications(6, { primitives })).toEqual(first);
  expect(setTimeout).toBe(timer);
  expect(Date.now()).toBeGreaterThan(Date.UTC(2025, 0));
});
