// tier: more
/** Whatever the reader chooses, the real nodes do what the chapter says. test/playground has the same in a browser. */
import { Rng, type Sibling } from "@kvorum/core";
import { describe, expect, it } from "vitest";
import { testPrimitives as primitives } from "../../core/test/primitives.js";
import { FreePlay } from "../src/chapters/free-play.js";
import { Gossip } from "../src/chapters/gossip.js";
import { MerkleTrees } from "../src/chapters/merkle-trees.js";
import { COPIES, Partition } from "../src/chapters/partition.js";
import { PreferenceList } from "../src/chapters/preference-list.js";
import { Quorums } from "../src/chapters/quorums.js";
import { VectorClocks } from "../src/chapters/vector-clocks.js";
import { clockOf } from "../src/cluster/clocks.js";
import { versionsText } from "../src/cluster/words.js";
import { play, plays, R, W, type Move } from "./moves.js";

describe("the chapters", () => {
  it("moves only a newcomer's share of the copies, up to nine nodes", () => {
    const chapter = new Partition(primitives);
    for (const nodes of [6, 7, 8, 9]) {
      play(chapter, "Add a node");
      expect(chapter.moved?.here).toBe(chapter.keysOn(`n${nodes}`).length);
      expect(chapter.moved?.here).toBeLessThan((1.2 * COPIES) / nodes);
      expect(chapter.moved?.byModulo).toBeGreaterThan(0.45 * COPIES);
    }
    expect(chapter.controls()).toEqual([]);
  });

  it.each([0, 1, 2])("gives the write to the first fallback while owner %i is dead, and hands it over", (place) => {
    const chapter = new PreferenceList(primitives);
    const { cluster } = chapter;
    const dead = chapter.place.preferenceList[place] as string;
    const fallback = chapter.place.fallbacks[0] as string;
    const held = (): string[] => [dead, fallback].map((name) => versionsText(cluster.versionsOn(name)));
    play(chapter, "Put milk in the cart", `Kill ${dead}`);
    expect(held()).toEqual(["1 milk", "1 milk, 6 eggs"]);
    expect(cluster.hintsOn(fallback)).toEqual([dead]);
    play(chapter, `Start ${dead}`);
    expect(held()).toEqual(["1 milk, 6 eggs", "no cart"]);
  });

  it("reads a stale cart exactly where R + W is not more than N, and names quorums of these sizes", () => {
    const chapter = new Quorums(primitives);
    const rng = new Rng(1);
    const pairs = [1, 2, 3].flatMap((w) => [1, 2, 3].map((r) => ({ r, w })));
    for (const { r, w } of [...pairs, ...Array.from({ length: 20 }, () => rng.pick(pairs))]) {
      play(chapter, [W, w], [R, r], "Write, then read");
      expect(chapter.trials.at(-1)).toMatchObject({ r, w, isStale: r + w <= 3 });
      const named = /waited for (.*), and the read for (.*?)\./.exec(chapter.told)?.slice(1);
      const { replicas = [] } = chapter.trials.at(-1) ?? {};
      expect(replicas.some(({ inWrite, inRead }) => inWrite && inRead)).toBe(r + w > 3);
      expect(named?.map((list) => list.match(/n\d/g)?.length)).toEqual([w, r]);
    }
  });

  it("stops at a stale read, while the replica that Bob asked is still behind", () => {
    const chapter = new Quorums(primitives);
    const [, bob] = chapter.shoppers;
    play(chapter, [W, 1], [R, 1], "Write, then read");
    const notes = chapter.cluster.world.names.map((name) => chapter.noteOn(name).text);
    expect(notes).toEqual(["2 milk", "1 milk (old)", "1 milk (old)"]);
    expect(chapter.noteOnClient(bob)).toEqual({ text: "read 1", tone: "open" });
  });

  it.each<[Move[], string]>([
    [["Merge"], "2 milk, 6 eggs"],
    [["Last write wins"], "2 milk"],
    [["Use a rule"], "4 milk, 6 eggs"],
    [["By hand", ["milk", 0], ["bread", 2]], "2 bread, 6 eggs"],
  ])("resolves two concurrent writes by %j to %s", (moves, cart) => {
    const chapter = new VectorClocks(primitives);
    const clocks = (versions: readonly Sibling[] = []): string[] =>
      versions.map((version) =>
        clockOf(chapter.cluster.labels, version)
          .map(({ actor, count }) => `${actor}:${count}`)
          .join(),
      );
    play(chapter, "Write both at once");
    expect(clocks(chapter.conflict?.siblings)).toEqual(["n3:2", "n2:1,n3:1"]);
    expect(chapter.told).toContain("v2 is ahead in the counter of n3 (2 > 1) and v3 in the counter of n2 (1 > 0)");
    play(chapter, ...moves, "Write it back");
    expect(clocks(chapter.cluster.versionsOn("n1"))).toEqual(["n2:1,n3:3"]);
    for (const name of chapter.cluster.world.names) expect(versionsText(chapter.cluster.versionsOn(name))).toBe(cart);
  });

  it("passes the last heartbeat on, and lets each node suspect, give up and welcome the dead one", () => {
    const chapter = new Gossip(primitives);
    play(chapter, "Kill n5");
    const { followed } = chapter.cluster.traffic;
    expect(followed.map(({ to }) => to).sort()).toEqual([...chapter.opinions.keys()]);
    expect(followed.some(({ from }) => from !== "n5")).toBe(true);
    play(chapter, "Start n5");
    for (const { changes } of chapter.opinions.values())
      expect(changes.map(({ status }) => status)).toEqual(["up", "suspect", "down", "up"]);
  });

  it("descends to exactly the three changed keys, in a tree as deep as its figure", () => {
    const chapter = new MerkleTrees(primitives);
    const roots = (): number => new Set(chapter.cluster.world.names.map((name) => chapter.noteOn(name).text)).size;
    play(chapter, "Change three carts");
    expect(roots()).toBe(2);
    play(chapter, "Compare the trees");
    expect(roots()).toBe(1);
    expect(chapter.told).toContain("found cart-17, cart-404 and cart-862 among 1,000 carts");
    expect(chapter.branches.filter(({ keys }) => keys !== undefined).map(({ level }) => level)).toEqual([2, 2, 2]);
  });

  it("gives the same states whether time passes at once, in slices or in steps", () => {
    const whole = new VectorClocks(primitives);
    const sliced = new VectorClocks(primitives);
    const [move] = plays["vector-clocks"] as [string];
    play(whole, move);
    const [button] = sliced.controls();
    if (button?.kind === "button") button.press();
    const isOver = (): boolean => !sliced.cluster.isBusy;
    while (!isOver()) {
      sliced.cluster.advance(0.37, isOver);
      sliced.cluster.step(isOver);
    }
    expect(sliced.cluster.world.digest.value).toBe(whole.cluster.world.digest.value);
  });
});

