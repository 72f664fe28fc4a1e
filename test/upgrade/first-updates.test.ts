// tier: more
/** Under `sum`, the concurrent first updates of release 0.2 still add up, and the puts of later releases still set the number (I902). */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { describe, expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";
import { runsAll, upgradeAllAtOnce, useRelease } from "./releases.js";
import { add, documentAt, send } from "./sites.mjs";
import { nodeOn, succeeds } from "./stored.js";

const release02 = useRelease("cddfcbf4");
const release03 = useRelease("e7eaa80e");
const WAYS = ["get", "update", "document", "patch", "put over HTTP"];

async function bucketOf(client, node, name, options) {
  const kv = await client.connect([node.peer], { timeout: 60_000 });
  onTestFinished(() => kv.close());
  return { kv, bucket: kv.bucket(name, { codec: client.json(), resolve: client.resolvers.threeWay(options) }) };
}

/** Two programs read that the key is missing, and then each writes. A process runs its own updates in order, so each has a copy of the client. */
async function createTwice(node, name, key, amounts) {
  let reading = amounts.length;
  let haveRead;
  const allHaveRead = new Promise((resolve) => (haveRead = resolve));
  const create = async (amount, at) => {
    const client = await import(/* @vite-ignore */ `${pathToFileURL(release02.client).href}?${at}`);
    const { bucket } = await bucketOf(client, node, name);
    await bucket.update(key, async (value) => {
      if (--reading === 0) haveRead();
      await allHaveRead;
      return { count: (value?.count ?? 0) + amount };
    });
  };
  await Promise.all(amounts.map(create));
}

async function putTwice({ http }, release) {
  for (const [key, counts] of Object.entries({ same: [1, 1], different: [10, 12] }))
    for (const count of counts) await send(http.url, "PUT", `kv/stock/${key}-${release}`, { count });
}

async function expectMeanings({ http }, bucket, putters) {
  const read = (key) => documentAt(http.url, `${bucket}/${key}`);
  expect(await read("get")).toEqual({ value: { count: 2 }, questions: [] });
  expect(await read("unequal")).toEqual({ value: { count: 5 }, questions: [] });
  for (const release of putters) {
    expect(await read(`same-${release}`)).toEqual({ value: { count: 1 }, questions: [] });
    expect((await read(`different-${release}`)).questions).toMatchObject([{ candidates: [10, 12] }]);
  }
}

/** Lets 0.2 create keys twice. Then each of `putters` runs on all members, and puts keys twice. */
async function goThrough(cluster, putters) {
  const node = cluster.node(0);
  for (const name of ["stock", "copy"])
    await send(node.http.url, "PUT", `buckets/${name}`, { merge: { "/count": "sum" } });
  for (const key of WAYS) await createTwice(node, "stock", key, [1, 1]);
  await createTwice(node, "stock", "unequal", [2, 3]);
  await createTwice(node, "unruled", "k", [1, 1]);
  for (const release of putters) {
    for (const member of cluster.nodes) {
      await member.stop();
      await member.start({ program: release === "0.3" ? release03.program : undefined });
    }
    await cluster.settled();
    await putTwice(node, release);
  }
}

describe("a single node", () => {
  const cluster = useCluster({ count: 1, program: release02.program });

  it("keeps both meanings in reads, lists, exports, backups and the next writes", async () => {
    const node = cluster().node(0);
    const { url } = node.http;
    await goThrough(cluster(), ["today"]);
    await node.stop();
    await node.start();
    await expectMeanings(node, "stock", ["today"]);

    const { kv, bucket } = await bucketOf(today, node, "stock");
    const waiting = [];
    for await (const { key } of kv.documents("stock").conflicts()) waiting.push(key);
    expect(waiting).toEqual(["different-today"]);
    const { conflicts } = await node.http.json("/v1/conflicts?bucket=stock&merges=false");
    expect(conflicts.map(({ key }) => key)).toEqual(waiting);
    const ruledHere = await bucketOf(today, node, "unruled", { rules: { "/count": "sum" } });
    expect((await ruledHere.bucket.get("k")).value).toEqual({ count: 2 });

    const { folder } = cluster();
    const stdin = await succeeds(folder, "export", "stock", "--siblings", "all", "--url", url);
    expect((await kvorum(["import", "copy", "-", "--url", url], { stdin })).code).toBe(0);
    await expectMeanings(node, "copy", ["today"]);

    await succeeds(folder, "backup", "--url", url, "--to", "place");
    await succeeds(folder, "restore", "--from", "place", "--data", "restored");
    const restored = await nodeOn(join(folder, "restored", node.name), { name: node.name });
    await restored.start();
    await expectMeanings(restored, "stock", ["today"]);

    const plusOne = ({ count }) => ({ count: count + 1 });
    await bucket.update("update", plusOne);
    await kv.documents("stock").update("document", plusOne);
    await add(url, "stock/patch", 1);
    const { context } = await bucket.get("put over HTTP");
    // Two writers go on from one read, so the node's change records must count from 2.
    for (const count of [4, 1])
      await send(url, "PUT", "kv/stock/put over HTTP", { count }, { "kvorum-context": context });
    for (const key of WAYS.slice(1)) expect((await bucket.get(key)).value, key).toEqual({ count: 3 });
  });
});

describe.runIf(runsAll("e7eaa80e"))("a cluster that goes through 0.3", () => {
  const cluster = useCluster({ count: 2, program: release02.program });

  it("keeps the meaning of each release", async () => {
    await goThrough(cluster(), ["0.3", "today"]);
    await expectMeanings(cluster().node(1), "stock", ["0.3", "today"]);
  });
});

describe("a cluster whose members are all stopped", () => {
  const cluster = useCluster({ program: release02.program });

  it("ends the time of 0.2 at the first start, also while a member stays down", async () => {
    await goThrough(cluster(), []);
    const first = cluster().node(0);
    const second = cluster().node(1);
    await Promise.all(cluster().nodes.map((node) => node.stop()));
    await Promise.all([first, second].map((node) => node.start({ program: undefined })));
    await cluster().sees(second.name, "up");
    await putTwice(first, "today");
    await expectMeanings(second, "stock", ["today"]);
    await upgradeAllAtOnce(cluster());
    for (const node of cluster().nodes) await expectMeanings(node, "stock", ["today"]);
  });
});

describe.runIf(runsAll("e7eaa80e"))("a single node that goes through 0.3", () => {
  const cluster = useCluster({ count: 1, program: release02.program });

  it("cannot tell the two releases apart, so it asks instead of reading another number", async () => {
    const { url } = cluster().node(0).http;
    for (const more of [{ a: 1 }, { b: 2 }]) await send(url, "PUT", "kv/stock/fields", more);
    await goThrough(cluster(), ["0.3", "today"]);
    const asked = { get: [1], "same-0.3": [1], "different-0.3": [10, 12], "different-today": [10, 12] };
    for (const [key, candidates] of Object.entries(asked))
      expect((await documentAt(url, `stock/${key}`)).questions, key).toMatchObject([{ path: "/count", candidates }]);
    expect(await documentAt(url, "stock/same-today")).toEqual({ value: { count: 1 }, questions: [] });
    expect(await documentAt(url, "stock/fields")).toEqual({ value: { a: 1, b: 2 }, questions: [] });
  });
});
