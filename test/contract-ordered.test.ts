// tier: short
/** Sort keys, ranges, entries and batches on real processes: over HTTP, and through the client and the command line. */
import { readFile } from "node:fs/promises";
import { connect, text, type Kvorum } from "kvorum";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { useContractCluster } from "./support/cluster.js";
import { jsonOf, kv, type Headers, type Http, type Sibling } from "./support/http.js";
import { kvorum } from "./support/program.js";
import { seedOf } from "./support/seeds.js";
import { until } from "./support/until.js";

interface Item {
  readonly status: number;
  readonly key: string;
  readonly sort: string;
  readonly context: string;
  readonly etag: string;
  readonly siblings: readonly Sibling[];
}

// With four members, some are asked for keys that they do not own.
const cluster = useContractCluster({ count: 4 });
const http = (index = 0): Http => cluster().node(index % 4).http;
const item = (bucket: string, key: string, sort: string): string =>
  `${kv(bucket, key)}?sort=${encodeURIComponent(sort)}`;

async function batch(operations: readonly object[], headers: Headers = {}, node = 0): Promise<Item[]> {
  const reply = await http(node).send("POST", "/v1/batch?timeout=50000", headers, JSON.stringify({ operations }));
  return jsonOf<{ results: Item[] }>(reply).results;
}

async function connected(): Promise<Kvorum> {
  const { isSecure, authority } = cluster();
  const secure = isSecure && { token: http().token, tls: { ca: await readFile(authority) } };
  const client = await connect(seedOf(cluster().node(3)), { timeout: 50_000, ...secure });
  onTestFinished(() => client.close());
  return client;
}

function envOf(node: number): Record<string, string> {
  const { isSecure, authority } = cluster();
  const { token, url } = http(node);
  return { KVORUM_URL: url, ...(isSecure && { KVORUM_TOKEN: token as string, KVORUM_TLS: authority }) };
}

/** Asks another node for each page. */
async function all(target: string, field: "items" | "entries"): Promise<Item[]> {
  const found: Item[] = [];
  for (let node = 0, cursor: string | null = ""; cursor !== null; node++) {
    const page: Record<typeof field, Item[]> & { cursor: string | null } = await http(node).json(
      `${target}&cursor=${cursor}&timeout=50000`,
    );
    found.push(...page[field]);
    ({ cursor } = page);
  }
  return found;
}

beforeAll(async () => {
  expect((await http().put("/v1/buckets/available", '{"ordered":true}')).status).toBe(200);
  expect((await http().put("/v1/buckets/consistent", '{"ordered":true,"consistency":"consistent"}')).status).toBe(200);
});

it("one cursor works in the client, over HTTP and on the command line, and only for its list (I990)", async () => {
  const client = await connected();
  const command = async (...words: string[]): Promise<{ entries: Item[]; cursor: string }> =>
    JSON.parse((await kvorum([...words, "--json"], { env: envOf(1) })).stdout);
  for (const bucket of ["paged", "paged-items"]) {
    const documents = client.documents<number>(bucket, { ordered: bucket === "paged-items", ttl: "1h" });
    await documents.putMany(["a", "b", "c", "d"].map((key) => ({ key, value: 1 })));
    const listed = async (cursor?: string) => {
      const found = [];
      for await (const entry of documents.entries({ cursor })) found.push(entry);
      return found;
    };
    const entries = await listed();
    expect(entries[0]?.sort).toBe(bucket === "paged-items" ? "" : undefined);
    const page = await http(2).json<{ entries: Item[]; cursor: string }>(
      `/v1/kv/${bucket}?values=true&limit=1&cursor=${entries[0]?.cursor}`,
    );
    const printed = await command("entries", bucket, "--limit", "1", "--cursor", page.cursor);
    const rest = [...page.entries, ...printed.entries, ...(await listed(printed.cursor))];
    expect(rest.map(({ key }) => key)).toEqual(entries.slice(1).map(({ key }) => key));
    for (const list of [
      `kv/${bucket}?`,
      `kv/${bucket}?values=true&prefix=a&`,
      "kv/other?values=true&",
      "ranges/available/k?",
    ]) {
      const reply = await http().get(`/v1/${list}cursor=${page.cursor}`);
      expect([list, reply.status, jsonOf(reply)]).toMatchObject([list, 400, { type: "urn:kvorum:bad-parameter" }]);
    }
  }
});

it.each(["available", "consistent"])("%s: ranges and entries, page by page through every node", async (bucket) => {
  const sorts = ["", "1 +", "10", "9", "a", "a/b", "b", "\uff5e", "😀"];
  await batch([...sorts, "gone"].toReversed().map((sort) => ({ op: "put", bucket, key: "k", sort, value: sort })));
  await http(1).delete(item(bucket, "k", "gone"));
  await http(2).put(item(bucket, "other", "a"), "x");
  const range = async (query: string): Promise<string[]> =>
    (await all(`/v1/ranges/${bucket}/k?limit=2&${query}`, "items")).map(({ sort }) => sort);
  expect(await range("prefix=&start=&end=")).toEqual(sorts);
  expect(await range("reverse=true&start=10&end=b&r=quorum")).toEqual(["a/b", "a", "9", "10"]);
  expect(await range("prefix=a")).toEqual(["a", "a/b"]);
  expect((await http(3).get(item(bucket, "k", "1 +"))).body.toString()).toBe("1 +");
  expect((await all(`/v1/kv/${bucket}?values=true&limit=4`, "entries")).length).toBe(sorts.length + 1);

  const [{ key, sort, context, etag, siblings }] = (await all(`/v1/kv/${bucket}?values=true&prefix=o`, "entries")) as [
    Item,
  ];
  expect([key, sort, siblings]).toMatchObject(["other", "a", [{ value: "x" }]]);
  const basis = bucket === "available" ? { "kvorum-context": context } : { "if-match": etag };
  expect((await http().put(item(bucket, key, sort), "y", basis)).headers["kvorum-siblings"]).toBe("1");
});

