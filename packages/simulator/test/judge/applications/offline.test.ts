// tier: more
/** Users edit a list through crashes, stores that fail, and an outage of a week (I1660). */
import { expect, it } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { runOffline, TUNNELS } from "../../../src/applications/offline/run.js";
import { CRASHES, QUESTIONS } from "../../../src/applications/offline/tab.js";

it("I1660: kept changes arrive, sums are exact unless an item has asked, and all pages end equal to the cluster", async () => {
  const met = {};
  const wanted = [CRASHES, QUESTIONS, TUNNELS];
  const isMet = () => wanted.every((path) => path in met);
  for (let seed = 4; seed <= count(4, 100) || (!isMet() && seed <= 100); seed++) {
    const { violations, acknowledged, sometimes } = await runOffline(seed, { primitives });
    expect(violations, `seed ${seed}`).toEqual([]);
    expect(acknowledged).toBeGreaterThan(50);
    Object.assign(met, sometimes);
  }
  expect(Object.keys(met)).toEqual(expect.arrayContaining(wanted));
});

it("a seed gives the same run again", async () => {
  expect(await runOffline(5, { primitives })).toEqual(await runOffline(5, { primitives }));
});
