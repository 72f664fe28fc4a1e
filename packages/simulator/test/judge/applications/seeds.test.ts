// tier: more
/** The applications lose nothing (I910, I911), and a seed of theirs can be repeated. */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { FINDS_COMPARED, runDeployment } from "../../../src/applications/deployment/run.js";
import { runApplications, TRACES_CHECKED } from "../../../src/applications/run.js";

// In 120009, the save after a put that creates a list reaches an owner that lacks it. In 120439, a save follows a retry beside an open conflict.
it.each([1, 2, 120_009, 120_439])("seed %i keeps every trace, without an excuse", async (seed) => {
  const { violations, excused, sometimes } = await runApplications(seed, { primitives });
  expect(violations).toEqual([]);
  expect(excused).toEqual({});
  expect(sometimes[TRACES_CHECKED]).toBeGreaterThan(50);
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
