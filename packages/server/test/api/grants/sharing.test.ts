/** Grants for many groups, and who counts as the writer, at each interface of a node. */
import { randomUUID } from "node:crypto";
import { SignJWT } from "jose";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { connect, json, signGrant, type ConnectOptions, type GrantListEntry } from "kvorum";
import { allow, openUsers, SHARED, type Users } from "./users.js";

let users: Users;
beforeAll(async () => void (users = await openUsers()), 120_000);
afterAll(() => users.close());

const OVER = ["TCP", "a WebSocket"];
const buckets = Object.keys(SHARED);
const rights = ["read", "write"] as const;
const sign = (entries: readonly GrantListEntry[], more = {}) =>
  signGrant(users.grantKey, { user: "ada", ttl: "1h", allow: entries, ...more });

async function clientOver(over: string, options: ConnectOptions) {
  const seed = over === "TCP" ? (users.node.address as string) : `http://${users.node.http}`;
  const kv = await connect(seed, { timeout: 60_000, ...options });
  onTestFinished(() => kv.close());
  return kv;
}

test("I1282: 40 groups in three buckets fit, however the entries name them, and nothing else is covered", async () => {
  const keys = Array.from({ length: 40 }, () => randomUUID());
  const extra = [
    { bucket: "plain", key: "read-only", rights: ["read"] },
    { bucket: "consistent", prefix: "only/", rights },
  ] as const;
  const forms: GrantListEntry[][] = [
    [{ buckets, keys, rights }],
    keys.map((key) => ({ buckets, key, rights })),
    keys.flatMap((key) => buckets.map((bucket) => ({ bucket, key, rights }))),
  ];
  for (const entries of forms) {
    const grant = await sign([...entries, ...extra]);
    const may = async (method: string, path: string) =>
      (await users.send(grant, method, `/v1/kv/${path}`, method === "PUT" ? "1" : undefined)).status < 401;
    const allowed = [...buckets.map((bucket, at) => `${bucket}/${keys[19 * at]}`), "consistent/only%2F1"];
    for (const path of allowed) expect([path, await may("PUT", path)]).toEqual([path, true]);
    for (const path of ["plain/read-only", "plain/only%2F1", `closed/${keys[0]}`, `plain/${keys[0]}x`])
      expect([path, await may("PUT", path)]).toEqual([path, false]);
  }
});

test("I1282: the longest grant passes every interface, beside the longest name", async () => {
  const key = new TextEncoder().encode(users.grantKey);
  const header = { alg: "HS256", kid: users.grantKey.split("_")[2] };
  const padded = (length: number) =>
    new SignJWT({ sub: "ada", allow, more: "x".repeat(length) })
      .setExpirationTime("1h")
      .setProtectedHeader(header)
      .sign(key);
  const token = await padded(Math.floor(0.75 * (7_999 - (await padded(0)).length)));
  expect(token.length).toBeGreaterThan(7_995);
  expect((await users.send(token, "GET", "/v1/kv/consistent/ada")).status).toBe(200);
  for (const over of OVER) {
    const kv = await clientOver(over, { token, name: "😀".repeat(64) });
    expect(await kv.consistentBucket("consistent", { codec: json() }).get("ada")).toBeDefined();
  }
});

async function writersOf(bucket: string, key: string): Promise<unknown[]> {
  const path = `/v1/kv/${bucket}/${encodeURIComponent(key)}`;
  const response = await users.send(users.grant, "GET", path, undefined, { accept: "application/vnd.kvorum+json" });
  return (await response.json()).siblings.map(({ origin }) => origin.writer);
}

test.each(OVER)("I1283: over %s, the grant's user is the writer, and a conflict shows it", async (over) => {
  const kv = await clientOver(over, { token: users.grant, name: "mallory" });
  const bob = await clientOver(over, { token: await sign(allow, { user: "bob" }) });
  const documents = kv.documents("plain");
  const values = kv.bucket("plain", { codec: json() });
  const registers = kv.consistentBucket("consistent", { codec: json() });
  const many = (key: string) => Array.from({ length: 100 }, (_, at) => ({ key: at === 99 ? key : key + at, value: 1 }));
  const writes: [string, (key: string) => Promise<unknown>][] = [
    ["plain", (key) => values.put(key, 1)],
    ["plain", (key) => values.putMany(many(key))],
    ["plain", (key) => documents.put(key, { n: 1 })],
    ["plain", (key) => documents.patch(key, { set: { "/n": 1 } })],
    ["consistent", (key) => registers.put(key, 1)],
    ["consistent", (key) => registers.patch(key, { set: { "/n": 1 } })],
    ["consistent", (key) => kv.transaction((tx) => [key, `${key}!`].map((each) => tx.put(registers, each, 1)))],
  ];
  for (const [at, [bucket, write]] of writes.entries()) {
    await write(`ada/${over}-${at}`);
    expect([at, await writersOf(bucket, `ada/${over}-${at}`)]).toEqual([at, ["ada"]]);
  }

  const key = `ada/${over}-2`;
  const { context } = await documents.get(key);
  await documents.put(key, { n: 2 }, { context });
  await bob.documents("plain").put(key, { n: 3 }, { context });
  const [{ candidates }] = (await documents.get(key)).questions;
  expect(Object.fromEntries(candidates.map(({ writer, value }) => [writer, value]))).toEqual({ ada: 2, bob: 3 });
});

test("I1283: over HTTP, the grant's user is the writer, whatever the header says", async () => {
  const operations = (bucket: string) => (key: string) => ({ operations: [{ op: "put", bucket, key, value: "1" }] });
  const patch = { "content-type": "application/merge-patch+json" };
  const writes: [string, string, string, (key: string) => unknown, object?][] = [
    ["plain", "PUT", "/v1/kv/plain/KEY", () => 1],
    ["plain", "PUT", "/v1/kv/plain/KEY?siblings=document", () => ({ n: 1 })],
    ["plain", "PATCH", "/v1/kv/plain/KEY", () => ({ n: 1 }), patch],
    ["plain", "POST", "/v1/batch", operations("plain")],
    ["consistent", "PUT", "/v1/kv/consistent/KEY", () => 1],
    ["consistent", "POST", "/v1/transactions", operations("consistent")],
  ];
  for (const [at, [bucket, method, path, bodyOf, headers]] of writes.entries()) {
    const key = `ada/http-${at}`;
    const target = path.replace("KEY", encodeURIComponent(key));
    const body = JSON.stringify(bodyOf(key));
    await users.send(users.grant, method, target, body, { "kvorum-writer": "mallory", ...headers });
    expect([at, await writersOf(bucket, key)]).toEqual([at, ["ada"]]);
  }
});