describe("free play", () => {
  it("tells the client of a dead node, and refills a wiped one", () => {
    const chapter = new FreePlay(primitives, 3);
    const [alice] = chapter.shoppers;
    const { cluster } = chapter;
    play(chapter, `Wipe ${alice.via}`, "Alice: more milk");
    expect(chapter.screens.get(alice)?.status).toMatchObject({ tone: "bad" });
    expect(chapter.advice()).toContain(`Start ${alice.via}, or choose another node`);
    expect(cluster.versionsOn(alice.via)).toEqual([]);
    play(chapter, `Start ${alice.via}`);
    cluster.advance(60_000, () => cluster.versionsOn(alice.via).length > 0);
    expect(versionsText(cluster.versionsOn(alice.via))).toBe("1 milk");
    // It has asked to join many times, until its earlier self counted as down.
    expect(cluster.traffic.followed.filter(({ message }) => message.kind === "join")).toHaveLength(1);
  });

  it("says that the cluster is gone when every disk is wiped, also after the nodes were started", () => {
    const chapter = new FreePlay(primitives, 3);
    expect(chapter.advice()).toBeUndefined();
    play(chapter, "Wipe n1", "Wipe n2", "Kill n3");
    expect(chapter.advice()).toContain("No node is up");
    play(chapter, "Wipe n3");
    expect(chapter.advice()).toContain("Press Start over");
    play(chapter, "Start n1", "Start n2", "Start n3");
    chapter.cluster.world.run(30_000);
    expect(chapter.advice()).toContain("Press Start over");
  });

  it.each([3, 5, 9])("survives random buttons with %i nodes", (nodes) => {
    const chapter = new FreePlay(primitives, nodes);
    const { cluster } = chapter;
    const rng = new Rng(nodes);
    for (let left = 60; left > 0; left--) {
      const control = rng.pick(chapter.controls().filter(({ isOff }) => isOff !== true));
      if (control.kind === "button") control.press();
      else control.set(1 + rng.below(3));
      cluster.advance(rng.pick([0, 30, 1_500]), () => false);
      for (const name of cluster.world.names) chapter.noteOn(name);
      expect(cluster.owners()).toHaveLength(cluster.world.shape.partitions);
    }
    cluster.finish();
    for (const { isWaiting } of chapter.screens.values()) expect(isWaiting).toBe(false);
  });
});
