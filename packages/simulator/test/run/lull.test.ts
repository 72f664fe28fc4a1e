// tier: more
/** Runs with a lull reach what they are for. */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { MUCH_CONTENTION } from "../../src/run/config.js";
import { lullEndMs, WITH_LULL } from "../../src/run/lull.js";
import { run } from "../../src/run/runner.js";
import { drawScript } from "../../src/run/script.js";
import type { Story } from "../../src/story.js";
import type { World } from "../../src/world/world.js";

const small = { nodes: 3, replicas: 3, partitions: 64, engine: "image", watchers: 0, ordered: false } as const;

it("registers are reaped while the clients of the second half work, and its faults strike then", async () => {
  const script = drawScript(18, { ...MUCH_CONTENTION, ...WITH_LULL, ...small, families: ["pause"] });
  let world: World;
  let held = new Set<bigint>();
  const reapedAtMs: number[] = [];
  const faultsAtMs: number[] = [];
  const watching: Pick<Story, "follow" | "tellCall"> = {
    follow: (followed) => {
      world = followed;
      world.on(({ kind }) => kind === "fault" && faultsAtMs.push(world.nowMs));
    },
    tellCall: ({ name }) => {
      if (name.startsWith("judge")) return;
      const before = held;
      held = new Set(world.registers("n1").map(({ key }) => key.hash));
      for (const hash of before) if (!held.has(hash)) reapedAtMs.push(world.nowMs);
    },
  };
  expect((await run(script, { primitives, story: watching as Story })).violations).toEqual([]);
  const afterLull = (times: number[]) => times.filter((atMs) => atMs > lullEndMs(script.config));
  expect(afterLull(reapedAtMs).length).toBeGreaterThan(3);
  expect(afterLull(faultsAtMs)).not.toEqual([]);
});
