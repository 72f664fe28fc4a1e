// tier: more
/** Copies of a cluster's disks run beside it, in random orders of starts, and never change it (I1550 to I1553). */
import { Rng } from "@kvorum/core";
import { advice } from "@kvorum/core/checks";
import { describe, expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { testPrimitives } from "../../../core/test/primitives.js";
import { Clone } from "../../src/world/clone.js";
import type { Member } from "../../src/world/member.js";
import { calmShape } from "../../src/world/shape.js";
import { SimulatedWorld } from "../../src/world/simulated-world.js";

const kinds = ["stopped, the copy starts first", "stopped, the original starts first", "running"] as const;
const seeds = Array.from({ length: count(4, 300) }, (_, i) => i + 1);

function found(seed: number): { world: SimulatedWorld; ends: string[] } {
  const shape = { ...calmShape, hasFullGreetings: true };
  const world = SimulatedWorld.founded({ seed, primitives: testPrimitives, shape });
  const ends: string[] = [];
  world.chronicle.on((event) => {
    if (event.kind === "fatal") ends.push(`${event.node}: ${event.reason}`);
    if (event.kind === "thrown") ends.push(`${event.node}: ${event.error}`);
  });
  return { world, ends };
}

function startInAnyOrder(world: SimulatedWorld, rng: Rng, members: readonly Member[]): void {
  for (const member of members) world.after(rng.float() * 1_500, () => member.start());
  world.run(5_000);
}

function play(kind: (typeof kinds)[number], seed: number): void {
  const { world, ends } = found(seed);
  const rng = new Rng(seed);
  const originals = world.roster.all;
  world.node("n1")?.setBucketConfig("orders", { conflicts: "lww" }, () => {});
  world.run(1_000);
  if (kind !== "running") for (const member of originals) member.stop();
  world.run(1_000);
  // The copy of only some members that starts first is no copy: those members have moved.
  const isWhole = kind === kinds[0] || rng.chance(0.5);
  const clone = new Clone(world, isWhole ? world.names : world.names.slice(0, 1 + rng.below(2)));
  clone.chronicle.on((event) => void (event.kind === "thrown" && ends.push(event.error)));
  if (kind === "running") world.member(rng.pick(world.names)).process?.pause(rng.float() * 8_000);
  for (const members of kind === kinds[0] ? [clone.members, originals] : [originals, clone.members])
    startInAnyOrder(world, rng, members);

  const deleteBucket = (): void => {
    for (const { node, process } of clone.members) process?.run(() => node?.deleteBucket("orders", () => {}));
  };
  const expectUnchanged = (): void => {
    expect(ends).toEqual([]);
    for (const { node } of originals) {
      expect(node?.knowsBucket("orders")).toBe(true);
      const places = node?.membership.memberTable.places().map(({ address }) => address);
      expect(places).toEqual(originals.map(({ address }) => address));
    }
  };
  if (kind === "running") world.run(8_000);
  for (let step = 0; step < 12; step++) {
    deleteBucket();
    // The original of the copy that restarts is often down meanwhile.
    const copy = rng.pick(clone.members);
    const members = rng.chance(0.5) ? [copy] : [copy, world.member(copy.name)];
    for (const member of members) member.crash(rng.pick(["kill", "power"] as const));
    for (const member of members) world.after(rng.float() * 1_000, () => member.start());
    world.run(3_000);
  }
  expect([ends[0], world.untilSettled(30_000)]).toEqual([undefined, true]);
  expectUnchanged();

  let greetings = 0;
  const connect = world.network.connect.bind(world.network);
  clone.separate();
  world.network.connect = (pipe, to) => {
    if (pipe.path.name.startsWith("copy-of-") && !to.startsWith("copy-of-")) greetings++;
    connect(pipe, to);
  };
  world.run(5_000);
  deleteBucket();
  world.run(2_000);
  expect(clone.members.map(({ node }) => node?.ready())).not.toContain(undefined);
  expect(greetings).toBe(0);
  expectUnchanged();
}

describe("a copy of a cluster's disks", () => {
  it("is first advised to become a new cluster", () => {
    expect(/`kvorum [^`]*`/.exec(advice.secondCopy("DIR"))?.[0]).toMatch(/^`kvorum restore .*--new-cluster/);
  });

  describe.each(kinds)("that were %s", (kind) => {
    it.each(seeds)("I1550: never changes the original, seed %i", (seed) => play(kind, seed));
  });
});

it.each(seeds)("I1552: crashes, power cuts and new addresses get no member refused, seed %i", (seed) => {
  const { world, ends } = found(seed);
  const rng = new Rng(seed);
  for (let step = 0; step < 10; step++) {
    // A member that moves needs another one that it can find.
    const stays = rng.pick(world.roster.all);
    for (const member of world.roster.all.filter(() => rng.chance(0.6))) {
      member.crash(rng.pick(["kill", "power"] as const));
      if (member !== stays && rng.chance(0.5)) member.moveTo(`${member.name}:${7402 + step}`);
      world.after(rng.float() * 300, () => member.start());
    }
    world.run(1_000);
    const isReady = (): boolean =>
      world.settled && world.roster.all.every(({ node }) => node?.membership.seesMajority());
    expect(world.until(isReady, 30_000, 50)).toBe(true);
    world.run(1_000);
  }
  expect(ends).toEqual([]);
});
