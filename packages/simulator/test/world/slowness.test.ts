/** Each kind of slowness delays what it should and nothing else, on both kinds of disk, and ends when it is told to. */
import { describe, expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { calmShape } from "../../src/world/shape.js";
import { SimulatedWorld } from "../../src/world/simulated-world.js";
import type { Slowness } from "../../src/world/slowness.js";

function worldOf(engine: "image" | "log"): SimulatedWorld {
  const world = SimulatedWorld.founded({
    seed: 1,
    primitives,
    shape: { ...calmShape, nodes: 1, replicas: 1, engine, isAsShipped: true },
  });
  timeOf(world, "put", "old");
  world.run(1_000);
  return world;
}

/** How long n1 takes to answer a client, in whole tenths of a second. */
function timeOf(world: SimulatedWorld, kind: "get" | "put", key: string): number {
  const common = { id: world.keyOf("b", key).id, sloppy: false, hops: 0 };
  const write = { value: Uint8Array.of(1, 2, 3), contentType: "a/b", context: new Uint8Array(), ifAbsent: false };
  const startMs = world.nowMs;
  const message = kind === "get" ? { kind, ...common, local: false } : { kind, ...common, ...write };
  let answer: string | undefined;
  world.request("c1", "n1", message, 5_000, (reply) => (answer = reply?.kind ?? "none"));
  world.until(() => answer !== undefined, 6_000, 0);
  expect(answer).toBe(kind === "get" ? "got" : "put-done");
  return Math.floor((world.nowMs - startMs) / 100);
}

describe.each(["image", "log"] as const)("on the %s", (engine) => {
  it.each<[Slowness, number, number | undefined]>([
    [{ kind: "late-disk", flushMs: 400, readMs: 0 }, 0, 4],
    [{ kind: "late-disk", flushMs: 0, readMs: 400 }, 4, undefined],
    [{ kind: "slow-lines", inMs: 100, outMs: 0 }, 1, 1],
    [{ kind: "slow-lines", inMs: 100, outMs: 400 }, 5, 5],
  ])("%j delays a get and a put until it ends", (slowness, get, put) => {
    const world = worldOf(engine);
    // After a restart, no cache has the key.
    world.stop("n1");
    world.run(3_000);
    world.start("n1");
    world.run(3_000);
    timeOf(world, "get", "missing");
    const end = world.slow("n1", slowness);
    expect(timeOf(world, "get", "old")).toBe(get);
    if (put !== undefined) expect(timeOf(world, "put", "new")).toBeGreaterThanOrEqual(put);
    end();
    world.run(1_000);
    expect([timeOf(world, "get", "old"), timeOf(world, "put", "newer")]).toEqual([0, 0]);
  });
});

/** When tasks that are given at these times run, if the slowness lasts for a second. */
function runTimes(slowness: Slowness, givenMs: readonly number[]): number[] {
  const world = worldOf("image");
  const startMs = world.nowMs;
  const ranMs = [] as number[];
  world.after(1_000, world.slow("n1", slowness));
  for (const ms of givenMs)
    world.after(ms, () => world.member("n1").process?.run(() => ranMs.push(Math.round(world.nowMs - startMs))));
  world.run(3_000);
  return ranMs;
}

it("a limping process works only between its pauses", () => {
  expect(runTimes({ kind: "limp", stillMs: 200, everyMs: 250 }, [10, 210, 260, 1_100])).toEqual([200, 210, 450, 1_100]);
});

it("a hanging process works when the hang is over", () => {
  expect(runTimes({ kind: "hang" }, [10, 900, 1_100])).toEqual([1_000, 1_000, 1_100]);
});

it("a crawling process does one task after the other, and all the rest when it recovers", () => {
  expect(runTimes({ kind: "crawl", taskMs: 400 }, [0, 0, 0, 0, 1_100])).toEqual([400, 800, 1_000, 1_000, 1_100]);
});
