// tier: more
/** A node that is stopped at any point leaves no timer, and sends nothing (I930). */
import { expect, test } from "vitest";
import { count } from "../counts.js";
import { TestCluster } from "./cluster.js";

/** n2 has hints, transfers, tombstones, repairs and changes of buckets to work on. */
function busyCluster(seed: number): TestCluster {
  const cluster = TestCluster.of(3, seed, { reapIntervalMs: 100 });
  for (let key = 0; key < 40; key++) cluster.put("n2", `k${key}`, "v");
  for (let key = 0; key < 10; key++) cluster.put("n2", `k${key}`, undefined);
  cluster.kill("n3");
  for (let key = 20; key < 30; key++) cluster.put("n2", `k${key}`, "w");
  cluster.restart("n3");
  cluster.start("n4");
  cluster.node("n2").repair(() => {});
  cluster.node("n2").setBucketConfig("c", { consistency: "consistent" }, () => {});
  cluster.node("n2").setBucketConfig("b", { ordered: true }, () => {});
  return cluster;
}

const points = Array.from({ length: count(12, 400) }, (_, at) => Math.round(2_000 ** (at / count(11, 399))) - 1);

test.each([...new Set(points)])("stopped after %i ms", (ms) => {
  const cluster = busyCluster(ms);
  cluster.timeline.run(ms);
  const member = cluster.member("n2");
  cluster.wait<true>((done) => cluster.node("n2").stop(() => done(true)));
  const { timers, sent } = member;
  expect(timers.size).toBe(0);
  // Its process lives on, as that of an embedded node does.
  cluster.timeline.run(15_000);
  expect([timers.size, member.sent - sent]).toEqual([0, 0]);
});
