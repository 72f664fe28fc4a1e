// tier: more
/** An edit that had expired under release 0.3.0 stays expired, unless 0.4.0 has shown it again (I1168). */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { Cluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { upgradeAllAtOnce, useRelease } from "./releases.js";

const release03 = useRelease("e7eaa80e");
const release04 = useRelease("4c1a4222");

interface Article {
  readonly price: number;
  readonly name?: string;
}

async function withClient<T>(
  library: typeof today,
  node: KvorumNode,
  use: (client: today.Kvorum) => Promise<T>,
): Promise<T> {
  const client = await library.connect([node.peer], { timeout: 60_000 });
  try {
    return await use(client);
  } finally {
    await client.close();
  }
}

/** Two saves from one read. The one with the lower price has a TTL. */
async function saveTwice(library: typeof today, node: KvorumNode, key: string, ttl: number): Promise<void> {
  await withClient(library, node, async (client) => {
    const articles = client.documents<Article>("shop");
    await articles.put(key, { price: 10 });
    const { context } = (await articles.get(key))!;
    await articles.put(key, { price: 10, name: "pen" }, { context, w: "all" });
    await articles.put(key, { price: 5 }, { context, ttl, w: "all" });
  });
}

const overHttp = async ({ http }: KvorumNode, key = "pen"): Promise<number> =>
  JSON.parse((await http.get(`${kv("shop", key)}?siblings=document`)).body.toString()).price;

async function started03(count: number, beforeTheEnd?: (cluster: Cluster) => Promise<void>): Promise<Cluster> {
  const cluster = await Cluster.start({ count, program: release03.program });
  onTestFinished(() => cluster.destroy());
  const library = (await import(/* @vite-ignore */ pathToFileURL(release03.client).href)) as typeof today;
  await saveTwice(library, cluster.node(0), "pen", beforeTheEnd ? 8 : 1);
  await beforeTheEnd?.(cluster);
  await until("the lower price has expired", async () => (await overHttp(cluster.node(0))) === 10);
  return cluster;
}

async function expectPrice(node: KvorumNode, price: number): Promise<void> {
  expect(await overHttp(node)).toBe(price);
  expect((await node.http.get(kv("shop", "pen"))).status).toBe(price === 10 ? 200 : 300);
  await withClient(today, node, async (client) => {
    const articles = client.documents<Article>("shop");
    expect((await articles.get("pen"))?.value).toEqual({ price, name: "pen" });
    const listed = [];
    for await (const { value } of articles.entries({ prefix: "pen" })) listed.push(value.price);
    expect(listed).toEqual([price]);
  });
}

it("after a rolling upgrade, it stays out of reads, lists, indexes and edits, and later edits expire together", async () => {
  const cluster = await started03(2);
  for (const node of cluster.nodes) {
    await node.stop();
    await node.start({ program: undefined });
    await cluster.settled();
    await expectPrice(node, 10);
  }
  const node = cluster.node(0);
  await saveTwice(today, node, "ink", 1);
  const endedAt = Date.now() + 1_000;
  await withClient(today, node, async (client) => {
    await client.configure("shop", { indexes: { price: { paths: ["/price"] } } });
    const articles = client.documents<Article>("shop");
    await until("the edit of the ink has passed its own expiry", () => Date.now() > endedAt);
    const keysAt = async (price: number): Promise<string[]> => {
      const keys = [];
      for await (const { key } of articles.find("price", { equal: [price] })) keys.push(key);
      return keys;
    };
    expect([await keysAt(10), await keysAt(5)]).toEqual([["pen"], ["ink"]]);
    expect(await articles.update("pen", (article) => ({ price: article!.price + 1 }))).toMatchObject({
      value: { price: 11 },
    });
  });
}, 180_000);

it("a single node and its backup read as 0.3.0 does, also if the edit has ended since the backup", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-ended-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const run = async (args: readonly string[], options = {}): Promise<void> => {
    const { code, stderr } = await kvorum(args, options);
    expect(code, stderr).toBe(0);
  };
  const place = join(folder, "backups");
  const cluster = await started03(1, (old) =>
    run(["backup", "--to", place, "--url", old.node(0).http.url], { program: release03.program }),
  );
  const node = cluster.node(0);
  await upgradeAllAtOnce(cluster);
  await expectPrice(node, 10);

  await node.http.delete(kv("shop", "pen"));
  await run(["restore", "--from", place, "--bucket", "shop", "--replace", "--yes", "--url", node.http.url]);
  await expectPrice(node, 10);

  await node.stop();
  rmSync(node.options.data, { recursive: true });
  await run(["restore", "--from", place, "--member", node.name, "--data", node.options.data, "--new-cluster", "again"]);
  await node.start();
  await expectPrice(node, 10);
}, 180_000);

it("a cluster that has run 0.4.0 goes on reading what that release showed", async () => {
  const cluster = await started03(1);
  const node = cluster.node(0);
  await node.stop();
  await node.start({ program: release04.program });
  expect(await overHttp(node)).toBe(5);
  await upgradeAllAtOnce(cluster);
  await expectPrice(node, 5);
}, 180_000);
