/** The risk report of a whole cluster, which any member can give (I56). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { RiskView } from "../../../src/node/api/api.js";
import { TestCluster } from "../cluster.js";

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
});
