/** A node never creates the same dot twice (I5): if it may have forgotten some, it continues under a new actor. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { valued } from "../../../src/versions/key-state.js";
import { formatActor, formatDot } from "../../../src/versions/actor.js";
import { TestCluster } from "../cluster.js";
import { foldersOf, startOn } from "../folders.js";

/** The actors of a key's live siblings, from one node's own copy. */
function actorsOf(cluster: TestCluster, name = "n1", key = "k"): string[] {
  return valued(cluster.stateOf(cluster.get(name, key, { local: true }))).map(({ dot }) => formatActor(dot.actor));
}

function newestActor(cluster: TestCluster, through = "n1"): string {
  const context = cluster.contextOf(through, "k");
  expect(cluster.put(through, "k", `v${cluster.timeline.nowMs}`, { context, w: "all" }).ok).toBe(true);
  return actorsOf(cluster, through)[0] as string;
}

/**
 * Expects these values of `k` from every node, each under its own dot. If two values had one dot, both would be shown,
 * but as damage.
 */
function expectAll(cluster: TestCluster, values: readonly string[]): void {
  for (const name of ["n1", "n2", "n3"]) {
    expect(cluster.values(name, "k")).toEqual(values);
    const dots = valued(cluster.stateOf(cluster.get(name, "k"))).map(({ dot }) => formatDot(dot));
    expect(new Set(dots).size).toBe(values.length);
  }
}

describe("the actor under which a node creates a key's dots", () => {
  it("stays the same from write to write, and another key gets the next one", () => {
    const cluster = TestCluster.of(3);
    for (let i = 0; i < 5; i++)
      cluster.put("n1", "k", `v${i}`, { context: i === 0 ? new Uint8Array() : cluster.contextOf("n1", "k") });
    const [first] = actorsOf(cluster);
    cluster.put("n1", "other", "v");
    const [second] = actorsOf(cluster, "n1", "other");
    const birth = (actor = ""): number => Number(actor.split(".")[2]);
    expect(birth(second)).toBe(birth(first) + 1);
  });

  it("stays the same after an orderly stop", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    const before = newestActor(cluster);
    cluster.stop("n1");
    cluster.restart("n1");
    cluster.settle();
    expect(newestActor(cluster)).toBe(before);
  });

  it("is replaced after a crash", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    const before = newestActor(cluster);
    cluster.kill("n1");
    cluster.restart("n1");
    cluster.settle();
    expect(newestActor(cluster)).not.toBe(before);
  });

  it("is replaced once after the node has found a damaged record, and the new one survives an orderly stop", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.put("n1", "bad", "v", { w: "all" });
    const before = newestActor(cluster);
    cluster.member("n1").storage.damage(cluster.place("bad"));
    for (let i = 0; i < 3; i++) cluster.get("n1", "bad", { local: true });
    const after = newestActor(cluster);
    expect(after).not.toBe(before);
    expect(newestActor(cluster)).toBe(after);
    // This read repairs the record. If it were still damaged at the next start, all actors would be replaced again.
    expect(cluster.values("n1", "bad")).toEqual(["v"]);
    cluster.timeline.run(100);
    cluster.stop("n1");
    cluster.restart("n1");
    cluster.settle();
    expect(newestActor(cluster)).toBe(after);
  });

  it("is replaced soon after the start if a record was damaged while the node was stopped, even if no request reads it", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.put("n1", "bad", "v", { w: "all" });
    const before = newestActor(cluster);
    cluster.stop("n1");
    cluster.member("n1").storage.damage(cluster.place("bad"));
    cluster.restart("n1");
    cluster.settle();
    cluster.timeline.run(limits.scrubDelayMs + 500);
    expect(cluster.node("n1").stats().damagedRecords).toBe(1);
    expect(newestActor(cluster)).not.toBe(before);
  });

  it("is replaced after a power cut, because other members may have dots that this node lost", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "first", { w: "all" });
    cluster.member("n1").storage.flushMs = 500;
    const put = cluster.put("n1", "k", "second");
    expect(put.ok).toBe(true);
    cluster.cutPower("n1");
    cluster.restart("n1");
    cluster.settle();
    // The node's own disk has only the first write. The third must not get the dot of the second.
    expect(cluster.put("n1", "k", "third").ok).toBe(true);
    expectAll(cluster, ["first", "second", "third"]);
  });

  it("is replaced after the disk was full, because other members have a dot that this node could not store", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "first", { w: "all" });
    cluster.member("n1").storage.full = true;
    expect(cluster.put("n1", "k", "second").ok).toBe(true);
    cluster.timeline.run(50);
    cluster.member("n1").storage.full = false;
    expect(cluster.put("n1", "k", "third").ok).toBe(true);
    expectAll(cluster, ["first", "second", "third"]);
  });

  it("is replaced after an orderly stop whose last flush found the disk full", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "first", { w: "all" });
    const { storage } = cluster.member("n1");
    storage.flushMs = 50;
    storage.full = true;
    // The other two members have answered. The write is still on its way to the full disk when the stop begins, and
    // right after there is space again.
    cluster.timeline.after(55, () => (storage.full = false));
    expect(cluster.put("n1", "k", "lost here").ok).toBe(true);
    cluster.stop("n1");
    cluster.restart("n1");
    cluster.settle();
    expect(cluster.put("n1", "k", "after").ok).toBe(true);
    expectAll(cluster, ["after", "first", "lost here"]);
  });

  it("gives ten writes at the same moment ten different dots, also on a store that answers reads later", () => {
    for (const readDelayMs of [0, 3]) {
      const cluster = new TestCluster(1, {}, { partitions: 64, replicas: 3 }, readDelayMs);
      for (const name of ["n1", "n2", "n3"]) cluster.start(name);
      cluster.settle();
      const outcomes: boolean[] = [];
      for (let i = 0; i < 10; i++) cluster.begin("n1", "k", `v${i}`, (outcome) => outcomes.push(outcome.ok));
      cluster.timeline.until(() => outcomes.length === 10, 5_000, "ten answers");
      const dots = valued(cluster.stateOf(cluster.get("n2", "k", { r: "all" }))).map(({ dot }) => formatDot(dot));
      expect(new Set(dots).size).toBe(10);
    }
  });
});

describe("twins, which run on copies of the same folders (I659)", () => {
  it.each([
    ["restores of a cluster", 3, "restored"],
    ["copies of a cluster", 3, undefined],
    ["restores of a lone node", 1, "restored"],
    ["copies of a lone node", 1, undefined],
  ])("create different dots, also after a further restart: %s", (_, members, label) => {
    const cluster = TestCluster.of(members);
    for (const key of ["old 0", "old 1"]) cluster.put("n1", key, "v");
    for (const name of cluster.members.keys()) cluster.stop(name);
    const folders = foldersOf(cluster);
    const dots = ["one", "other"].flatMap((twin) => {
      startOn(cluster, folders, label);
      return [0, 1].flatMap((round) => {
        cluster.timeline.run(500);
        const written = [`old ${round}`, `new ${round}`].flatMap((key) => {
          cluster.put("n1", key, twin, { context: cluster.contextOf("n1", key) });
          return cluster.stateOf(cluster.get("n1", key)).siblings.map(({ dot }) => dot);
        });
        cluster.stop("n1");
        cluster.restart("n1");
        cluster.settle();
        return written;
      });
    });
    expect(new Set(dots.map(formatDot)).size).toBe(8);
    if (members > 1) expect(Math.max(...dots.map(({ actor }) => actor.birth))).toBeLessThan(2 ** 31);
  });
});
