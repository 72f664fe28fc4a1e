/** A member loses its disk, is started without seeds, and bootstraps a cluster at the address that the others dial (I1160). */
import { expect, it } from "vitest";
import { guarded } from "../access/guarded.js";
import { TestCluster } from "../cluster.js";

const warnings = (cluster: TestCluster): string[] =>
  cluster.log.filter((line) => line.includes(" warn another cluster has a member"));

/** Starts n1 without seeds on an empty disk, while the others cannot reach it. Returns how to end that. */
function loseDisk(cluster: TestCluster): () => void {
  cluster.kill("n1");
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  cluster.start("n1", cluster.emptyStorage());
  cluster.timeline.run(500);
  expect(cluster.node("n1").ready()).toBe(true);
  return () => {
    for (const other of ["n2", "n3"]) cluster.heal("n1", other);
    // Connections that were opened during the partition never complete.
    for (const other of ["n2", "n3"]) {
      cluster.stop(other);
      cluster.restart(other);
    }
    cluster.timeline.run(5_000);
  };
}

it.each([false, true])("it serves nothing and says why, also after a restart (tokens: %s)", (hasTokens) => {
  const cluster = hasTokens ? guarded(3) : TestCluster.of(3);
  cluster.put("n1", "k", "v", { w: "all" });
  cluster.timeline.run(1_000);
  cluster.kill("n1");
  cluster.start("n1", cluster.emptyStorage());
  for (const _ of ["first start", "restart"]) {
    cluster.timeline.run(30_000);
    expect(cluster.node("n1").ready()).toBe(false);
    const failure = { code: "stopping", effect: "none", detail: expect.stringContaining("--seeds") };
    expect(cluster.get("n1", "k")).toMatchObject({ failure });
    expect(cluster.put("n1", "new", "v")).toMatchObject({ failure });
    cluster.stop("n1");
    cluster.restart("n1");
  }
  expect(warnings(cluster)[0]).toContain("it serves no requests");
});

it("members that have it as their seed can restart, and a node that joins does not join it", () => {
  const cluster = TestCluster.of(3);
  cluster.put("n1", "k", "v", { w: "all" });
  loseDisk(cluster)();
  expect(["n2", "n3"].map((name) => cluster.member(name).fatal)).toEqual([undefined, undefined]);
  const n4 = cluster.launchAs("n4", "n4:7401", cluster.emptyStorage(), ["n1:7401", "n2:7401"]);
  cluster.timeline.run(3_000);
  expect(n4.node?.membership.memberTable.members()).toHaveLength(4);
});

it("it keeps serving keys that it has taken before, and warns that the others lack them", () => {
  const cluster = TestCluster.of(3);
  const meet = loseDisk(cluster);
  expect(cluster.put("n1", "own", "v").ok).toBe(true);
  meet();
  expect(cluster.node("n1").ready()).toBe(true);
  expect(cluster.values("n1", "own")).toEqual(["v"]);
  expect(warnings(cluster)).toEqual([expect.stringContaining("kvorum export")]);
});

it("it serves again when the other cluster has removed that member, although its address is still a seed", () => {
  const cluster = TestCluster.of(4);
  cluster.kill("n1");
  const reused = cluster.launchAs("n1", "n1:7401", cluster.emptyStorage(), []);
  cluster.timeline.run(20_000);
  expect(reused.node?.ready()).toBe(false);
  expect(cluster.remove("n1", "n2").ok).toBe(true);
  cluster.timeline.run(25_000);
  expect(reused.node?.ready()).toBe(true);
});

it("a new cluster under another name is not disturbed at that address", () => {
  const cluster = TestCluster.of(3);
  cluster.kill("n1");
  const other = cluster.launchAs("x1", "n1:7401", cluster.emptyStorage(), []);
  cluster.timeline.run(5_000);
  expect(other.node?.ready()).toBe(true);
  expect(warnings(cluster)).toEqual([]);
});
