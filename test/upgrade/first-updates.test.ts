// tier: more
/** Under `sum`, the concurrent first updates of release 0.2 still add up, and the puts of later releases still set the number (I902). */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";
import { useRelease } from "./releases.js";
import { add, documentAt, send } from "./sites.mjs";
import { nodeOn, succeeds } from "./stored.js";

const [release02, release03] = [useRelease("cddfcbf4"), useRelease("e7eaa80e")];
const cluster = useCluster({ count: 1, program: release02.program });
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

async function expectMeanings({ http }, bucket) {
  const read = (key) => documentAt(http.url, `${bucket}/${key}`);
  expect(await read("get")).toEqual({ value: { count: 2 }, questions: [] });
  expect(await read("unequal")).toEqual({ value: { count: 5 }, questions: [] });
  for (const release of ["0.3", "today"]) {
    expect(await read(`same-${release}`)).toEqual({ value: { count: 1 }, questions: [] });
    expect((await read(`different-${release}`)).questions).toMatchObject([{ candidates: [10, 12] }]);
  }
}

it("keeps both meanings through 0.3, in reads, the next writes, exports and backups", async () => {
  const node = cluster().node(0);
  const { url } = node.http;
  const upgrade = async (program) => {
    await node.stop();
    await node.start({ program });
  };
  for (const name of ["stock", "copy"]) await send(url, "PUT", `buckets/${name}`, { merge: { "/count": "sum" } });
  for (const key of WAYS) await createTwice(node, "stock", key, [1, 1]);
  await createTwice(node, "stock", "unequal", [2, 3]);
  await createTwice(node, "unruled", "k", [1, 1]);
  await upgrade(release03.program);
  await putTwice(node, "0.3");
  await upgrade(undefined);
  await putTwice(node, "today");
  await expectMeanings(node, "stock");

  const { kv, bucket } = await bucketOf(today, node, "stock");
  const waiting = [];
  for await (const { key } of kv.documents("stock").conflicts()) waiting.push(key);
  expect(waiting.sort()).toEqual(["different-0.3", "different-today"]);
  const { conflicts } = await node.http.json("/v1/conflicts?bucket=stock&merges=false");
  expect(conflicts.map(({ key }) => key).sort()).toEqual(waiting);
  const ruledHere = await bucketOf(today, node, "unruled", { rules: { "/count": "sum" } });
  expect((await ruledHere.bucket.get("k")).value).toEqual({ count: 2 });

  const { folder } = cluster();
  const stdin = await succeeds(folder, "export", "stock", "--siblings", "all", "--url", url);
  expect((await kvorum(["import", "copy", "-", "--url", url], { stdin })).code).toBe(0);
  await expectMeanings(node, "copy");

  await succeeds(folder, "backup", "--url", url, "--to", "place");
  await succeeds(folder, "restore", "--from", "place", "--data", "restored");
  const restored = await nodeOn(join(folder, "restored", node.name), { name: node.name });
  await restored.start();
  await expectMeanings(restored, "stock");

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
