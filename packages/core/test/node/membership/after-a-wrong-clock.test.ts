// tier: more
/**
 * All clocks were a year ahead and have been corrected. Everything that was written in that time can be replaced,
 * without a restart or a loss.
 */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { BucketChange, BucketConfig } from "../../../src/node/api/api.js";
import { valued } from "../../../src/versions/key-state.js";
import { TestCluster } from "../cluster.js";

const SECOND = 1_000;
const YEAR = 365 * 24 * 3_600 * SECOND;

function configure(cluster: TestCluster, name: string, change: BucketChange): void {
  const outcome = cluster.wait<Outcome<BucketConfig>>((done) => cluster.node(name).setBucketConfig("b", change, done));
  expect(outcome).toMatchObject({ ok: true, value: change });
}

/** A cluster that was founded and used while all clocks were a year ahead. */
function usedAYearAhead(members: number): TestCluster {
  const cluster = new TestCluster(1);
  for (let i = 1; i <= members; i++) {
    cluster.timeline.run(1_000);
    cluster.start(`n${i}`);
    cluster.member(`n${i}`).skewMs = YEAR;
  }
  cluster.settle();
  configure(cluster, "n1", { conflicts: "lww" });
  cluster.timeline.run(2 * SECOND);
  for (const key of ["blind", "read", "deleted"]) expect(cluster.put("n1", key, "old", { w: "all" }).ok).toBe(true);
  return cluster;
}

function setRight(cluster: TestCluster): void {
  for (const member of cluster.members.values()) member.skewMs = 0;
  cluster.timeline.run(2 * SECOND);
}

describe.each([1, 2, 3])("after the clocks of %d members were a year ahead and have been corrected", (members) => {
  const last = `n${members}`;

  it("a new write or delete replaces a value that was written with the wrong clock, with or without a context", () => {
    const cluster = usedAYearAhead(members);
    setRight(cluster);
    for (const value of ["new", "newer"]) {
      expect(cluster.put(last, "blind", value)).toMatchObject({ ok: true });
      expect(cluster.values("n1", "blind")).toEqual([value]);
      expect(cluster.put("n1", "read", value, { context: cluster.contextOf("n1", "read") })).toMatchObject({
        ok: true,
      });
      expect(cluster.values(last, "read")).toEqual([value]);
    }
    expect(cluster.put(last, "deleted", undefined)).toMatchObject({ ok: true });
    expect(cluster.values("n1", "deleted")).toEqual([]);
  });

  it("a new value with a TTL expires on time, and other keys get stamps of the correct time", () => {
    const cluster = usedAYearAhead(members);
    setRight(cluster);
    expect(cluster.put(last, "brief", "v", { ttlSeconds: 10, w: "all" })).toMatchObject({ ok: true });
    expect(cluster.put(last, "blind", "v", { ttlSeconds: 10, w: "all" })).toMatchObject({ ok: true });
    const [sibling] = valued(cluster.stateOf(cluster.get("n1", "brief")));
    expect(sibling?.stamp).toBeLessThan(cluster.stampNow());
    cluster.timeline.run(9 * SECOND);
    expect(cluster.values("n1", "brief")).toEqual(["v"]);
    cluster.timeline.run(3 * SECOND);
    expect(cluster.values("n1", "brief")).toEqual([]);
    expect(cluster.values("n1", "blind")).toEqual([]);
    expect(cluster.node("n1").stats()).toMatchObject({ liveKeys: 2 });
  });

  it("a bucket's settings can be changed, also twice at the same moment, and are equal on all members", () => {
    const cluster = usedAYearAhead(members);
    setRight(cluster);
    configure(cluster, last, { r: "one" });
    configure(cluster, "n1", { r: "all" });
    cluster.node("n1").setBucketConfig("b", { ttl: 100 }, () => {});
    configure(cluster, "n1", { ttl: 200 });
    cluster.timeline.run(3 * SECOND);
    for (const name of cluster.members.keys())
      expect(cluster.node(name).bucketConfig("b")).toMatchObject({ r: "all", conflicts: "lww", ttl: 200 });
  });

  it("members can join, leave and be replaced", () => {
    const cluster = usedAYearAhead(members);
    setRight(cluster);
    cluster.start("n8");
    cluster.start("n9");
    cluster.settle();
    expect(cluster.values("n9", "blind")).toEqual(["old"]);
    cluster.leave("n8");
    cluster.kill("n9");
    cluster.timeline.until(() => cluster.node("n1").membership.seemsOf("n9") === "down", 60 * SECOND, "down", 100);
    cluster.start("n9", cluster.emptyStorage());
    cluster.settle();
    expect(cluster.values("n9", "blind")).toEqual(["old"]);
  });

  it("writes and settings also work if the clocks were corrected while the nodes were stopped", () => {
    const cluster = usedAYearAhead(members);
    const names = [...cluster.members.keys()];
    for (const name of names) cluster.kill(name);
    for (const name of names) {
      cluster.member(name).skewMs = 0;
      cluster.restart(name);
    }
    cluster.settle();
    configure(cluster, "n1", { r: "one" });
    expect(cluster.put(last, "blind", "new")).toMatchObject({ ok: true });
    expect(cluster.values("n1", "blind")).toEqual(["new"]);
  });
});

