// tier: more
/** One of four real nodes hangs (SIGSTOP). Callers of every kind give it up and go on elsewhere, and then it wakes (decision 89). */
import { request } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { until } from "./support/until.js";
import { LAST_RELEASE, useRelease } from "./upgrade/releases.js";

useProcesses();

const JSON_TYPE = { "content-type": "application/json" };
/** Well above what counts as a pause. The calls during it usually take longer anyway. */
const HANG_MS = 3_000;
const DAY = 86_400;

const releases = [LAST_RELEASE].map(useRelease);
const cluster = useCluster({ count: 4, flags: ["--auth", "--join-token", `kvorum_${"2e".repeat(26)}`] });
const tables = useCluster({ hasDynamodb: true, prefix: "t" });

const http = (at: number) => cluster().node(at).http;
const names = (prefix: string, count: number) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

/** Resolves when the node has woken, and has dealt with all that it found in its sockets. */
async function hanging(node: { pid: number; http: ReturnType<typeof http> }, meanwhile: () => Promise<unknown>) {
  process.kill(node.pid, "SIGSTOP");
  try {
    await Promise.all([meanwhile(), sleep(HANG_MS)]);
  } finally {
    process.kill(node.pid, "SIGCONT");
  }
  const change = async () => (await node.http.put("/v1/buckets/awake", "{}", JSON_TYPE)).status === 200;
  await until("the node makes changes again", change);
  await sleep(500);
}

/** Resolves when the request has left. Its caller then hangs up, or stands behind a proxy that hides this. */
async function giveUp(url: string, method: string, headers: object, body: string | undefined, hangsUp: boolean) {
  const sent = request(url, { method, headers: { ...headers }, agent: false }).on("error", () => {});
  onTestFinished(() => void sent.destroy());
  await new Promise((resolve) => sent.end(body, () => resolve(undefined)));
  if (hangsUp) sent.destroy();
}

/** On a slow machine a call may fail although a node that is up has got it. */
async function insist(call: () => Promise<unknown>): Promise<void> {
  await until("a call succeeds", () =>
    call()
      .then(() => true)
      .catch(() => false),
  );
}

it("I1141, I1142: the late attempts of today's client and of the last release undo nothing", async () => {
  const earlier = await Promise.all(
    releases.map(({ client }) => import(/* @vite-ignore */ pathToFileURL(client).href) as Promise<typeof today>),
  );
  const connected = [today, ...earlier].flatMap((library, age) =>
    // A client that has given a node up avoids it, so each story has its own.
    names(`c${age}-`, 12).map(async (name, at) => {
      const client = await library.connect([cluster().node(0).peer], { token: http(0).token });
      onTestFinished(() => client.close());
      // Clients ask the nodes in turn.
      for (let turn = 0; turn < at % 4; turn++) await client.configuration(name);
      return { name, client, bucket: client.bucket(name, { codec: library.text() }), story: Math.floor(at / 4) };
    }),
  );
  const scripts = await Promise.all(connected);
  await hanging(cluster().node(2), () =>
    Promise.all(
      scripts.map(async ({ name, client, bucket, story }) => {
        if (story === 0) {
          await insist(() => client.deleteBucket(name));
          await insist(() => bucket.put("new", "kept"));
        } else if (story === 1) for (const ttl of [5, DAY]) await insist(() => client.configure(name, { ttl }));
        else {
          await Promise.all(names("old", 30).map((key) => insist(() => bucket.put(key, "gone"))));
          await insist(() => client.deleteBucket(name));
        }
      }),
    ),
  );
  for (const { name, story } of scripts) {
    const { keys } = await http(2).json<{ keys: string[] }>(`/v1/kv/${name}`);
    const { ttl } = await http(2).json<{ ttl?: number }>(`/v1/buckets/${name}`);
    expect({ name, keys, ttl }).toEqual({ name, keys: story === 0 ? ["new"] : [], ttl: story === 1 ? DAY : undefined });
  }
});

