// tier: more
/** An edit that had expired under release 0.3.0 stays expired, unless 0.4.0 has shown it again (I1168). */
import { join } from "node:path";
import { connect, type Kvorum } from "@kvorum/client";
import { expect, it } from "vitest";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { clockAt, membersIn, started, succeeds, unpackCase } from "./stored.js";

interface Article {
  readonly price: number;
  readonly name?: string;
}

async function withClient(node: KvorumNode, use: (client: Kvorum) => Promise<void>): Promise<void> {
  await using client = await connect([node.peer], { timeout: 60_000 });
  await use(client);
}

/** Two saves from one version. The one with the lower price has a TTL. Release 0.3 has stored the key `pen` in this way. */
async function saveTwice(node: KvorumNode, key: string, ttl: number): Promise<void> {
  await withClient(node, async (client) => {
    const articles = client.documents<Article>("shop");
    await articles.put(key, { price: 10 });
    const ada = await articles.get(key);
    const bob = await articles.get(key);
    await articles.put(key, { price: 10, name: "pen" }, { base: ada, w: "all" });
    await articles.put(key, { price: 5 }, { base: bob, ttl, w: "all" });
  });
}

async function expectPrice(node: KvorumNode, price: number): Promise<void> {
  // The plain read comes first, because that of a document writes the merge back.
  expect((await node.http.get(kv("shop", "pen"))).status).toBe(price === 10 ? 200 : 300);
  expect(await node.http.json(`${kv("shop", "pen")}?siblings=document`)).toMatchObject({ price });
  await withClient(node, async (client) => {
    const articles = client.documents<Article>("shop");
    expect((await articles.get("pen"))?.value).toEqual({ price, name: "pen" });
    const listed = [];
    for await (const { value } of articles.entries({ prefix: "pen" })) listed.push(value.price);
    expect(listed).toEqual([price]);
  });
}

it("in a cluster, it stays out of reads, lists, indexes and edits, and later edits expire together", async () => {
  const { root, endedAt: storedAt } = unpackCase("ended-edits");
  const nodes = await started(membersIn(join(root, "cluster")), clockAt(storedAt + 60_000));
  for (const each of nodes) await expectPrice(each, 10);
  const [node] = nodes;
  await saveTwice(node, "ink", 1);
  const endedAt = Date.now() + 1_000;
  await withClient(node, async (client) => {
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
  const { root } = unpackCase("ended-edits");
  const [node] = await started(membersIn(join(root, "single")));
  await expectPrice(node, 10);

  await node.http.delete(kv("shop", "pen"));
  await succeeds(root, "restore", "--from", "place", "--bucket", "shop", "--replace", "--yes", "--url", node.http.url);
  await expectPrice(node, 10);

  await succeeds(root, "restore", "--from", "place", "--member", "n1", "--data", "again", "--new-cluster", "again");
  const [restored] = await started([join(root, "again")]);
  await expectPrice(restored, 10);
}, 180_000);

it("a cluster that has run 0.4.0 goes on reading what that release showed", async () => {
  const { root } = unpackCase("ended-edits");
  const [node] = await started(membersIn(join(root, "single-through-0.4")));
  await expectPrice(node, 5);
}, 180_000);
