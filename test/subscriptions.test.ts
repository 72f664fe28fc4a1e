// tier: more
/** Subscriptions on real nodes: over HTTP, through kills and a restore, and as operators see them. */
import { join } from "node:path";
import { connect, signGrant } from "@kvorum/client";
import { expect, onTestFinished, test } from "vitest";
import { openConsole, useBrowser } from "./support/browser.js";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv as target } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum } from "./support/program.js";
import { JSON_TYPE } from "./support/restoring.js";
import { until } from "./support/until.js";

useProcesses();

const cluster = useCluster({ count: 4 });
const guarded = useCluster({ count: 1, flags: ["--replicas", "1", "--auth"] });
const single = useCluster({ count: 1, flags: ["--replicas", "1"] });
useBrowser();

const http = (at = 0) => cluster().node(at).http;
const cli = async (line: string, url = http().url) => {
  const { code, stdout, stderr } = await kvorum(line.split(" "), { env: { KVORUM_URL: url } });
  expect(code, stderr).toBe(0);
  return stdout.toString();
};
const send = (method: string, path: string, body: object = {}, to = http()) =>
  to.send(method, path, JSON_TYPE, JSON.stringify(body));
const keys = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);

async function client(nodes = cluster().nodes, options = {}) {
  const kv = await connect(
    nodes.map(({ peer }) => peer),
    { timeout: 60_000, ...options },
  );
  onTestFinished(() => kv.close());
  return kv;
}

/** Runs a worker until `isDone` holds for the keys and error codes that it has got, and returns those. */
async function work(bucket, isDone: (seen: string[]) => unknown, handler?: (key: string) => void) {
  const seen: string[] = [];
  const abort = new AbortController();
  const onError = (error, key) => key === undefined && seen.push(error.code);
  const note = ({ key, deleted }) => (handler?.(key), seen.push(deleted ? `-${key}` : key));
  const running = bucket.subscribe("job", note, { signal: abort.signal, onError });
  await Promise.race([running, until("the worker is done", () => isDone(seen))]).finally(() => abort.abort());
  await running;
  return seen;
}

async function statusOf(bucket: string) {
  return JSON.parse(await cli(`subscriptions ${bucket} --json`)).subscriptions[0];
}

test("I1792: a watcher that saves the cursor of each event gets all changes, two in each run", async () => {
  const bucket = (await client()).documents("watched");
  let cursor: string | undefined;
  for await (const event of bucket.watch()) {
    ({ cursor } = event);
    break;
  }
  for (const key of keys(6)) await bucket.put(key, 1);
  const seen = new Set<string>();
  for (let run = 1; run <= 3; run++) {
    let handled = 0;
    for await (const event of bucket.watch({ cursor })) {
      if (event.type !== "change") continue;
      seen.add(event.key);
      ({ cursor } = event);
      if (++handled === 2) break;
    }
  }
  expect([...seen].sort()).toEqual(keys(6));
});

test("over HTTP, any node takes a worker's requests, and the change of a silent worker goes to another", async () => {
  const path = "/v1/subscriptions/mails/job";
  const next = (at: number) =>
    until("a change", async () => jsonOf(await send("POST", `${path}/changes`, {}, http(at))).changes?.[0]);
  expect((await send("POST", `${path}/changes`)).status).toBe(404);
  expect((await send("PUT", path, { from: "then" })).status).toBe(400);
  await http().put(target("mails", "a"), '{"to":"ada"}', JSON_TYPE);
  for (const at of [0, 1]) expect((await http(at).send("PUT", path)).status).toBe(204);
  expect((await send("PUT", path, { prefix: "other" })).status).toBe(412);
  await next(2);
  const change = await next(3);
  expect(change).toMatchObject({ key: "a", deleted: false, siblings: [{ value: '{"to":"ada"}' }] });
  expect((await send("POST", `${path}/changes`, { done: ["?"] })).status).toBe(400);
  await until(
    "the report",
    async () => (await send("POST", `${path}/changes`, { done: [change.ticket], limit: 0 })).status === 200,
  );
  await until("no backlog", async () => (await statusOf("mails")).backlog === 0);
  expect([(await http(1).delete(path)).status, (await http(2).delete(path)).status]).toEqual([204, 404]);
});

test("I2750: a handler that blocks past its lease finishes its change, and so does a late report over HTTP", async () => {
  const bucket = (await client()).documents("slow");
  const path = "/v1/subscriptions/slow/late";
  await bucket.put("k", 1);
  await http().send("PUT", path);
  const { ticket } = await until("a change", async () => jsonOf(await send("POST", `${path}/changes`)).changes?.[0]);
  const block = () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 11_000);
  const isDone = async (seen: string[]) =>
    seen.length > 1 || (seen.length > 0 && (await statusOf("slow")).backlog === 0);
  expect(await work(bucket, isDone, block)).toEqual(["k"]);
  const report = { done: [ticket], limit: 0 };
  await until("the report", async () => (await send("POST", `${path}/changes`, report)).status === 200);
  await until("no backlog", async () => /late +\w+ +0 /.test(await cli("subscriptions slow")));
}, 300_000);

