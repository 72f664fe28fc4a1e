// tier: short
/** One user's bugs at a real node, over each API that takes a grant, while other users and programs go on (decision 93). */
import { connect, json, signGrant, type ConnectOptions, type GrantLimits, type Kvorum } from "@kvorum/client";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { SlowLine } from "../bench/src/slow-line.js";
import { useCluster } from "./support/cluster.js";
import { until } from "./support/until.js";

/** With this memory a node has room for 576 WebSockets, 192 connections to its peer port, and 150 watches over HTTP. */
const cluster = useCluster({ count: 1, flags: ["--auth", "--memory", "64mb"] });
const node = () => cluster().node(0);
const OVER_SHARE = "this user's share of the node is used up";
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));

let admin: Kvorum;
let grantKey: string;
beforeAll(async () => {
  const { peer, http } = node();
  admin = await connect(peer, { token: http.token, timeout: 60_000 });
  await admin.configure("seats", { consistency: "consistent" });
  const token = { name: "app", rights: ["read", "list", "write"], grants: true };
  ({ grantKey } = (await (await send(http.token as string, "POST", "/v1/tokens", token)).json()) as {
    grantKey: string;
  });
});
afterAll(() => admin?.close());

function grant(user: string, limits?: GrantLimits, buckets = ["notes", "seats"]): Promise<string> {
  const allow = buckets.map((bucket) => ({ bucket, prefix: "", rights: ["read", "list", "write"] as const }));
  return signGrant(grantKey, { user, ttl: "1h", allow, limits });
}

function send(token: string, method: string, path: string, body?: unknown, type = "application/json") {
  const ended = new AbortController();
  if (path.startsWith("/v1/watch")) onTestFinished(() => ended.abort());
  const headers = { authorization: `Bearer ${token}`, "content-type": type };
  return fetch(node().http.url + path, { method, headers, body: JSON.stringify(body), signal: ended.signal });
}

async function client(seed: string, token: ConnectOptions["token"], timeout = 60_000): Promise<Kvorum> {
  const kv = await connect(seed, { token, timeout });
  onTestFinished(() => kv.close());
  return kv;
}

