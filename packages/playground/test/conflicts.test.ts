// tier: more
/** Conflicts in free play: after each action of the reader, the page's data must match the nodes' disks. */
import { clockJson, formatDot, Rng, type Sibling } from "@kvorum/core";
import { describe, expect, it } from "vitest";
import { count } from "../../core/test/counts.js";
import { testPrimitives as primitives } from "../../core/test/primitives.js";
import { FreePlay } from "../src/chapters/free-play.js";
import { cartOfBytes } from "../src/cluster/cart.js";
import { clockOf } from "../src/cluster/clocks.js";
import { Copies } from "../src/cluster/copies.js";
import { versionsText } from "../src/cluster/words.js";
import { apart, play, R, randomMove, start, type Move } from "./moves.js";

/** Alice and Bob have written on two sides of a cut, which has healed. */
function withSiblings() {
  const chapter = new FreePlay(primitives);
  const { cluster, screens, shoppers } = chapter;
  const [alice, bob] = shoppers.map((shopper) => screens.get(shopper));
  const untilAgreed = (): string => {
    cluster.advance(60_000, () => new Copies(cluster).behind.length === 0);
    return new Copies(cluster).text;
  };
  play(chapter, ...apart(shoppers[1].via), `Reconnect ${shoppers[1].via}`);
  expect(untilAgreed()).toContain("All 3 replicas keep v3 and v4 as siblings");
  return { chapter, alice, bob, untilAgreed };
}

describe("a conflict in free play", () => {
  it.each<[Move[], string]>([
    [["Alice: Merge"], "2 milk, 1 bread"],
    [["Alice: Last write wins"], "2 milk"],
    [["Alice: Use a rule"], "3 milk, 1 bread"],
    [["Alice: By hand", ["Alice: bread", 5], "Alice: Merge", "Alice: Read", "Alice: By hand"], "2 milk, 5 bread"],
  ])("is resolved by %j to %s on every replica", (moves, cart) => {
    const { chapter, alice, untilAgreed } = withSiblings();
    play(chapter, "Alice: Read", ...moves, "Alice: Write it back");
    expect(alice?.status.text).toBe(`Wrote back: ${cart}.`);
    expect(untilAgreed()).toBe("All 3 replicas hold v5, and no other version.");
    for (const { isReplica, versions } of new Copies(chapter.cluster).all)
      if (isReplica) expect(versionsText(versions)).toBe(cart);
  });

  it("is not ended by a change whose writer has not seen it", () => {
    const { chapter, bob, untilAgreed } = withSiblings();
    play(chapter, "Bob: more bread");
    expect(bob?.status.text).toContain("Nothing was changed");
    expect(untilAgreed()).toContain("v3 and v4 as siblings");
  });

  it("comes back if both resolve it", () => {
    const { chapter, untilAgreed } = withSiblings();
    play(chapter, "Alice: Read", "Bob: Read", "Alice: Merge", "Bob: Use a rule");
    play(chapter, "Alice: Write it back", "Bob: Write it back");
    expect(untilAgreed()).toContain("v5 and v6 as siblings");
  });

  it("keeps its draft when the write fails", () => {
    const { chapter, alice } = withSiblings();
    const { via } = chapter.shoppers[0];
    play(chapter, [R, 3], "Alice: Read", "Alice: Use a rule", `Kill ${via}`, "Alice: Write it back");
    expect(alice).toMatchObject({
      status: { tone: "bad" },
      conflict: { isWritten: false, draft: { cart: { milk: 3 } } },
    });
  });
});

describe("free play with random moves, which overlap", () => {
  it("shows only what is true of the disks", () => {
    const seen = { siblings: 0, writtenBack: 0, primes: 0, behind: 0 };
    for (let seed = 1; seed <= count(3, 100); seed++) {
      const rng = new Rng(seed);
      const chapter = new FreePlay(primitives, rng.pick([3, 5]));
      const { cluster } = chapter;
      const dotsByLabel = new Map<string, string>();
      play(chapter, ...apart(chapter.shoppers[1].via));
      for (let left = 120; left > 0; left--) {
        start(chapter, randomMove(chapter, rng));
        cluster.advance(rng.pick([0, 30, 200, 200, 1_000]), () => false);
        const copies = new Copies(cluster);
        const held = cluster.world.names.flatMap((name) => cluster.versionsOn(name));
        expectTrue(copies, held);
        for (const version of held) {
          const label = cluster.labels.of(version);
          expect(dotsByLabel.getOrInsert(label, formatDot(version.dot))).toBe(formatDot(version.dot));
          const counters = clockOf(cluster.labels, version);
          const counts = Object.values(clockJson(version.clock));
          expect(counters.map((each) => each.count).sort(byValue)).toEqual(counts.sort(byValue));
          expect(new Set(counters.map(({ actor }) => actor)).size).toBe(counts.length);
          for (const { actor } of counters) expect(actor).toMatch(/^n\d/);
          if (counters.some(({ actor }) => actor.includes("′"))) seen.primes++;
        }
        if (copies.behind.length > 0) seen.behind++;
        for (const { conflict } of chapter.screens.values()) {
          if (conflict === undefined) continue;
          seen.siblings++;
          const leads = [...conflict.why.matchAll(/\((\d+) > (\d+)\)/g)];
          expect(leads.map(([, own, others]) => Number(own) > Number(others))).toEqual(
            conflict.siblings.map(() => true),
          );
          const { result } = conflict;
          if (result === undefined) continue;
          seen.writtenBack++;
          expect(cartOfBytes(result.value)).toEqual(conflict.draft?.cart);
          for (const { clock } of conflict.siblings) expect(result.clock.compare(clock)).toBe("after");
        }
      }
    }
    for (const [what, times] of Object.entries(seen)) expect(times, what).toBeGreaterThan(0);
  });
});

const byValue = (a: number, b: number): number => a - b;
const dotsOf = (versions: readonly Sibling[]): string[] =>
  [...new Set(versions.map(({ dot }) => formatDot(dot)))].sort();

/** Judges by whole clocks, where the page judges by dots. */
function expectTrue(copies: Copies, held: readonly Sibling[]): void {
  const { cluster } = copies;
  const latest = held.filter(({ clock }) => held.every((other) => clock.compare(other.clock) !== "before"));
  expect(dotsOf(copies.latest)).toEqual(dotsOf(latest));
  for (const name of cluster.world.names)
    expect(dotsOf(copies.all.find(({ node }) => node === name)?.versions ?? [])).toEqual(
      dotsOf(cluster.versionsOn(name)),
    );
  const replicas = cluster.owners()[cluster.cartKey.partition] ?? [];
  const isAgreed = replicas.every((name) => dotsOf(cluster.versionsOn(name)).join() === dotsOf(latest).join());
  expect(copies.text.startsWith("All ")).toBe(isAgreed && latest.length > 0);
  expect(copies.text.includes("siblings")).toBe(dotsOf(latest).length > 1);
}
