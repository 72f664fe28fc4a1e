/** Settings of buckets and other administrative changes: what was acknowledged is in force (I230, I231, I232). */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { BucketChange, BucketConfig } from "../../../src/node/api/api.js";
import { FactStore } from "../../../src/node/membership/facts/fact-store.js";
import { bucketPrefix, encodeBucketFact } from "../../../src/node/membership/facts/facts.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const DEFAULTS = { n: 3, r: "quorum", w: "quorum", conflicts: "siblings" };

function configure(cluster: TestCluster, name: string, change: BucketChange): Outcome<BucketConfig> {
  return cluster.wait((done) => cluster.node(name).setBucketConfig("b", change, done));
}

function expectOn(cluster: TestCluster, names: readonly string[], settings: object): void {
  for (const name of names) expect(cluster.node(name).bucketConfig("b"), name).toEqual({ ...DEFAULTS, ...settings });
}

function timed(cluster: TestCluster, run: () => void): number {
  const before = cluster.timeline.nowMs;
  run();
  return cluster.timeline.nowMs - before;
}

describe("a change of settings", () => {
  const all = ["n1", "n2", "n3", "n4"];

  test("applies on all members when it is acknowledged, and a removed TTL stays removed", () => {
    const cluster = TestCluster.of(4);
    configure(cluster, "n1", { ttl: 60 });
    expectOn(cluster, all, { ttl: 60 });
    configure(cluster, "n2", { ttl: null });
    expect(configure(cluster, "n3", { w: "all" })).toEqual({ ok: true, value: { ...DEFAULTS, w: "all" } });
    expectOn(cluster, all, { w: "all" });
  });

  test("leaves alone what others change at the same moment, through the same member or another", () => {
    const cluster = TestCluster.of(4);
    const outcomes: boolean[] = [];
    const changes = { n1: [{ ttl: 5 }, { r: "one" }], n2: [{ w: "all" }], n3: [{ conflicts: "lww" }] } as const;
    for (const [name, some] of Object.entries(changes))
      for (const change of some) cluster.node(name).setBucketConfig("b", change, ({ ok }) => outcomes.push(ok));
    cluster.timeline.until(() => outcomes.length === 4, 5_000, "all answers");
    expect(outcomes).not.toContain(false);
    expectOn(cluster, all, { ttl: 5, r: "one", w: "all", conflicts: "lww" });
  });

  test("that a paused member has missed applies to the first request after its pause", () => {
    const cluster = TestCluster.of(3);
    for (const other of ["n1", "n2"]) cluster.cut("n3", other);
    configure(cluster, "n1", { ttl: 60 });
    for (const other of ["n1", "n2"]) cluster.heal("n3", other);
    // No timer runs, so the request comes before the round of gossip that is due.
    cluster.timeline.nowMs += 2 * limits.clockWaitMs;
    expect(cluster.put("n3", "k", "v").ok).toBe(true);
    expect(cluster.values("n1", "k")).toEqual(["v"]);
    cluster.timeline.run(61_000);
    expect(cluster.values("n1", "k")).toEqual([]);
  });

  test.each([
    ["once it hears the others", true, 60],
    ["but not after half of the request's time", false, undefined],
  ])("I445: that a paused member has missed is in the settings that it gives, %s", (_, isHealed, ttl) => {
    const cluster = TestCluster.of(3);
    for (const other of ["n1", "n2"]) cluster.cut("n3", other);
    configure(cluster, "n1", { ttl: 60 });
    if (isHealed) for (const other of ["n1", "n2"]) cluster.heal("n3", other);
    const startMs = (cluster.timeline.nowMs += 2 * limits.clockWaitMs);
    const read = cluster.wait((done) => cluster.node("n3").readBucketConfig("b", 700, done));
    expect(read.value.ttl).toBe(ttl);
    expect(cluster.timeline.nowMs - startMs).toBeLessThanOrEqual(350);
  });

  test.each(["client", "embedded"] as const)("I445: to ordered, missed in a pause, has the %s API repeat", (via) => {
    const cluster = TestCluster.of(3);
    const command = cluster.putCommand("k", "v");
    for (const other of ["n1", "n2"]) cluster.cut("n3", other);
    configure(cluster, "n1", { ordered: true });
    for (const other of ["n1", "n2"]) cluster.heal("n3", other);
    cluster.timeline.nowMs += 2 * limits.clockWaitMs;
    const node = cluster.node("n3");
    const put = cluster.wait((done) => node.put(node.request(command.id, { via, timeoutMs: 2_000 }), command, done));
    expect(put).toMatchObject({ failure: { code: "overloaded", effect: "none" } });
  });

  test("through a member that has missed an earlier one wins, though its clock is behind", () => {
    const cluster = TestCluster.of(3);
    cluster.member("n3").skewMs = -1_500;
    cluster.kill("n3");
    configure(cluster, "n1", { r: "one", ttl: 9 });
    cluster.kill("n1");
    cluster.restart("n3");
    cluster.timeline.until(() => cluster.member("n3").node !== undefined, 1_000, "a node");
    expect(configure(cluster, "n3", { r: "all" }).ok).toBe(true);
    expectOn(cluster, ["n2", "n3"], { r: "all", ttl: 9 });
  });

  test("survives a power cut of all members and the loss of the one that answered", () => {
    const cluster = TestCluster.of(3);
    configure(cluster, "n1", { ttl: 7 });
    for (const name of ["n1", "n2", "n3"]) cluster.cutPower(name);
    for (const name of ["n2", "n3"]) cluster.restart(name);
    cluster.timeline.run(2_000);
    expectOn(cluster, ["n2", "n3"], { ttl: 7 });
  });

  test("does not wait for a member that is down", () => {
    const cluster = TestCluster.of(3);
    cluster.kill("n3");
    expect(timed(cluster, () => expect(configure(cluster, "n1", { ttl: 7 }).ok).toBe(true))).toBeLessThan(200);
  });

  test("is refused without a majority, and has no effect", () => {
    const cluster = TestCluster.of(3);
    for (const name of ["n2", "n3"]) cluster.kill(name);
    expect(configure(cluster, "n1", { ttl: 7 })).toMatchObject({
      failure: { code: "quorum-not-met", effect: "none", needed: 2, received: 1, detail: /not n2, n3/ },
    });
    expectOn(cluster, ["n1"], {});
  });

  test("keeps the other settings that an earlier release has stored", () => {
    const cluster = TestCluster.of(3);
    cluster.stop("n2");
    const stored = { stamp: cluster.stampNow(), conflicts: "lww", r: "one", w: 2, ttlSeconds: 30 } as const;
    const fact = FactStore.ownMeta(testPrimitives, `${bucketPrefix}b`, encodeBucketFact(testPrimitives, stored));
    cluster.wait((done) => cluster.member("n2").storage.apply({ meta: [fact] }, done));
    cluster.restart("n2");
    cluster.timeline.run(2_000);
    configure(cluster, "n1", { ttl: null });
    expectOn(cluster, ["n1", "n2", "n3"], { conflicts: "lww", r: "one", w: 2 });
  });
});