it.each([true, false])(
  "I1140, I1142: late requests over HTTP undo nothing (the caller hangs up: %s)",
  async (hangsUp) => {
    const filled = `filled-${hangsUp}`;
    const emptied = `emptied-${hangsUp}`;
    const name = `name-${hangsUp}`;
    const headers = { ...JSON_TYPE, authorization: `Bearer ${http(0).token}` };
    const made = async (method: string, path: string, body?: object) =>
      until(
        `${method} ${path}`,
        async () => (await http(0).send(method, path, headers, body && JSON.stringify(body))).status < 300,
      );
    const calls: [method: string, path: string, body?: object][] = [
      ["DELETE", `/v1/buckets/${filled}`],
      [hangsUp ? "PUT" : "PATCH", `/v1/buckets/${name}`, { ttl: 5 }],
      ["PUT", kv(emptied, "old"), {}],
      ["DELETE", `/v1/tokens/${name}`],
      ["POST", "/v1/tokens", { name: `revoked-${hangsUp}`, rights: ["read"] }],
      ["DELETE", `/v1/links/${name}`],
      ["POST", `/v1/cluster/members/${cluster().node(3).name}/leave`],
    ];
    await hanging(cluster().node(2), async () => {
      for (const [method, path, body] of calls)
        await giveUp(http(2).url + path, method, headers, body && JSON.stringify(body), hangsUp);
      await Promise.all([
        made("PUT", kv(filled, "new"), {}),
        made("PUT", `/v1/buckets/${name}`, { ttl: DAY }),
        made("DELETE", `/v1/buckets/${emptied}`),
        made("POST", "/v1/tokens", { name, rights: ["read"] }),
        made("PUT", `/v1/links/${name}`, { buckets: ["linked"] }),
      ]);
    });
    expect((await http(2).get(kv(filled, "new"))).status).toBe(200);
    expect((await http(2).get(`${kv(emptied, "old")}?r=all`)).status).toBe(404);
    expect(await http(2).json(`/v1/buckets/${name}`)).toMatchObject({ ttl: DAY });
    const tokens = (await http(2).json<{ tokens: { name: string }[] }>("/v1/tokens")).tokens.map((each) => each.name);
    expect([tokens.includes(name), tokens.includes(`revoked-${hangsUp}`)]).toEqual([true, false]);
    expect((await http(2).get("/v1/links")).body.toString()).toContain(`"${name}"`);
    const { members } = await http(2).json<{ members: { status: string }[] }>("/v1/cluster");
    expect(members.filter(({ status }) => status !== "leaving")).toHaveLength(4);
  },
);

it("I1145: a script that deletes its bucket and puts with a fixed idempotency key stores its value each time", async () => {
  await using client = await today.connect([cluster().node(0).peer], { token: http(0).token });
  const bucket = client.bucket("seeded", { codec: today.text() });
  for (const value of ["first", "first", "other"]) {
    await client.deleteBucket("seeded");
    await bucket.put("typed", value, { idempotencyKey: "typed" });
    expect((await http(1).put(kv("seeded", "plain"), value, { "idempotency-key": "plain" })).status).toBe(204);
    for (const key of ["typed", "plain"]) expect((await http(2).get(kv("seeded", key))).body.toString()).toBe(value);
  }
});

it("I1140: a late DeleteTable leaves the next table of that name, and a late PutItem stays out of it", async () => {
  const headersOf = (operation: string) => ({
    "content-type": "application/x-amz-json-1.0",
    "x-amz-target": `DynamoDB_20120810.${operation}`,
    authorization:
      "AWS4-HMAC-SHA256 Credential=dummy/20270101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
  });
  const TableName = "seats";
  const call = async (operation: string, more: object = {}) => {
    const body = JSON.stringify({ TableName, ...more });
    const reply = await fetch(tables().node(0).dynamodb, { method: "POST", headers: headersOf(operation), body });
    return { status: reply.status, body: Buffer.from(await reply.arrayBuffer()), headers: {} };
  };
  const made = (operation: string, more?: object) =>
    until(operation, async () => (await call(operation, more)).status === 200);
  const create = () =>
    made("CreateTable", {
      BillingMode: "PAY_PER_REQUEST",
      AttributeDefinitions: [{ AttributeName: "pk", AttributeType: "S" }],
      KeySchema: [{ AttributeName: "pk", KeyType: "HASH" }],
    });
  await create();
  const hung = tables().node(2);
  await hanging(hung, async () => {
    for (const [operation, more] of Object.entries({ PutItem: { Item: { pk: { S: "old" } } }, DeleteTable: {} }))
      await giveUp(hung.dynamodb, "POST", headersOf(operation), JSON.stringify({ TableName, ...more }), false);
    await made("DeleteTable");
    await create();
    await made("PutItem", { Item: { pk: { S: "new" } } });
  });
  expect(jsonOf(await call("Scan", { ConsistentRead: true }))).toMatchObject({ Items: [{ pk: { S: "new" } }] });
});
