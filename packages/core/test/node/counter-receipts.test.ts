/** An increment counts once, however often it is retried and applied (I292), and what that takes stays bounded (I293). */
import { expect, it } from "vitest";
import { limits } from "../../src/base/limits.js";
import { count } from "../counts.js";
import type { TestCluster } from "./cluster.js";
import { beginPatch, clusterWithRules, KEY, merged, ONE_MORE, patch, split } from "./patching.js";

let named = 0;

/** Sends so many increments at once, each under a new name. */
function burst(cluster: TestCluster, node: string, times: number): void {
  for (let left = times; left > 0; left -= 250) {
    let open = Math.min(left, 250);
    for (let at = open; at > 0; at--)
      beginPatch(cluster, node, ONE_MORE, ({ ok }) => (open -= Number(ok)), { name: `${named++}` });
    cluster.timeline.until(() => open === 0, 10_000, "the increments");
  }
}

const stateBytes = (cluster: TestCluster, node: string): number => {
  const got = cluster.get(node, KEY, { local: true });
  return got.ok ? got.value.body.length : Number.NaN;
};

it("an increment that both sides of a split have applied and built on counts once, also if two nodes merge them", () => {
  const cluster = clusterWithRules(3, { r: 1, w: 1 });
  split(cluster, ["n1"], "cut");
  for (const node of ["n1", "n2"]) {
    expect(patch(cluster, node, '{"increment":{"/n":1000}}', { name: "twice" })).toBe('{"n":1000}');
    burst(cluster, node, 40);
    cluster.kill(node);
    cluster.restart(node);
    cluster.timeline.run(1_000);
  }
  split(cluster, ["n1"], "heal");
  cluster.settle();
  expect(merged(cluster)).toEqual({ n: 1080 });
  cluster.timeline.run(1_000);
  split(cluster, ["n1"], "cut");
  for (const node of ["n1", "n2"]) expect(patch(cluster, node, ONE_MORE)).toBe('{"n":1081}');
  split(cluster, ["n1"], "heal");
  cluster.settle();
  expect(merged(cluster)).toEqual({ n: 1082 });
});

it("a first attempt on a node that stays away counts once after any number of increments, and the receipts stay bounded", () => {
  const cluster = clusterWithRules(3);
  burst(cluster, "n2", 1_000);
  expect(stateBytes(cluster, "n2")).toBeLessThan(3 * limits.receiptsBytesUsual);
  split(cluster, ["n1"], "cut");
  expect(patch(cluster, "n1", ONE_MORE, { name: "twice", patch: { r: 1 } })).toBe("quorum-not-met");
  expect(patch(cluster, "n2", ONE_MORE, { name: "twice" })).toBe('{"n":1001}');
  const away = count(250, 30_000);
  burst(cluster, "n2", away);
  expect(stateBytes(cluster, "n2")).toBeLessThan(limits.receiptsBytesMax + 2 * limits.receiptsBytesUsual);
  split(cluster, ["n1"], "heal");
  cluster.settle();
  cluster.timeline.run(limits.receiptsPauseMs);
  for (let times = 0; times < 8; times++) patch(cluster, "n3", ONE_MORE);
  expect(merged(cluster)).toEqual({ n: 1_009 + away });
  expect(stateBytes(cluster, "n3")).toBeLessThan(2 * limits.receiptsBytesUsual);
});

it("an owner that has missed an increment finds its receipt in another owner's journal, after the counter has dropped it", () => {
  const cluster = clusterWithRules(3);
  split(cluster, ["n3"], "cut");
  patch(cluster, "n1", ONE_MORE, { name: "late" });
  burst(cluster, "n1", 700);
  split(cluster, ["n3"], "heal");
  expect(merged(cluster)).toEqual({ n: 701 });
  cluster.timeline.run(limits.receiptsPauseMs);
  patch(cluster, "n1", ONE_MORE, { w: "all" });
  expect(stateBytes(cluster, "n3")).toBeLessThan(limits.receiptsBytesUsual);
  split(cluster, ["n1"], "cut");
  expect(patch(cluster, "n3", ONE_MORE, { name: "late", patch: { r: 1 }, w: 1 })).toBe('{"n":702}');
});