describe("a change of members", () => {
  test("to leave needs a majority", () => {
    const cluster = TestCluster.of(4);
    for (const name of ["n3", "n4"]) cluster.kill(name);
    const asked = cluster.wait((done) => cluster.node("n1").leave("n2", done));
    expect(asked).toMatchObject({ failure: { code: "quorum-not-met", effect: "none" } });
  });

  test("is known to the others when it is acknowledged", () => {
    const cluster = TestCluster.of(4);
    cluster.kill("n4");
    cluster.timeline.run(10_000);
    expect(cluster.remove("n4").ok).toBe(true);
    cluster.cutPower("n1");
    for (const name of ["n2", "n3"]) expect(cluster.node(name).membership.memberTable.isMember("n4")).toBe(false);
  });

  test.each([2, 3, 5])("can remove the dead of %i members down to one, which then changes settings alone", (size) => {
    const cluster = TestCluster.of(size);
    const dead = [...cluster.members.keys()].slice(1);
    for (const name of dead) cluster.kill(name);
    expect(cluster.remove(dead[0] as string, "n1", true).ok).toBe(true);
    cluster.timeline.run(10_000);
    for (const name of dead.slice(1)) expect(cluster.remove(name).ok).toBe(true);
    expect(configure(cluster, "n1", { ttl: 7 }).ok).toBe(true);
  });
});
