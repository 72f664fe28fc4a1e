/** All members were restarted at new addresses, so that none can reach another. */
import { expect, it } from "vitest";
import { TestCluster, type Member } from "../cluster.js";

/** Stops both members and restarts them at new addresses. Only the second gets the given seeds. */
function moved(seeds: readonly string[]): { readonly cluster: TestCluster; readonly members: readonly Member[] } {
  const cluster = TestCluster.of(2);
  const disks = ["n1", "n2"].map((name) => {
    cluster.stop(name);
    return cluster.member(name).storage;
  });
  const members = disks.map((disk, i) => cluster.launchAs(`n${i + 1}`, `new${i + 1}:7401`, disk, i === 1 ? seeds : []));
  cluster.timeline.run(15_000);
  return { cluster, members };
}

it("members that reach no other report this in the log and the cluster status, and are not settled", () => {
  const { cluster, members } = moved([]);
  for (const { node } of members) expect(node?.cluster()).toMatchObject({ isolated: true, settled: false });
  expect(cluster.log.filter((line) => line.includes("this node reaches no member"))).toHaveLength(2);
});

it("members at new addresses find each other if one of them is started with the address of the other as seed", () => {
  const { cluster, members } = moved(["new1:7401"]);
  for (const { node } of members) expect(node?.cluster()).toMatchObject({ isolated: false, settled: true });
  expect(cluster.log.join("\n")).not.toContain("this node reaches no member");
});

it("a cluster's only member is settled at once, and not reported as isolated", () => {
  const cluster = TestCluster.of(1);
  expect(cluster.node("n1").cluster()).toMatchObject({ isolated: false, settled: true });
});

it("a founder that was alone for long gives its first joiner time to be heard", () => {
  const cluster = TestCluster.of(1);
  const isWarned = (): boolean => cluster.log.some((line) => line.includes("n1 warn this node reaches no member"));
  cluster.timeline.run(15_000);
  cluster.start("n2");
  cluster.timeline.until(() => cluster.node("n1").cluster().isolated, 5_000, "n1 has admitted n2", 1);
  cluster.kill("n2");
  cluster.timeline.run(5_000);
  expect(isWarned()).toBe(false);
  cluster.timeline.run(6_000);
  expect(isWarned()).toBe(true);
});
