/** The risk report of a whole cluster, which any member can give (I56). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { RiskView } from "../../../src/node/api/api.js";
import { TestCluster } from "../cluster.js";
import { ConsistentBucket } from "../consensus/consistent-bucket.js";
import { BY_PARTS, Shelf } from "../ranges/shelf.js";

function risk(cluster: TestCluster, name: string): RiskView {
  const outcome = cluster.wait<Outcome<RiskView>>((done) => cluster.node(name).risk(2_000, done));
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value;
}

describe("the risk report", () => {
  it("says on every member that nothing is at risk, if all are up and hold the same", () => {
    const cluster = TestCluster.of(3, 1, { antiEntropyIntervalMs: 2_000 });
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.timeline.run(30_000);
    for (const name of ["n1", "n2", "n3"]) {
      const view = risk(cluster, name);
      expect([view.ok, view.lines.length]).toEqual([true, 1]);
      expect(view.compared.longestAgoMs).toBeLessThan(20_000);
    }
  });

  it("counts no fewer than no tombstones after a full disk has undone writes over one", () => {
    const cluster = TestCluster.of(1);
    cluster.put("n1", "k", "v");
    cluster.put("n1", "k", undefined);
    cluster.member("n1").storage.full = true;
    // Each write takes the same tombstone off the count. A negative number could not be sent to other members.
    for (let i = 0; i < 2; i++) expect(cluster.put("n1", "k", "again").ok).toBe(false);
    expect(risk(cluster, "n1").tombstones.count).toBeGreaterThanOrEqual(0);
  });

  it("names a member that is down, the partitions that lack a replica, hints, conflicts and overdue tombstones", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "one");
    cluster.put("n2", "k", "two");
    cluster.kill("n3");
    cluster.timeline.run(20_000);
    cluster.put("n1", "gone", "v");
    cluster.put("n1", "gone", undefined);
    cluster.timeline.run(20_000);
    const view = risk(cluster, "n2");
    expect(view).toMatchObject({ ok: false, membersDown: ["n3"], conflicts: 1 });
    expect(view.underReplicated).toMatchObject({ partitions: 64, fewest: 2 });
    expect(view.hints.count).toBeGreaterThan(0);
    expect(view.tombstones).toMatchObject({ count: 2, oldest: { bucket: "b", key: "gone" } });
    expect(view.tombstones.oldest?.why).toContain("n3");
  });

  it("says that reads and writes go on exactly as long as they do, while one member after the other dies (I301)", () => {
    const cluster = TestCluster.of(5);
    const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
    for (const key of keys) cluster.put("n1", key, "v", { w: "all" });
    const levels = ["n5", "n4", "n3", "n2"].map((name) => {
      cluster.kill(name);
      cluster.timeline.run(20_000);
      const doAllWork = keys.every((key) => cluster.get("n1", key).ok && cluster.put("n1", `${key}${name}`, "v").ok);
      return [risk(cluster, "n1").verdict?.level, doAllWork];
    });
    expect(levels).toEqual([
      ["degraded", true],
      ["degraded", true],
      ["failing", false],
      ["failing", false],
    ]);
  });

  it("says that requests fail once a consistent bucket lacks a majority of some owners (I301)", () => {
    const cluster = TestCluster.of(4);
    cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { consistency: "consistent" }, done));
    const levels = ["n4", "n3"].map((name) => {
      cluster.kill(name);
      return risk(cluster, "n1").verdict?.level;
    });
    expect(levels).toEqual(["degraded", "failing"]);
  });

  it("says that consistent requests fail while too few members can confirm the start of an owner (I301)", () => {
    const cluster = new TestCluster(1);
    for (const [at, zone] of ["b", "c", "a", "a"].entries()) cluster.start(`n${at + 1}`, undefined, zone);
    cluster.settle();
    const bucket = ConsistentBucket.in(cluster);
    const look = () => [bucket.put("n1", "k", "v").ok, risk(cluster, "n1").verdict?.level];
    for (const name of ["n3", "n4"]) cluster.kill(name);
    cluster.timeline.run(20_000);
    expect(look()).toEqual([true, "degraded"]);
    cluster.stop("n2");
    cluster.start("n2", undefined, "c");
    cluster.timeline.run(20_000);
    expect(look()).toEqual([false, "failing"]);
    expect(risk(cluster, "n1").lines).toContainEqual(expect.stringMatching(/^n2 has no vote/));
    cluster.start("n3", undefined, "a");
    cluster.timeline.run(20_000);
    expect(look()).toEqual([true, "degraded"]);
  });

  it("says that consistent writes fail while a moving partition lacks a majority of its new owners (I301)", () => {
    const cluster = TestCluster.of(3);
    const bucket = ConsistentBucket.in(cluster);
    const keys = Array.from({ length: 20 }, (_, at) => `k${at}`);
    const partitions = keys.map((key) => bucket.place(key).partition);
    const isMoving = (partition: number): boolean =>
      cluster
        .node("n1")
        .placement(partition)
        .writes.some((owners) => owners.includes("n3") && owners.includes("n4"));
    cluster.start("n4");
    cluster.timeline.until(() => partitions.some(isMoving), 10_000, "a partition moves");
    for (const name of ["n3", "n4"]) cluster.kill(name);
    cluster.timeline.run(20_000);
    expect(keys.every((key) => bucket.put("n1", key, "v").ok)).toBe(false);
    expect(risk(cluster, "n1").verdict).toMatchObject({
      level: "failing",
      summary: expect.stringContaining("consistent buckets"),
    });
  });

  it("names a member that is ready and up, but still fills its empty folder (I250)", () => {
    const cluster = TestCluster.of(3);
    const bucket = ConsistentBucket.in(cluster);
    for (let at = 0; at < 50; at++) bucket.put("n1", `k${at}`, "v");
    cluster.kill("n2");
    cluster.timeline.run(5_000);
    const member = cluster.start("n2", cluster.emptyStorage());
    // A slow disk stands for much data.
    member.storage.flushMs = 200;
    const seemsWell = (): boolean => member.node?.ready() === true && cluster.node("n1").membership.seemsAlive("n2");
    cluster.timeline.until(seemsWell, 20_000, "n2 is ready");
    expect(risk(cluster, "n1")).toMatchObject({ membersDown: [], membersCatchingUp: ["n2"] });
    cluster.settle();
    expect(risk(cluster, "n1").membersCatchingUp).toBeUndefined();
  });

  it("lets a rolling restart go on only when the member has built its indexes again (I56)", () => {
    const shelf = new Shelf("consistent");
    const { cluster } = shelf;
    shelf.indexes = [BY_PARTS];
    for (let at = 0; at < 100; at++) shelf.write("n1", `k${at}`, undefined, `red,${at}`);
    cluster.timeline.run(2_000);
    cluster.stop("n2");
    // A slow disk stands for a large table.
    const { storage } = cluster.member("n2");
    storage.loseOrder();
    const scan = storage.scan.bind(storage);
    storage.scan = (...asked) => void cluster.timeline.after(300, () => scan(...asked));
    cluster.restart("n2");
    cluster.timeline.run(2_000);
    const early = risk(cluster, "n1");
    for (let looks = 0; looks < 100 && !risk(cluster, "n1").ok; looks++) cluster.timeline.run(1_000);
    cluster.stop("n3");
    expect(shelf.page("n1", { index: "parts", equal: ["red"], limit: 1 })).toMatchObject({ ok: true });
    expect(early).toMatchObject({ membersCatchingUp: ["n2"], lines: [expect.stringMatching(/^n2 is still building/)] });
  });
});