async function metric(name: string): Promise<number> {
  const lines = (await node().http.get("/metrics")).body.toString().split("\n");
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

const refusals = (share: string): Promise<number> => metric(`kvorum_user_refusals_total{share="${share}"}`);

/**
 * Connects until the node refuses with the cause. On a slow machine the time may be over before that, and any number of the
 * user's clients may have given up their connections after a timeout, whose places are then free.
 */
async function expectRefusal(seed: string, token: string, share: number): Promise<void> {
  const others: string[] = [];
  for (let accepted = 0, timeout = 500; accepted <= share && timeout < 60_000; timeout = 500 * 2 ** others.length) {
    const error = await client(seed, token, timeout).catch((thrown: unknown) => thrown);
    if (!(error instanceof Error)) accepted++;
    else if (error.message.includes(OVER_SHARE)) return;
    else others.push(error.message);
  }
  throw new Error(`${seed} has refused no connection with the cause; other failures: ${JSON.stringify(others)}`);
}

it("I1265, I1266, I1269: while one user leaks watches and connections and floods writes, another connects, watches and writes", async () => {
  const { peer, http } = node();
  const ada = await grant("ada");
  // With a function, it can connect anew beside the leaked clients.
  const page = await client(http.url, () => ada);
  await Promise.all(times(143, () => client(http.url, ada)));
  await Promise.all(times(48, () => client(peer, ada)));
  await Promise.all([expectRefusal(http.url, ada, 144), expectRefusal(peer, ada, 48)]);
  await until("the refused ones have closed", async () => (await metric("kvorum_websocket_connections")) <= 144);
  const notes = page.bucket("notes", { codec: json() });
  const leaks = new AbortController();
  let begun = 0;
  const leak = async (at: number): Promise<void> => {
    for await (const _ of notes.watch({ key: `leak-${at}`, signal: leaks.signal })) begun++;
  };
  const leaked = Promise.all(times(5_000, leak));
  await until("all watches have begun", () => begun === 5_000);
  const overShare = { code: "overloaded", message: expect.stringContaining(OVER_SHARE) };
  await Promise.all([
    expect(notes.watch({ key: "more" }).next()).rejects.toMatchObject(overShare),
    expect(notes.live(() => 1).next()).resolves.toMatchObject({ value: { error: overShare } }),
  ]);
  const stream = await send(ada, "GET", "/v1/watch/notes");
  expect([stream.status, await stream.text()]).toEqual([503, expect.stringContaining(OVER_SHARE)]);

  const flood = Promise.all(
    times(200, async (at) => {
      while (!leaks.signal.aborted) await notes.put(`flood-${at}`, at).then(() => notes.delete(`flood-${at}`));
    }),
  );
  const bob = await grant("bob");
  for (const [at, seed] of [http.url, peer].entries()) {
    const own = (await client(seed, bob)).bucket("notes", { codec: json() });
    const events = own.watch({ key: `bob-${at}` });
    await events.next();
    await own.put(`bob-${at}`, 1);
    expect((await events.next()).value).toMatchObject({ type: "change", siblings: [{ value: 1 }] });
  }
  expect((await send(bob, "GET", "/v1/watch/notes?key=bob")).status).toBe(200);
  expect((await send(bob, "PUT", "/v1/kv/notes/bob", 1)).status).toBe(204);

  for (const share of ["web-connections", "peer-connections", "watches"])
    expect(await refusals(share)).toBeGreaterThan(0);
  expect(await metric("kvorum_user_requests_delayed_total")).toBeGreaterThan(0);
  leaks.abort();
  // I1268. On a busy machine, a later request can be served before the node has read the ends of the watches.
  await until("the node has ended the watches", async () => (await metric("kvorum_watchers")) <= 1);
  await Promise.all([leaked, flood]);
  // A program with a token may have more than a user's share.
  await Promise.all(times(150, () => client(http.url, http.token)));
}, 180_000);

it("I1267: a user who may open no further connection can renew a grant", async () => {
  const { peer } = node();
  const narrow = await grant("eve", undefined, ["seats"]);
  const wide = await grant("eve");
  const grants = [narrow, wide];
  const kv = await client(peer, () => grants.shift() ?? wide);
  await Promise.all(times(47, () => client(peer, narrow)));
  const before = await refusals("peer-connections");
  await kv.bucket("notes", { codec: json() }).put("eve", 1);
  expect([grants, await refusals("peer-connections")]).toEqual([[], before]);
});

it("I1266: a user has a quarter of the watches over HTTP", async () => {
  const kim = await grant("kim");
  const streams = await Promise.all(times(40, () => send(kim, "GET", "/v1/watch/notes?key=kim")));
  expect(streams.filter(({ status }) => status === 200)).toHaveLength(37);
  await Promise.all(streams.map(async ({ body }) => body?.cancel()));
  await until("a place is free", async () => (await send(kim, "GET", "/v1/watch/notes?key=kim")).ok);
});

/** One write in a quarter of an hour. */
const ONE_WRITE = { writesPerSecond: 0.001 };
const put = (key: string, value = "1") => ({ op: "put", bucket: "seats", key, value });

it("I1270: each kind of write over HTTP counts towards writesPerSecond, and no read does", async () => {
  const max = await grant("max", ONE_WRITE);
  const read = { op: "get", bucket: "seats", key: "max" };
  const batch = await send(max, "POST", "/v1/batch?timeout=1500", { operations: [put("max-1"), put("max-2"), read] });
  expect(await batch.json()).toMatchObject({ results: [{}, { status: 503 }, { status: 404 }] });
  const writes = [
    send(max, "PUT", "/v1/kv/notes/max?timeout=200", 1),
    send(max, "PUT", "/v1/kv/notes/max?timeout=200&siblings=document", 1),
    send(max, "PATCH", "/v1/kv/notes/max?timeout=200", {}, "application/merge-patch+json"),
    send(max, "DELETE", "/v1/kv/notes/max?timeout=200"),
    send(max, "POST", "/v1/kv/notes/max/restore?timeout=200", {}),
    send(max, "PUT", "/v1/conflicts/notes/max?timeout=200", {}),
    send(max, "POST", "/v1/conflicts/notes/max/resolve?timeout=200", {}),
    send(max, "POST", "/v1/transactions?timeout=200", { operations: [put("max")] }),
  ];
  for (const response of await Promise.all(writes)) expect(response.status).toBe(503);
  expect(await refusals("writes")).toBeGreaterThan(0);
  expect((await send(max, "POST", "/v1/transactions", { operations: [read] })).status).toBe(200);
  expect((await send(max, "GET", "/v1/kv/notes/max")).status).toBe(404);
});

it("I1274: each kind of write over HTTP, and each value of putMany, keeps to valueBytes", async () => {
  const liz = await grant("liz", { valueBytes: 10 });
  const value = "12345678901";
  const writes = [
    send(liz, "PUT", "/v1/kv/notes/liz", value),
    send(liz, "PUT", "/v1/kv/notes/liz?siblings=document", value),
    send(liz, "PATCH", "/v1/kv/notes/liz", { value }, "application/merge-patch+json"),
    send(liz, "PUT", "/v1/conflicts/notes/liz", { siblings: [{ value: "1" }, { value }] }),
    send(liz, "POST", "/v1/conflicts/notes/liz/resolve", { value, context: null }),
    send(liz, "POST", "/v1/transactions", { operations: [put("liz-1"), put("liz-2", value)] }),
  ];
  for (const response of await Promise.all(writes))
    expect([response.status, await response.text()]).toEqual([413, expect.stringContaining("valueBytes")]);
  const patch = (fields: object) => send(liz, "PATCH", "/v1/kv/notes/liz", fields, "application/merge-patch+json");
  expect([(await patch({ a: 1 })).status, (await patch({ b: 1 })).status]).toEqual([200, 413]);
  const batch = await send(liz, "POST", "/v1/batch", { operations: [put("liz-1"), put("liz-2", value)] });
  expect(await batch.json()).toMatchObject({ results: [{ status: 204 }, { status: 413 }] });
  const notes = (await client(node().http.url, liz)).bucket("notes", { codec: json() });
  const outcomes = await notes.putMany(times(100, (at) => ({ key: `liz-${at}`, value: at === 7 ? value : at })));
  expect(outcomes.filter(({ ok }) => !ok)).toMatchObject([{ key: "liz-7", error: { code: "too-large" } }]);
});

it("I1273: a client whose user is over the share stays at its node", async () => {
  using line = await SlowLine.to(node().http.port);
  const notes = (await client(line.url, await grant("tom", ONE_WRITE))).bucket("notes", { codec: json() });
  await notes.put("tom", 1);
  const before = await refusals("writes");
  await expect(notes.put("tom", 2, { timeout: 3_000 })).rejects.toThrow();
  expect(await refusals("writes")).toBeGreaterThan(before);
  expect(await notes.get("tom")).toMatchObject({ siblings: [{ value: 1 }] });
  expect(line.dials).toBe(1);
});
