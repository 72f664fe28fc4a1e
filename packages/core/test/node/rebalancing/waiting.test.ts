/** A change that waits says for whom (I336), and a leave can be taken back (I337). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { Access } from "../../../src/node/access/access.js";
import type { ChangeView, StayView } from "../../../src/node/api/api.js";
import type { RiskView } from "../../../src/replication/risk.js";
import { tokenOf } from "../access/guarded.js";
import { TestCluster } from "../cluster.js";
import { ConsistentBucket } from "../consensus/consistent-bucket.js";

const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);

function filled(members: number): TestCluster {
  const cluster = TestCluster.of(members);
  for (const key of keys) expect(cluster.put("n1", key, "v", { w: "all" }).ok).toBe(true);
  return cluster;
}

function valueOf<T>(cluster: TestCluster, ask: (done: (outcome: Outcome<T>) => void) => void): T {
  const outcome = cluster.wait(ask);
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value;
}

const cancel = (cluster: TestCluster, name: string) =>
  cluster.wait<Outcome<StayView>>((done) => cluster.node("n2").cancelLeave(name, done));

function expectEverywhere(cluster: TestCluster): void {
  for (const key of keys)
    for (const name of cluster.owners(key)) expect(cluster.values(name, key, { local: true })).toEqual(["v"]);
}

describe("while a member is down", () => {
  function leaving() {
    const cluster = filled(6);
    const ring = cluster.node("n1").ring;
    cluster.kill("n3");
    cluster.timeline.run(20_000);
    expect(cluster.node("n1").cluster().waitingFor).toBeUndefined();
    const view = valueOf<ChangeView>(cluster, (done) => cluster.node("n1").leave("n6", done));
    cluster.timeline.run(10_000);
    return { cluster, ring, view };
  }

  it("the leave, the cluster's view and the risk report name it, until it is back", () => {
    const { cluster, view } = leaving();
    expect(view.waitingFor).toEqual(["n3"]);
    expect(view.warnings?.at(-1)).toMatch(/waits for n3 \(\d+ partitions\).*kvorum remove n3$/);
    for (const name of ["n1", "n4", "n6"]) {
      const { waitingFor, waiting, settled } = cluster.node(name).cluster();
      expect([waitingFor, settled]).toEqual([["n3"], false]);
      expect(waiting).toMatch(/kvorum remove n3.*kvorum leave --cancel n6$/);
      const risk = valueOf<RiskView>(cluster, (done) => cluster.node(name).risk(1_000, done));
      expect(risk.waitingFor).toEqual(["n3"]);
      expect(risk.lines).toContain(waiting);
    }
    cluster.restart("n3");
    const { memberTable } = cluster.node("n1").membership;
    cluster.timeline.until(() => !memberTable.isMember("n6"), 60_000, "n6 has left", 100);
    expect(cluster.node("n1").cluster().waitingFor).toBeUndefined();
  });

  it("a plan names it before it seems down", () => {
    const cluster = filled(4);
    cluster.kill("n3");
    const view = valueOf<ChangeView>(cluster, (done) =>
      cluster.node("n1").planChange({ change: "leave", name: "n4" }, done),
    );
    expect(cluster.node("n1").membership.seemsOf("n3")).not.toBe("down");
    expect(view.waitingFor).toEqual(["n3"]);
  });

  it("a cancelled leave brings back the owners from before it, and nothing waits any more", () => {
    const { cluster, ring } = leaving();
    expect(cancel(cluster, "n6")).toEqual({ ok: true, value: { name: "n6", wasLeaving: true } });
    const node = cluster.node("n1");
    cluster.timeline.until(() => node.cluster().settled, 60_000, "settled without n3", 100);
    expect(node.cluster().waitingFor).toBeUndefined();
    for (let partition = 0; partition < ring.partitions; partition++)
      expect(node.placement(partition).reads).toEqual(ring.owners(partition));
    cluster.restart("n3");
    cluster.settle();
    expectEverywhere(cluster);
  });
});

describe("cancelling a leave", () => {
  it("tells truly whether the member stays, at each moment of the leave, and loses nothing", () => {
    const outcomes = new Set<boolean>();
    const untilMoment: ((cluster: TestCluster) => boolean)[] = [
      () => true,
      (cluster) =>
        cluster
          .node("n4")
          .ringView()
          .partitions.some(({ partition }) => cluster.node("n4").placement(partition).phase === 2),
      (cluster) => !cluster.node("n4").membership.memberTable.isMember("n4"),
    ];
    for (const isMoment of untilMoment) {
      const cluster = filled(4);
      cluster.node("n1").leave("n4", () => {});
      const hasBegun = () => cluster.node("n2").membership.status("n4") === "leaving";
      cluster.timeline.until(hasBegun, 10_000, "n2 knows of the leave");
      cluster.timeline.until(() => isMoment(cluster), 60_000, "the moment");
      const { ok } = cancel(cluster, "n4");
      outcomes.add(ok);
      cluster.timeline.run(10_000);
      expect(cluster.node("n1").membership.memberTable.isMember("n4")).toBe(ok);
      expect(cluster.node("n1").cluster().settled).toBe(true);
      expectEverywhere(cluster);
    }
    expect(outcomes.size).toBe(2);
  });

  it("changes nothing for a member that is not leaving, and the member can leave later", () => {
    const cluster = filled(4);
    expect(cancel(cluster, "n4")).toEqual({ ok: true, value: { name: "n4", wasLeaving: false } });
    expect(cancel(cluster, "n9")).toMatchObject({ failure: { code: "not-found" } });
    cluster.kill("n3");
    valueOf<ChangeView>(cluster, (done) => cluster.node("n1").leave("n4", done));
    expect(cancel(cluster, "n4").ok).toBe(true);
    cluster.restart("n3");
    cluster.settle();
    cluster.leave("n4");
    expectEverywhere(cluster);
  });
});

it("a member that has recorded its removal sends requests for consistent keys and for lists to another one", () => {
  const cluster = TestCluster.of(5);
  const bucket = ConsistentBucket.in(cluster);
  valueOf<ChangeView>(cluster, (done) => cluster.node("n1").leave("n5", done));
  const { memberTable } = cluster.node("n5").membership;
  cluster.timeline.until(() => !memberTable.isMember("n5"), 60_000, "n5 has recorded its removal", 1);
  cluster.kill("n3");
  cluster.timeline.run(1_000);
  expect(cluster.member("n5").departed).toBeUndefined();
  const refused = { ok: false, failure: { code: "stopping", effect: "none" } };
  const beganMs = cluster.timeline.nowMs;
  expect(bucket.put("n5", "k0", "w")).toMatchObject(refused);
  expect(cluster.get("n5", "k0", { id: bucket.id("k0") })).toMatchObject(refused);
  const query = { bucket: "b", prefix: "", limit: 10 };
  expect(cluster.wait((done) => cluster.node("n5").listKeys(query, 5_000, done))).toMatchObject(refused);
  expect(cluster.timeline.nowMs - beganMs).toBeLessThan(1_000);
});

it("a member that has left refuses the operator at once, and says why", () => {
  const cluster = new TestCluster(1);
  cluster.access = () => ({ isWanted: false, joinToken: undefined });
  for (const name of ["n1", "n2", "n3", "n4"]) cluster.start(name);
  cluster.settle();
  valueOf<ChangeView>(cluster, (done) => cluster.node("n1").leave("n4", done));
  cluster.timeline.until(() => cluster.member("n4").departed === true, 60_000, "n4 has left", 10);
  const node = cluster.node("n4");
  const access = cluster.member("n4").access as Access;
  const requests: ((done: (outcome: Outcome<unknown>) => void) => void)[] = [
    (done) => node.setBucketConfig("b", { ttl: 60 }, done),
    (done) => node.deleteBucket("b", done),
    (done) => node.risk(1_000, done),
    (done) => node.repair(done),
    (done) => node.leave("n3", done),
    (done) => node.cancelLeave("n4", done),
    (done) => node.remove("n3", { force: true }, done),
    (done) => access.addToken(tokenOf("reader"), done),
    (done) => access.revokeTokens("any", done),
  ];
  for (const ask of requests)
    expect(cluster.wait(ask)).toMatchObject({
      failure: { code: "stopping", detail: expect.stringContaining("has left") },
    });
});