test("after a kill of all nodes, a worker gets the 100 changes that it lacks, and not the other keys", async () => {
  const bucket = (await client()).documents("large");
  await bucket.putMany(keys(2_000).map((key) => ({ key, value: 1 })));
  await work(bucket, async (seen) => new Set(seen).size === 2_000 && (await statusOf("large")).ageSeconds === 0);
  await bucket.putMany(keys(99).map((key) => ({ key, value: 2 })));
  await bucket.delete("k1999");
  await Promise.all(cluster().nodes.map((node) => node.kill()));
  await Promise.all(cluster().nodes.map((node) => node.start()));
  await cluster().settled();
  const missed = [...keys(99), "-k1999"];
  const isDone = async (seen: string[]) => seen.length >= 100 && (await statusOf("large")).backlog === 0;
  const seen = await work(bucket, isDone);
  expect(seen).toEqual(expect.arrayContaining(missed));
  expect(new Set(seen).size).toBeLessThan(200);
}, 300_000);

test("a failing key shows on the command line, in the metrics and in the console", async () => {
  const bucket = (await client()).documents("orders");
  for (const key of ["<b>bad</b>", "good"]) await bucket.put(key, 1);
  const handler = (key: string) => {
    if (key !== "good") throw new Error("no such <i>mailbox</i>");
  };
  await work(bucket, async (seen) => seen.length > 0 && (await statusOf("orders"))?.failing === 1, handler);
  await until("a backlog of one", async () => (await statusOf("orders")).backlog === 1);
  expect(await cli("subscriptions orders")).toMatch(/orders +job +\w+ +1 [^]*<b>bad<\/b>.*no such <i>mailbox<\/i>/);
  await until("the metric", async () => {
    const pages = await Promise.all(cluster().nodes.map((node) => node.http.get("/metrics")));
    return pages.some(({ body }) => /^kvorum_subscription_failing_keys\{.*"orders".*\} 1$/m.test(body.toString()));
  });
  const opened = await openConsole(cluster().node(1), "cluster", "light");
  await opened.page.getByText("no such <i>mailbox</i>").waitFor();
  await opened.picture("subscriptions");
  await opened.check();

  await cli("delete orders <b>bad</b> --purge");
  expect(await cli("subscriptions orders")).not.toContain("mailbox");

  await cli("subscriptions orders --delete job");
  expect(await cli("subscriptions orders")).toBe("");
}, 300_000);

test("keys --largest lists the largest first, and count needs one request", async () => {
  const indexes = { bySize: { paths: ["/size"] } };
  const bucket = (await client()).documents("files", { indexes });
  for (const size of [30, 9_000, 1, 500]) await bucket.put(`f${size}`, { size, text: "x".repeat(size) });
  expect((await cli("keys files --largest 3")).match(/f\d+/g)).toEqual(["f9000", "f500", "f30"]);
  expect(await bucket.count("bySize", { start: 30 })).toBe(3);
  expect(await http(1).json("/v1/indexes/files/bySize?count=true")).toEqual({ count: 4, cursor: null });
});

test("I1790: after a restore, a worker is told, and gets all keys again", async () => {
  const node = single().node(0);
  const place = join(single().folder, "place");
  const data = join(single().folder, "restored");
  const before = (await client([node])).documents("orders");
  await before.put("kept", 1);
  await work(before, (seen) => seen.length === 1);
  await cli(`backup --to ${place}`, node.http.url);
  await before.put("lost", 1);
  await work(before, (seen) => seen.includes("lost"));
  await node.kill();
  await cli(`restore ${place} --member n1 --data ${data} --new-cluster again`, node.http.url);
  await node.start({ data, seeds: [] });
  const after = (await client([node])).documents("orders");
  expect(await work(after, (seen) => seen.length >= 2)).toEqual(["subscription-restarted", "kept"]);
}, 300_000);

test("a subscription needs the permissions of a watch, and a grant cannot create one", async () => {
  const node = guarded().node(0);
  const create = async (name: string, more: object) =>
    jsonOf(await send("POST", "/v1/tokens", { name, buckets: ["orders"], ...more }, node.http));
  const { token: reader } = await create("reader", { rights: ["read"] });
  const { token: lister } = await create("lister", { rights: ["read", "list"] });
  const { grantKey } = await create("app", { rights: ["read", "list"], grants: true });
  const allow = [{ bucket: "orders", prefix: "", rights: ["read", "list"] }];
  const grant = await signGrant(grantKey, { user: "ada", ttl: 600, allow });
  const status = async (token: string, method: string, path: string, body?: object) => {
    const headers = { ...JSON_TYPE, authorization: `Bearer ${token}` };
    return (await node.http.send(method, `/v1/subscriptions${path}`, headers, JSON.stringify(body))).status;
  };
  expect(await status(lister, "PUT", "/orders/all")).toBe(204);
  expect(await status(reader, "PUT", "/orders/one", { key: "k" })).toBe(204);
  const refused = [
    await status(reader, "PUT", "/orders/other"),
    await status(reader, "POST", "/orders/all/changes"),
    await status(lister, "PUT", "/other/all"),
    await status(lister, "DELETE", "/orders/all"),
    await status(grant, "PUT", "/orders/mine"),
    await status(grant, "POST", "/orders/all/changes"),
  ];
  expect(refused).toEqual(refused.map(() => 403));
  for (const token of [reader, grant]) {
    const overTcp = (await client([node], { token })).documents("orders").subscribe("all", () => {});
    await expect(overTcp).rejects.toMatchObject({ code: "forbidden" });
  }
});
