/**
 * Joining: a member admits a new node exactly once, even if messages are lost or members fail in between (Dynamo
 * §4.8.1).
 */
import { describe, expect, it } from "vitest";
import { TestCluster } from "../cluster.js";

describe("a joining node", () => {
  it("becomes a member once, even if the seed's slow disk makes it send its request several times", () => {
    const cluster = TestCluster.of(1);
    cluster.member("n1").storage.flushMs = 1_000;
    cluster.start("n2");
    cluster.settle();
    expect(
      cluster
        .node("n1")
        .membership.memberTable.members()
        .map(({ name }) => name),
    ).toEqual(["n1", "n2"]);
  });

  it("replaces a member, even if the seed has restarted with a clock that is behind that member's join", () => {
    const cluster = TestCluster.of(1);
    cluster.start("n2");
    cluster.settle();
    for (const name of ["n1", "n2"]) cluster.kill(name);
    cluster.member("n1").skewMs = -3_600_000;
    cluster.restart("n1");
    const joiner = cluster.start("n2", cluster.emptyStorage());
    cluster.settle();
    expect([joiner.fatal, joiner.node?.ready()]).toEqual([undefined, true]);
  });

  it("keeps its instance if it loses power before it has stored the seed's answer, and joins after a restart", () => {
    const cluster = TestCluster.of(2);
    const joiner = cluster.start("n3");
    // n1 has admitted n3, whose power is cut before it can store the answer.
    cluster.timeline.until(() => cluster.node("n1").membership.memberTable.isMember("n3"), 1_000, "n3 is known");
    expect(joiner.node).toBe(undefined);
    cluster.cutPower("n3");
    cluster.timeline.run(50);
    const again = cluster.restart("n3");
    cluster.settle();
    expect(again.fatal).toBe(undefined);
  });

  it("tries again while the seed's disk is full, but stops if its name belongs to a member that is up", () => {
    const cluster = TestCluster.of(1);
    cluster.member("n1").storage.full = true;
    const second = cluster.start("n2");
    cluster.timeline.run(2_000);
    expect([second.fatal, second.node]).toEqual([undefined, undefined]);
    cluster.member("n1").storage.full = false;
    cluster.settle();
    const rival = cluster.launchAs("n2", "n2b:7401", cluster.emptyStorage());
    cluster.timeline.run(2_000);
    expect(rival.fatal).toMatch(/^config: joining was refused: a member named n2 is up/);
  });

  it("waits with an empty folder until the member that was just killed is seen down, and says so once", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v");
    cluster.kill("n3");
    const again = cluster.start("n3", cluster.emptyStorage());
    cluster.timeline.until(() => again.node !== undefined || again.fatal !== undefined, 60_000, "n3 has started");
    expect(again.fatal).toBe(undefined);
    cluster.settle();
    expect(cluster.values("n3", "k")).toEqual(["v"]);
    expect(cluster.log.filter((line) => line.includes("the earlier n3 is not responding"))).toHaveLength(1);
  });

  it("is refused under the name of the seed itself", () => {
    const cluster = TestCluster.of(1);
    const rival = cluster.launchAs("n1", "n1b:7401", cluster.emptyStorage());
    cluster.timeline.run(2_000);
    expect(rival.fatal).toMatch(/a member named n1 is up/);
  });

  it("is refused if another node with the same name joins through another member at the same moment", () => {
    const cluster = TestCluster.of(2);
    const first = cluster.launchAs("n3", "a:7401", cluster.emptyStorage(), ["n1:7401"]);
    const second = cluster.launchAs("n3", "b:7401", cluster.emptyStorage(), ["n2:7401"]);
    cluster.timeline.run(5_000);
    const members = cluster.node("n1").membership.memberTable.members();
    expect(members.map(({ name }) => name)).toEqual(["n1", "n2", "n3"]);
    expect([first.fatal, second.fatal].filter((fatal) => fatal === undefined)).toHaveLength(1);
    expect(first.fatal ?? second.fatal).toMatch(/another node has joined first as n3.* with an empty data directory/);
  });
});