it("a single node accepts all writes while its clock shows the year 2300 or a time before 1970", () => {
  const cluster = TestCluster.of(1);
  configure(cluster, "n1", { conflicts: "lww" });
  for (const skewMs of [276 * YEAR, -60 * YEAR, 0]) {
    cluster.member("n1").skewMs = skewMs;
    for (const ttlSeconds of [0, 60]) {
      expect(cluster.put("n1", "k", `${skewMs}/${ttlSeconds}`, { ttlSeconds })).toMatchObject({ ok: true });
      expect(cluster.values("n1", "k")).toEqual([`${skewMs}/${ttlSeconds}`]);
    }
    configure(cluster, "n1", { r: skewMs === 0 ? "one" : "all" });
  }
});

describe("values with a TTL that are hidden because the clocks are a year ahead", () => {
  const HOUR = 3_600 * SECOND;
  const tombstones = (cluster: TestCluster): { count: number; oldest: { why: string } | null } =>
    cluster.node("n1").cluster().tombstones;
  const withSessions = (members: number): TestCluster => {
    const cluster = TestCluster.of(members, 1, { gossipIntervalMs: 1_000 });
    cluster.put("n1", "session", "v", { ttlSeconds: 24 * 3_600, w: "all" });
    cluster.timeline.run(20 * SECOND);
    return cluster;
  };
  const setAll = (cluster: TestCluster, skewMs: number): void => {
    for (const member of cluster.members.values()) member.skewMs = skewMs;
  };

  it.each([1, 3])("appear again when the clocks of %d members are corrected after an hour", (members) => {
    const cluster = withSessions(members);
    setAll(cluster, YEAR);
    cluster.timeline.run(HOUR);
    expect(cluster.values("n1", "session")).toEqual([]);
    expect(tombstones(cluster)).toMatchObject({ count: 1, oldest: { why: expect.stringContaining("leapt ahead") } });
    setAll(cluster, 0);
    cluster.timeline.run(5 * SECOND);
    expect(cluster.values("n1", "session")).toEqual(["v"]);
    expect(tombstones(cluster).count).toBe(0);
  });

  it("appear again even if the node was started several times with the wrong clock", () => {
    const cluster = withSessions(1);
    cluster.kill("n1");
    cluster.member("n1").skewMs = YEAR;
    for (let i = 0; i < 3; i++) {
      cluster.restart("n1");
      cluster.timeline.run(HOUR);
      expect(cluster.values("n1", "session")).toEqual([]);
      cluster.kill("n1");
    }
    cluster.member("n1").skewMs = 0;
    cluster.restart("n1");
    cluster.timeline.run(SECOND);
    expect(cluster.values("n1", "session")).toEqual(["v"]);
  });

  it("are deleted after a day, because the clocks may be right", () => {
    const cluster = withSessions(1);
    setAll(cluster, YEAR);
    cluster.timeline.run(23 * HOUR);
    expect(tombstones(cluster).count).toBe(1);
    cluster.timeline.run(2 * HOUR);
    expect(tombstones(cluster).count).toBe(0);
  });
});
