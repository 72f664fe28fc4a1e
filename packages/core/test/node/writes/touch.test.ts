/** A delete wins over a touch that had not seen it (I281), and a read tells of a newer sibling that has expired (I282). */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { ConflictViews, Explanation, KeyPage } from "../../../src/node/api/api.js";
import { commandProblem } from "../../../src/node/plans/command-check.js";
import { valued } from "../../../src/versions/key-state.js";
import { touchOf } from "../../../src/versions/touch.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const ALL = { w: "all" } as const;

function clusterWithSession(conflicts: "siblings" | "lww"): TestCluster {
  const cluster = TestCluster.of(3);
  cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { conflicts }, done));
  cluster.timeline.run(1_000);
  cluster.put("n1", "k", "session", { ...ALL, ttlSeconds: 60 });
  return cluster;
}

/** Reads the key now, and returns what makes a later put a touch. */
function touching(cluster: TestCluster, ttlSeconds = 3_600): Partial<PutCommand> {
  const touch = touchOf(valued(cluster.stateOf(cluster.get("n1", "k"))));
  return { ...ALL, context: cluster.contextOf("n1", "k"), touch, ttlSeconds };
}

function valueOf<T>(outcome: Outcome<T>): T {
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value;
}

describe.each(["siblings", "lww"] as const)("in a bucket with conflicts: %s", (conflicts) => {
  test.each(["before", "after", "beside"])("a touch %s a delete leaves nothing to read, list or decide", (when) => {
    const cluster = clusterWithSession(conflicts);
    const node = cluster.node("n3");
    const touch = touching(cluster);
    const logout = { ...ALL, context: cluster.contextOf("n1", "k") };
    if (when === "before") {
      cluster.put("n2", "k", "session", touch);
      cluster.put("n3", "k", "session", touching(cluster));
    }
    if (when === "beside") cluster.begin("n2", "k", "session", () => {}, touch);
    valueOf(cluster.put("n1", "k", undefined, logout));
    if (when === "after") expect(valueOf(cluster.put("n2", "k", "session", touch)).siblings).toBe(0);
    cluster.timeline.run(100);

    for (const name of cluster.members.keys()) {
      expect(cluster.values(name, "k", { local: true })).toEqual([]);
      expect(cluster.node(name).stats()).toMatchObject({ liveKeys: 0, conflicts: 0, tombstones: 1 });
    }
    const query = { bucket: "b", prefix: "", limit: 10, deletes: true };
    expect(valueOf<KeyPage>(cluster.wait((done) => node.listKeys(query, 1_000, done))).keys).toEqual([]);
    expect(valueOf<ConflictViews>(cluster.wait((done) => node.listConflicts(query, 1_000, done))).total).toBe(0);
    const explained = valueOf<Explanation>(cluster.wait((done) => node.explain(cluster.id("b", "k"), 1_000, done)));
    expect(explained).toMatchObject({ agree: true, replicas: Array(3).fill({ siblings: [{ deleted: true }] }) });

    if (when !== "beside") return;
    const isReaped = (): boolean =>
      [...cluster.members.keys()].every((name) => cluster.node(name).stats().tombstones === 0);
    cluster.timeline.until(isReaped, 60_000, "the tombstone is reaped", 100);
    expect(valueOf(cluster.put("n2", "k", "session", touch)).siblings).toBe(0);
    expect(cluster.values("n1", "k", { r: "all" })).toEqual([]);
  });

  test("touches extend a value, also two at once, and also through an owner that has missed it", () => {
    const cluster = clusterWithSession(conflicts);
    const touch = touching(cluster);
    cluster.begin("n1", "k", "session", () => {}, touch);
    cluster.put("n2", "k", "session", touch);
    cluster.timeline.run(100);
    cluster.put("n3", "k", "session", touching(cluster, 0));
    expect(valued(cluster.stateOf(cluster.get("n1", "k"))).map((each) => each.expiresAtMs)).toEqual([undefined]);

    for (const name of ["n1", "n2"]) cluster.cut(name, "n3");
    const { context } = valueOf(cluster.put("n1", "missed", "session", { ttlSeconds: 60 }));
    const missed = touchOf(valued(cluster.stateOf(cluster.get("n1", "missed"))));
    for (const name of ["n1", "n2"]) cluster.heal(name, "n3");
    expect(valueOf(cluster.put("n3", "missed", "session", { context, touch: missed })).siblings).toBe(1);
  });

  test("a touch does not undo an update", () => {
    const cluster = clusterWithSession(conflicts);
    const touch = touching(cluster);
    cluster.put("n1", "k", "updated", { ...ALL, context: cluster.contextOf("n1", "k") });
    cluster.put("n2", "k", "session", touch);
    expect(cluster.values("n3", "k")).toEqual(conflicts === "lww" ? ["updated"] : ["session", "updated"]);
  });

  test("a touch does not undo the deletion of its bucket", () => {
    const cluster = clusterWithSession(conflicts);
    const touch = touching(cluster);
    valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").deleteBucket("b", done)));
    cluster.put("n2", "k", "session", touch);
    expect(cluster.values("n3", "k", { r: "all" })).toEqual([]);
  });
});

test("a delete does not remove the touch of an update that it had not seen", () => {
  const cluster = clusterWithSession("siblings");
  const first = { ...ALL, context: cluster.contextOf("n1", "k") };
  cluster.put("n1", "k", "updated", first);
  cluster.put("n2", "k", "updated", touching(cluster));
  cluster.put("n3", "k", undefined, first);
  expect(cluster.values("n1", "k")).toEqual(["updated"]);
});

test("a read tells when the newest expired sibling was set, and a touch has not made it newer", () => {
  const cluster = clusterWithSession("siblings");
  const [first] = cluster.stateOf(cluster.get("n1", "k")).siblings;
  const touch = touching(cluster, 1);
  cluster.put("n2", "k", "newer", ALL);
  cluster.put("n1", "k", "session", touch);
  expect(valueOf(cluster.get("n3", "k")).expiredStamp).toBeUndefined();
  cluster.timeline.run(2_000);
  expect(valueOf(cluster.get("n3", "k")).expiredStamp).toBe(first?.stamp);
});

test("a touch that names no versions is refused", () => {
  const cluster = new TestCluster(1);
  for (const touch of [new Uint8Array(), Uint8Array.of(1, 2, 3), touchOf([])])
    expect(commandProblem(testPrimitives, cluster.putCommand("k", "v", { touch }))).toContain("touch");
});