it("a batch answers each operation on its own, and writes once when it is sent again (I437)", async () => {
  const plain = { bucket: "plain", key: "k" };
  const register = { bucket: "consistent", key: "b", sort: "s" };
  const operations = [
    { op: "put", ...plain, value: "one" },
    { op: "put", ...plain, value: "/wA=", encoding: "base64" },
    { op: "get", ...plain },
    { op: "put", ...register, value: "v", ifAbsent: true },
    { op: "put", ...register, value: "w", ifAbsent: true },
    { op: "get", ...register },
    { op: "get", ...register, sort: "none" },
    { op: "put", ...plain, sort: "s", value: "v" },
    { op: "put", ...plain, ifMatch: "*", value: "v" },
    { op: "put", ...plain, context: "!", value: "v" },
    { op: "put", ...plain, value: "v".repeat(1024 * 1024 + 1) },
    { op: "set", ...plain },
  ];
  for (const node of [0, 1]) {
    const results = await batch(operations, { "idempotency-key": "twice" }, node);
    expect(results.map(({ status }) => status)).toEqual([204, 204, 300, 204, 412, 200, 404, 400, 400, 400, 413, 400]);
    expect([results[2]?.siblings.length, results[5]?.etag]).toEqual([2, results[3]?.etag]);
  }
  const reads = Array.from({ length: 1001 }, (_, at) => ({ op: "get", bucket: "plain", key: `${at}` }));
  expect((await http().send("POST", "/v1/batch", {}, JSON.stringify({ operations: reads }))).status).toBe(400);
  expect((await batch(reads.slice(1))).filter(({ status }) => status === 404)).toHaveLength(1000);
});

it("every route refuses a sort key in a bucket that is not ordered (I436)", async () => {
  await http().put("/v1/buckets/registers", '{"consistency":"consistent"}');
  const transaction = { operations: [{ op: "delete", bucket: "registers", key: "k", sort: "s" }] };
  const replies = await Promise.all([
    ...["GET", "PUT", "PATCH", "DELETE"].map((method) => http().send(method, item("plain", "k", ""))),
    ...["kv/plain/k/explain", "kv/plain/k/history", "conflicts/plain/k"].map((path) =>
      http().get(`/v1/${path}?sort=s`),
    ),
    http().get("/v1/ranges/plain/k"),
    http().send("POST", "/v1/transactions", {}, JSON.stringify(transaction)),
  ]);
  for (const reply of replies)
    expect(jsonOf(reply)).toMatchObject({ status: 400, detail: expect.stringContaining("is not ordered") });
});

it.each(["available", "consistent"])("%s: a retry may name the empty sort key or leave it out", async (name) => {
  const client = await connected();
  const bucket =
    name === "available" ? client.bucket(name, { codec: text() }) : client.consistentBucket(name, { codec: text() });
  const first = await bucket.put("alone", "v", { idempotencyKey: name });
  expect(await bucket.put({ key: "alone", sort: "" }, "v", { idempotencyKey: name })).toEqual(first);
  await http().delete(kv(name, "alone"));
});

it("the client, an import and an export reach the same items over the peer protocol", async () => {
  const client = await connected();
  const env = envOf(0);
  const bucket = client.bucket("available", { codec: text(), resolve: () => "siblings" });
  const entries = Array.from({ length: 40 }, (_, at) => ({ key: "many", sort: `${100 + at}`, value: `${at}` }));
  await bucket.putMany(entries);
  await bucket.put("many", "first");
  expect((await http().get(item("available", "many", ""))).body.toString()).toBe("first");

  const { stdout } = await kvorum(["export", "available", "--prefix", "many", "--settings"], { env });
  expect((await kvorum(["import", "copy", "-", "--blind"], { env, stdin: stdout })).code).toBe(0);
  const copied = [];
  const copy = client.bucket("copy", { codec: text(), resolve: () => "siblings" });
  for await (const { sort, value } of copy.collection("many").range({ pageSize: 7 })) copied.push([sort, value]);
  expect(copied).toEqual([["", "first"], ...entries.map(({ sort, value }) => [sort, value])]);
});

it.runIf(process.env["KVORUM_TEST_SECURE"] !== undefined)("a token's rights apply to each of them (I439)", async () => {
  const tokenWith = async (right: string): Promise<Headers> => {
    const order = JSON.stringify({ name: right, rights: [right], buckets: ["available"] });
    const { token } = jsonOf<{ token: string }>(await http().send("POST", "/v1/tokens", {}, order));
    const headers = { authorization: `Bearer ${token}` };
    await until("the token is known", async () => (await http().get("/no/path", headers)).status === 404);
    return headers;
  };
  const operations = [
    { op: "get", bucket: "available", key: "none" },
    { op: "delete", bucket: "available", key: "none" },
    { op: "get", bucket: "consistent", key: "none" },
  ];
  const statuses = async (headers: Headers): Promise<number[]> => [
    (await http().get("/v1/ranges/available/k", headers)).status,
    (await http().get("/v1/kv/available?values=true", headers)).status,
    ...(await batch(operations, headers)).map(({ status }) => status),
  ];
  expect(await statuses(await tokenWith("read"))).toEqual([200, 403, 404, 403, 403]);
  expect(await statuses(await tokenWith("list"))).toEqual([403, 403, 403, 403, 403]);
  expect(await statuses(await tokenWith("write"))).toEqual([403, 403, 403, 204, 403]);
});
