// tier: more
/** Under `sum`, the concurrent first updates of release 0.2 still add up, and the puts of later releases still set the number (I902). */
import { join } from "node:path";
import { connect, json, resolvers } from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { add, documentAt, send } from "./sites.mjs";
import { clockAt, membersIn, nodeOn, started, succeeds, unpackCase } from "./stored.js";

/** Two concurrent updates of 0.2 have created each of these keys, with 1. */
const WAYS = ["get", "update", "document", "patch", "put over HTTP"];

async function bucketOf(node, name, options) {
  const kv = await connect([node.peer], { timeout: 60_000 });
  onTestFinished(() => kv.close());
  return { kv, bucket: kv.bucket(name, { codec: json(), resolve: resolvers.threeWay(options) }) };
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

/** Starts the members of a stored cluster, with clocks that show a minute after its last write. */
async function startedOn(folder) {
  const { root, endedAt } = unpackCase("first-updates");
  const clock = clockAt(endedAt + 60_000);
  return { root, clock, nodes: await started(membersIn(join(root, folder)), clock) };
}

it("a single node keeps both meanings in reads, lists, exports, backups and the next writes", async () => {
  const { root, clock, nodes } = await startedOn("single");
  const [node] = nodes;
  const { url } = node.http;
  await putTwice(node, "today");
  await node.stop();
  await node.start();
  await expectMeanings(node, "stock", ["today"]);

  const { kv, bucket } = await bucketOf(node, "stock");
  const waiting = [];
  for await (const { key } of kv.documents("stock").conflicts()) waiting.push(key);
  expect(waiting).toEqual(["different-today"]);
  const { conflicts } = await node.http.json("/v1/conflicts?bucket=stock&merges=false");
  expect(conflicts.map(({ key }) => key)).toEqual(waiting);
  const ruledHere = await bucketOf(node, "unruled", { rules: { "/count": "sum" } });
  expect((await ruledHere.bucket.get("k")).value).toEqual({ count: 2 });

  const stdin = await succeeds(root, "export", "stock", "--siblings", "all", "--url", url);
  expect((await kvorum(["import", "copy", "-", "--url", url], { stdin })).code).toBe(0);
  await expectMeanings(node, "copy", ["today"]);

  await succeeds(root, "backup", "--url", url, "--to", "place");
  await succeeds(root, "restore", "--from", "place", "--data", "restored");
  const restored = await nodeOn(join(root, "restored", node.name), clock(node.name));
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

it("a cluster that has gone through 0.3 keeps the meaning of each release", async () => {
  const { nodes } = await startedOn("cluster-through-0.3");
  await putTwice(nodes[0], "today");
  await expectMeanings(nodes[1], "stock", ["0.3", "today"]);
});

it("the time of 0.2 ends at a cluster's first start, also while a member stays down", async () => {
  const { root, endedAt } = unpackCase("first-updates");
  const clock = clockAt(endedAt + 60_000);
  const nodes = [];
  for (const [at, data] of membersIn(join(root, "cluster")).entries()) {
    const name = `n${at + 1}`;
    const seeds = nodes.map(({ peer }) => peer);
    nodes.push(await nodeOn(data, { name, seeds, flags: ["--gossip-interval", "100ms"], ...clock(name) }));
  }
  const [first, second, third] = nodes;
  const reaches = ({ name, http }, r) =>
    until(`${name} reaches ${r} replicas`, async () => (await http.get(`/v1/kv/stock/none?r=${r}`)).status === 404);
  await Promise.all([first.start(), second.start()]);
  for (const node of [first, second]) await reaches(node, 2);
  await putTwice(first, "today");
  await expectMeanings(second, "stock", ["today"]);
  await Promise.all([first.stop(), second.stop()]);
  await Promise.all([first, second, third].map((node) => node.start()));
  for (const node of nodes) {
    await reaches(node, 3);
    await expectMeanings(node, "stock", ["today"]);
  }
});

it("a single node that has gone through 0.3 cannot tell the two releases apart, so it reports a conflict", async () => {
  const { nodes } = await startedOn("single-through-0.3");
  const { url } = nodes[0].http;
  await putTwice(nodes[0], "today");
  const asked = { get: [1], "same-0.3": [1], "different-0.3": [10, 12], "different-today": [10, 12] };
  for (const [key, candidates] of Object.entries(asked))
    expect((await documentAt(url, `stock/${key}`)).questions, key).toMatchObject([{ path: "/count", candidates }]);
  expect(await documentAt(url, "stock/same-today")).toEqual({ value: { count: 1 }, questions: [] });
  expect(await documentAt(url, "stock/fields")).toEqual({ value: { a: 1, b: 2 }, questions: [] });
});
