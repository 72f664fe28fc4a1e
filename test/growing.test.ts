// tier: more
/**
 * A cluster of real processes grows from 3 to 5 nodes and shrinks to 4 under load: no request fails, strict quorum reads return the latest writes,
 * the keys end up evenly spread, and the transfers carry few keys more than necessary.
 */
import { describe, expect, it, onTestFinished } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useCluster, type Cluster, type ClusterView } from "./support/cluster.js";
import type { KvorumNode } from "./support/node.js";
import { History } from "./support/operations.js";
import { hintsDrained, judgeOwners } from "./support/owners.js";
import { kvorum } from "./support/program.js";
import { Traffic } from "./support/traffic.js";
import { until } from "./support/until.js";

const KEYS = count(1_500, 50_000);
const LANES = count(2, 24);
const THINK_MS = count(15, 0);
const ACKNOWLEDGED_MIN = 100;
const MOVED_FACTOR = 1.1;
const LOAD_FACTOR = 1.05;

const cluster = useCluster();

async function metric(node: KvorumNode, name: string): Promise<number> {
  const { body } = await node.http.get("/metrics");
  return Number(new RegExp(`^${name} (\\S+)$`, "m").exec(body.toString())?.[1]);
}

/** The number of keys that these nodes received by transfers. */
async function moved(nodes: readonly KvorumNode[]): Promise<number> {
  const counts = await Promise.all(nodes.map((node) => metric(node, "kvorum_transfer_keys_total")));
  return counts.reduce((sum, each) => sum + each, 0);
}

async function load(url: string): Promise<void> {
  const lines = Array.from({ length: KEYS }, (_, i) => JSON.stringify({ key: `k${i}`, value: `v${i}` }));
  const args = ["import", "grown", "-", "--url", url];
  const { code, stderr } = await kvorum(args, { stdin: `${lines.join("\n")}\n`, deadlineMs: 240_000 });
  expect([code, stderr.includes("failed 0")]).toEqual([0, true]);
}

function expectEvenLoad({ members }: ClusterView): void {
  const shares = members.map(({ ownership }) => ownership);
  const mean = shares.reduce((sum, share) => sum + share, 0) / shares.length;
  expect(Math.max(...shares) / mean).toBeLessThanOrEqual(LOAD_FACTOR);
}

/** Runs `change` while `traffic` goes on, and prints the requests per second meanwhile. */
async function under(traffic: Traffic, change: () => Promise<void>): Promise<void> {
  const before = { acknowledged: traffic.acknowledged, reads: traffic.readsThrough(() => true), ms: performance.now() };
  await change();
  const acknowledged = traffic.acknowledged - before.acknowledged;
  const requests = acknowledged + traffic.readsThrough(() => true) - before.reads;
  const rate = (requests * 1_000) / (performance.now() - before.ms);
  expect(acknowledged).toBeGreaterThanOrEqual(ACKNOWLEDGED_MIN);
  // It depends on the machine, so it is reported and not judged.
  console.info(`${Math.round(rate)} requests a second while the members changed`);
}

async function join(all: Cluster, name: string): Promise<void> {
  const node = await all.plan(name);
  await node.start();
  await until(
    `${name} has joined and all is settled`,
    async () => {
      const views = await Promise.all(all.running.map((each) => each.http.json<ClusterView>("/v1/cluster")));
      return views.every(({ settled, members }) => settled && members.length === all.running.length);
    },
    240_000,
  );
  // Each key of a new owner must arrive once; arrivals beyond that are wasted transfers.
  expect(await moved([node])).toBeLessThanOrEqual(MOVED_FACTOR * (await metric(node, "kvorum_keys")));
}

/** Removes `leaver` by a request to `by`; the leaver's process must then end by itself with exit code 0. */
async function leave(all: Cluster, leaver: KvorumNode, by: KvorumNode): Promise<void> {
  const stay = all.running.filter((node) => node !== leaver);
  const movedBefore = await moved(stay);
  const held = await metric(leaver, "kvorum_keys");
  const url = `http://${by.http.host}:${by.options.httpPort}`;
  const { code } = await kvorum(["leave", leaver.name, "--url", url]);
  expect(code).toBe(0);
  await until(`${leaver.name} has ended`, () => !leaver.isRunning, 240_000);
  expect(leaver.log.join("\n")).toContain("has left the cluster");
  await until("all is settled", async () => {
    const views = await Promise.all(stay.map((each) => each.http.json<ClusterView>("/v1/cluster")));
    return views.every(({ settled, members }) => settled && members.length === stay.length);
  });
  expect((await moved(stay)) - movedBefore).toBeLessThanOrEqual(MOVED_FACTOR * held + LANES);
}

describe("a cluster that grows and shrinks under load", () => {
  it(
    "grows from 3 to 5 nodes and shrinks to 4 without a failed request; clients only send requests to other nodes",
    { timeout: 900_000 },
    async () => {
      const all = cluster();
      const [first, leaver, third] = all.nodes as [KvorumNode, KvorumNode, KvorumNode];
      await load(`http://${first.http.host}:${first.options.httpPort}`);
      const history = new History();
      const traffic = new Traffic(history, {
        name: "grow",
        query: "?sloppy=false",
        lanesPerNode: LANES,
        thinkMs: THINK_MS,
      });
      onTestFinished(() => traffic.halt());
      traffic.start([first, third]);

      await under(traffic, () => join(all, "n4"));
      await under(traffic, () => join(all, "n5"));
      expectEvenLoad(await first.http.json<ClusterView>("/v1/cluster"));
      await under(traffic, () => leave(all, leaver, first));
      expectEvenLoad(await first.http.json<ClusterView>("/v1/cluster"));

      await traffic.stop();
      expect(traffic.failures).toEqual([]);
      expect(history.stale(), "at strict quorum").toEqual([]);
      // An owner that refused a write while the ring changed gets it by a hint, up to ten seconds later.
      await hintsDrained(all.running);
      expect(await judgeOwners(all.running, "traffic", history)).toEqual([]);
      const counted = await Promise.all(all.running.map((node) => metric(node, "kvorum_keys")));
      const places = (KEYS + new Set(history.keys).size) * 3;
      // `places` counts the deleted keys of the traffic too; `total` does not contain them.
      const total = counted.reduce((sum, each) => sum + each, 0);
      expect(total).toBeGreaterThanOrEqual(KEYS * 3);
      expect(total).toBeLessThanOrEqual(places);
    },
  );
});
