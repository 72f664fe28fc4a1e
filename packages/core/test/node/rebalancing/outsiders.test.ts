/** Partitions change owners without the members that play no part in them (I311). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { ChangeView } from "../../../src/node/api/api.js";
import type { AssignmentTable } from "../../../src/node/membership/placement/assignment-table.js";
import { TestCluster } from "../cluster.js";

const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
const strict = { sloppy: false } as const;

/** With one replica of each key, a member that has missed a change knows no owner at all. */
function clusterOf(count: number): TestCluster {
  const cluster = new TestCluster(1, { gossipIntervalMs: 300 }, { partitions: 64, replicas: 1 });
  for (let i = 1; i <= count; i++) cluster.start(`n${i}`);
  cluster.settle();
  for (const key of keys) expect(cluster.put("n1", key, "v").ok).toBe(true);
  return cluster;
}

describe("a member that has missed a change", () => {
  it("forwards a strict request to the new owner when the former one refuses it", () => {
    const cluster = clusterOf(2);
    const ownerAt = (name: string, key: string): string =>
      cluster.node(name).placement(cluster.place(key).partition).all.join();
    const ofN1 = keys.filter((key) => ownerAt("n1", key) === "n1");
    cluster.start("n3");
    cluster.timeline.until(() => cluster.node("n2").membership.seemsAlive("n3"), 5_000, "n2 knows n3");
    for (const other of ["n1", "n3"]) cluster.cut("n2", other);
    const isMissed = (key: string): boolean => ownerAt("n1", key) === "n3" && ownerAt("n2", key) === "n1";
    cluster.timeline.until(() => ofN1.some(isMissed), 5_000, "a partition has moved from n1 to n3");
    const key = ofN1.find(isMissed) ?? "";
    for (const other of ["n1", "n3"]) cluster.heal("n2", other);
    expect(cluster.values("n2", key, strict)).toEqual(["v"]);
  });
});

describe("an assignment that names an owner which never joined", () => {
  it("is replaced when all members agree that there is none", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    const { partition } = cluster.place("k");
    const { epoch } = cluster.node("n1").placement(partition);
    const assignment = { epoch: epoch + 1, from: [], to: ["stranger", "n1", "n2"], phase: 3 } as const;
    (cluster.node("n1").assignments as AssignmentTable).take([{ partition, assignment }], () => {});
    cluster.timeline.run(10);
    cluster.settle();
    expect(cluster.node("n3").placement(partition).epoch).toBe(epoch + 4);
    expect(cluster.values("n3", "k", { local: true })).toEqual(["v"]);
  });
});

describe("a member that leaves", () => {
  it("serves until its clients have gone, and calls them back if it stays", () => {
    const cluster = new TestCluster(1);
    const dismissals: { done: () => void; isTakenBack: boolean }[] = [];
    cluster.more = {
      dismissClients(done) {
        const dismissal = { done, isTakenBack: false };
        dismissals.push(dismissal);
        return () => void (dismissal.isTakenBack = true);
      },
    };
    for (const name of ["n1", "n2"]) cluster.start(name);
    cluster.settle();
    const leaveUntilEmpty = (count: number): void => {
      cluster.wait((done) => cluster.node("n1").leave("n2", done));
      cluster.timeline.until(() => dismissals.length === count, 60_000, "n2 dismisses its clients", 10);
    };
    const expectToServe = (): void => {
      cluster.timeline.run(2_000);
      expect(cluster.node("n1").membership.memberTable.isMember("n2")).toBe(true);
      expect(cluster.wait((done) => cluster.node("n2").listBuckets(1_000, done))).toMatchObject({ ok: true });
    };
    leaveUntilEmpty(1);
    expectToServe();
    cluster.wait((done) => cluster.node("n1").cancelLeave("n2", done));
    cluster.settle();
    leaveUntilEmpty(2);
    // The end of the first dismissal says nothing about the clients that have come back.
    dismissals[0]?.done();
    expectToServe();
    dismissals[1]?.done();
    cluster.timeline.until(() => cluster.member("n2").departed === true, 10_000, "n2 has left", 10);
    expect(dismissals.map(({ isTakenBack }) => isTakenBack)).toEqual([true, false]);
  });

  it("waits only for the members to which its partitions go", () => {
    const cluster = clusterOf(10);
    const change = { change: "leave", name: "n10" } as const;
    const plan = cluster.wait<Outcome<ChangeView>>((done) => cluster.node("n1").planChange(change, done));
    const needed = plan.ok ? plan.value.arrivals.map(({ to }) => to) : [];
    const down = [...cluster.members.keys()].slice(1, -1).find((name) => !needed.includes(name)) ?? "";
    const held = keys.filter((key) => cluster.owners(key).includes("n10"));
    expect(held).not.toEqual([]);
    cluster.kill(down);
    cluster.leave("n10");
    for (const key of held) expect(cluster.values("n1", key, strict)).toEqual(["v"]);
  });
});
