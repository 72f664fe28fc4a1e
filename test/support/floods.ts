/** Floods of each kind of large request at one node. Each has a fixed number of requests, of which the node may refuse any. */
import type { Socket } from "node:net";
import { bytes, connect, type Kvorum } from "@kvorum/client";
import { kv } from "./http.js";
import type { KvorumNode } from "./node.js";
import { until } from "./until.js";

const VALUE = new Uint8Array(900_000);
const KEYS = 80;
const JSON_TYPE = { "content-type": "application/json" };
const MERGE_PATCH = { "content-type": "application/merge-patch+json" };
const ITEMS = "/v1/kv/items";

export const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
/** About 900 kB, in so many parts that it takes much more once it is parsed. */
const documentOf = (n: number): string =>
  JSON.stringify({ n, rows: times(9_000, (at) => ({ id: at, text: "x".repeat(78) })) });
const DOCUMENT = documentOf(0);

/** So many callers each make so many calls, one after the other. A node may also close a connection to free memory. */
async function callers(count: number, rounds: number, call: (at: number) => Promise<unknown>): Promise<void> {
  const caller = async (at: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) await call(at + round * count).catch(() => {});
  };
  await Promise.all(times(count, caller));
}

/** Calls DynamoDB's API. */
export async function dynamo(
  node: KvorumNode,
  operation: string,
  body: object,
): Promise<{ status: number; text: string }> {
  const response = await fetch(node.dynamodb, {
    method: "POST",
    headers: { "content-type": "application/x-amz-json-1.0", "x-amz-target": `DynamoDB_20120810.${operation}` },
    body: JSON.stringify(body),
  });
  return { status: response.status, text: await response.text() };
}

export const itemOf = (at: number): object => ({ id: { S: `k${at}` }, text: { S: "x".repeat(380_000) } });

export async function createTable(node: KvorumNode): Promise<void> {
  await dynamo(node, "CreateTable", {
    TableName: "table",
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
  });
}

/** Stores what the floods read. It is more than the cache of a node with 512 MiB holds. */
export async function fill(node: KvorumNode): Promise<void> {
  const { http } = node;
  const store = (target: string, body: Uint8Array | string): Promise<unknown> =>
    until(`${target} is stored`, async () => (await http.put(target, body, JSON_TYPE)).status === 204);
  const client = await connect(node.peer);
  await client
    .documents("items", { ordered: true, indexes: { byN: { paths: ["/n"] } } })
    .collection("a")
    .put("0", { n: 0 });
  await client.close();
  await createTable(node);
  for (let at = 0; at < KEYS; at++) await store(kv("large", `k${at}`), VALUE);
  for (let at = 0; at < 8; at++) {
    await store(`${ITEMS}/a?sort=s${at}`, DOCUMENT);
    await store(kv("documents", `k${at}`), DOCUMENT);
    await dynamo(node, "PutItem", { TableName: "table", Item: itemOf(at) });
  }
}

/** Sends the parts over HTTP and reads nothing. */
export function deaf({ http }: KvorumNode, ...parts: readonly (string | Uint8Array)[]): Socket {
  const socket = http.connect().on("error", () => {});
  for (const part of parts) socket.write(part);
  return socket.pause();
}

const head = (method: string, target: string): string => `${method} ${target} HTTP/1.1\r\nHost: localhost\r\n`;

/** Twelve clients work at once. `address`: the peer port, or a URL. */
async function clients(address: string, work: (client: Kvorum, at: number) => Promise<unknown>[]): Promise<void> {
  const all = await Promise.all(
    times(12, () => until("a client connects", () => connect(address, { timeout: 3_000 }))),
  );
  await Promise.allSettled(all.flatMap(work));
  await Promise.allSettled(all.map((client) => client.close()));
}

/** Writes and reads 16 values each, all at once. */
function greedy(client: Kvorum, name: number): Promise<unknown>[] {
  const bucket = client.bucket("large", { codec: bytes() });
  return [
    ...times(16, (at) => bucket.put(`${name}-${at}`, VALUE)),
    ...times(16, (at) => bucket.get(`k${at}`).then(() => {})),
  ];
}

const uploads = ({ http }: KvorumNode): Promise<void> =>
  callers(100, 6, (at) => http.put(kv("uploads", `k${at}`), VALUE));

const reads = ({ http }: KvorumNode): Promise<void> => callers(100, 3, (at) => http.get(kv("large", `k${at % KEYS}`)));

async function documents({ http }: KvorumNode): Promise<void> {
  const target = (at: number): string => `${kv("documents", `k${at % 8}`)}?siblings=document`;
  const save = async (at: number): Promise<void> => {
    const context = (await http.get(target(at))).headers["kvorum-context"];
    if (typeof context === "string")
      await http.put(target(at), documentOf(at), { ...JSON_TYPE, "kvorum-context": context });
  };
  await Promise.all([
    callers(24, 2, save),
    callers(16, 2, (at) => http.send("PATCH", target(at), MERGE_PATCH, `{"n":${at}}`)),
  ]);
}

async function batches({ http }: KvorumNode): Promise<void> {
  const batch = (each: object): string =>
    JSON.stringify({ operations: times(16, (at) => ({ bucket: "large", key: `k${at}`, ...each })) });
  const puts = batch({ op: "put", bucket: "batches", value: "x".repeat(900_000) });
  const gets = batch({ op: "get" });
  await Promise.all([puts, gets].map((body) => callers(12, 1, () => http.send("POST", "/v1/batch", JSON_TYPE, body))));
}

async function pages({ http, peer }: KvorumNode): Promise<void> {
  // These begin once the clients have connected, which a flooded node on a slow machine would not let them.
  const overHttp = () =>
    ["/v1/ranges/items/a", "/v1/indexes/items/byN"].map((path) => callers(40, 1, () => http.get(path)));
  await clients(peer, (client, at) => [
    ...(at === 0 ? overHttp() : []),
    ...times(4, () => client.documents("items").collection("a").range().toArray()),
  ]);
}

async function tables(node: KvorumNode): Promise<void> {
  const table = { TableName: "table" };
  const Keys = times(8, (at) => ({ id: { S: `k${at}` } }));
  await Promise.all([
    callers(50, 2, (at) => dynamo(node, "PutItem", { ...table, Item: itemOf(at) })),
    callers(30, 1, () => dynamo(node, "Scan", table)),
    callers(30, 1, () => dynamo(node, "BatchGetItem", { RequestItems: { table: { Keys } } })),
  ]);
}

/** Watchers that read nothing, and watchers that read all. */
async function watches(node: KvorumNode): Promise<void> {
  const sockets = times(100, () => deaf(node, `${head("GET", "/v1/watch/watched")}Accept: text/event-stream\r\n\r\n`));
  const stop = new AbortController();
  const watch = async (client: Kvorum): Promise<void> => {
    for await (const _ of client.bucket("watched", { codec: bytes() }).watch({ signal: stop.signal }));
  };
  const watching = clients(node.peer, (client) => times(2, () => watch(client)));
  await callers(4, 4, (at) => node.http.put(kv("watched", `k${at}`), VALUE));
  stop.abort();
  await watching;
  for (const socket of sockets) socket.destroy();
}

export const floods: Readonly<Record<string, (node: KvorumNode) => Promise<unknown>>> = {
  "uploads beside saves, patches and reads of documents": (node) =>
    Promise.all([uploads(node), documents(node), reads(node)]),
  batches,
  "ranges and finds": pages,
  "DynamoDB's API": tables,
  watches,
  "clients over a URL": (node) => clients(node.http.url, greedy),
};
