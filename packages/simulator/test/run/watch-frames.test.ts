// tier: more
/** Counts the frames that a cluster sends for its writes, with and without watchers of other keys (I1370). */
import { limits, type Message, type WatchScope } from "@kvorum/core";
import { expect, test } from "vitest";
import { count } from "../../../core/test/counts.js";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { createBucket } from "../../src/workload/create-bucket.js";
import { calmShape } from "../../src/world/shape.js";
import { SimulatedWorld } from "../../src/world/simulated-world.js";

const kinds = {
  available: {},
  consistent: { consistency: "consistent" },
  ordered: { ordered: true },
} as const;
const buckets = Object.keys(kinds);
/** Puts a second, and for how many seconds. The slow one outlasts a watcher's request. */
const loads = [
  [50, count(1, 10)],
  [5, count(6, 60)],
] as const;

/** The puts go to the keys `k0`, `k1`, …, or to such items of the key `room`. */
function scopesAt(node: string): WatchScope[] {
  return [
    ...buckets.flatMap((bucket) => [
      { bucket, key: "k", prefix: "" },
      ...Array.from({ length: count(3, 100) }, (_, at) => ({ bucket, key: `${node}-${at}`, prefix: "" })),
      { bucket, key: "", prefix: `users/${node}/` },
    ]),
    { bucket: "ordered", key: "room", prefix: "2026-" },
    { bucket: "another", key: "", prefix: "" },
  ];
}

class Meter {
  /** Frames from one member to another, and those of them that are about watching. */
  frames = 0;
  watchFrames = 0;
  changes = 0;
  #puts = 0;

  constructor(readonly world: SimulatedWorld) {
    world.network.keepsBack = (path, kind) => {
      if (/^n\d+>n\d+$/.test(path.name)) this.frames++;
      if (/subscribe|^change/.test(kind)) this.watchFrames++;
      return false;
    };
  }

  watch(node: string, scope: WatchScope, cursor = ""): void {
    const query = { kind: "client-watch", ...scope, cursor, waitMs: limits.watchWaitMs } as const;
    this.world.request(`at-${node}`, node, query, 2 * limits.watchWaitMs, (page) => {
      if (page?.kind !== "client-watched" || page.isReset) throw new Error(`a watcher got ${JSON.stringify(page)}`);
      this.changes += page.changes.length;
      this.watch(node, scope, page.cursor);
    });
  }

  put(bucket: string, key: string, done: (reply: Message | undefined) => void): void {
    const { world } = this;
    const node = world.names[this.#puts++ % world.names.length] as string;
    const { id } = world.node(node)!.keyOf(bucket, ...(bucket === "ordered" ? ["room", undefined, key] : [key]));
    const value = { value: Uint8Array.of(1), contentType: "text/plain", context: new Uint8Array(), ifAbsent: false };
    world.request("writer", node, { kind: "put", id, ...value, w: undefined, sloppy: false, hops: 0 }, 2_000, done);
  }

  framesPerPut(bucket: string, rate: number, seconds: number): number {
    const before = this.frames;
    let stored = 0;
    for (let at = 0; at < rate * seconds; at++) {
      this.put(bucket, `k${this.#puts}`, (reply) => (stored += Number(reply?.kind === "put-done")));
      this.world.run(1_000 / rate);
    }
    expect(this.world.until(() => stored === rate * seconds, 2_000)).toBe(true);
    return (this.frames - before) / stored;
  }
}

test.each([3, 9, 27])(
  "I1370: among %i nodes, watchers of other keys add less than half to the frames of a write",
  (nodes) => {
    const world = SimulatedWorld.founded({
      seed: 1,
      primitives,
      shape: { ...calmShape, nodes, gossipIntervalMs: 1_000 },
    });
    for (const [bucket, change] of Object.entries(kinds)) expect(createBucket(world, bucket, change)).toBe(true);
    const meter = new Meter(world);
    const measure = (): number[] =>
      buckets.flatMap((bucket) => loads.map(([rate, seconds]) => meter.framesPerPut(bucket, rate, seconds)));
    const without = measure();
    for (const node of world.names) for (const scope of scopesAt(node)) meter.watch(node, scope);
    world.run(1_000);
    meter.watchFrames = 0;
    const withWatchers = measure();
    expect(withWatchers.filter((frames, at) => frames > 1.5 * (without[at] as number))).toEqual([]);
    // Gossip and repair could hide some frames. Registrations are renewed only after five minutes.
    expect([meter.watchFrames, meter.changes]).toEqual([0, 0]);
    for (const bucket of ["available", "consistent"]) meter.put(bucket, "k", () => {});
    expect(world.until(() => meter.changes === 2 * nodes, 1_000)).toBe(true);
  },
);
