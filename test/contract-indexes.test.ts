// tier: short
/** Indexes on real processes: the client, HTTP and the command line define and search the same ones. */
import { readFile } from "node:fs/promises";
import { connect, json, type Kvorum } from "kvorum";
import { afterAll, beforeAll, expect, it } from "vitest";
import { useContractCluster } from "./support/cluster.js";
import { jsonOf, type Http } from "./support/http.js";
import { kvorum } from "./support/program.js";
import { seedOf } from "./support/seeds.js";

interface Page {
  readonly entries: readonly { readonly key: string; readonly sort?: string }[];
  readonly cursor: string;
}

// With four members, none has all documents.
const cluster = useContractCluster({ count: 4 });
const http = (index: number): Http => cluster().node(index).http;
let client: Kvorum;

async function command<Printed>(...words: string[]): Promise<Printed> {
  const { isSecure, authority } = cluster();
  const { token, url } = http(1);
  const env = { KVORUM_URL: url, ...(isSecure && { KVORUM_TOKEN: token as string, KVORUM_TLS: authority }) };
  const { code, stdout, stderr } = await kvorum([...words, "--json"], { env });
  expect(code, stderr).toBe(0);
  return JSON.parse(stdout) as Printed;
}

async function all<T>(results: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const result of results) found.push(result);
  return found;
}

beforeAll(async () => {
  const { isSecure, authority } = cluster();
  const secure = isSecure && { token: http(0).token, tls: { ca: await readFile(authority) } };
  client = await connect(seedOf(cluster().node(3)), { timeout: 50_000, ...secure });
});
afterAll(() => client.close());

it("one cursor of a find works in the client, over HTTP and on the command line (I1000, I1007)", async () => {
  const todos = client.documents<{ tags: string[]; due: number }>("todos");
  for (const [key, due] of Object.entries({ a: 10, b: 9, c: 9, d: -1, e: 11 }))
    await todos.put(key, { tags: key === "e" ? ["work"] : ["home", "work"], due });
  await client.configure("todos", { indexes: { byTag: { paths: ["/tags/*", "/due"] } } });

  const found = await all(todos.find("byTag", { equal: ["home"] }));
  expect(found.map(({ key }) => key)).toEqual(["d", "b", "c", "a"]);
  const search = (tag: string): string =>
    `/v1/indexes/todos/byTag?equal=${encodeURIComponent(`["${tag}"]`)}&limit=1&cursor=${found[0]?.cursor}&timeout=50000`;
  const page = await http(2).json<Page>(search("home"));
  const printed = await command<Page>(
    ..."find todos byTag --timeout 50s --equal home --limit 1 --cursor".split(" "),
    page.cursor,
  );
  const last = await all(todos.find("byTag", { equal: ["home"], cursor: printed.cursor }));
  expect([...page.entries, ...printed.entries, ...last].map(({ key }) => key)).toEqual(["b", "c", "a"]);

  expect(jsonOf(await http(0).get(search("work")))).toMatchObject({ type: "urn:kvorum:bad-parameter" });
  await expect(all(todos.find("byDue"))).rejects.toMatchObject({ code: "not-found" });
});

it("HTTP and the command line define the indexes of a consistent bucket, and a local one shows one key (I1004)", async () => {
  const settings = { consistency: "consistent", ordered: true, indexes: { byDone: { paths: ["/done"] } } };
  expect((await http(0).put("/v1/buckets/tasks", JSON.stringify(settings))).status).toBe(200);
  await command("bucket", "tasks", "--local-index", "byDue=/done,/due");
  const tasks = client.consistentBucket("tasks", { codec: json<{ done: boolean; due: string }>() });
  await client.transaction(async (tx) => {
    tx.put(tasks, { key: "ada", sort: "milk" }, { done: false, due: "2027-01-20" });
    tx.put(tasks, { key: "ada", sort: "taxes" }, { done: false, due: "2027-05-31" });
    tx.put(tasks, { key: "adam", sort: "tea" }, { done: false, due: "2027-01-10" });
  });

  const milk = [{ key: "ada", sort: "milk" }];
  expect(await all(tasks.collection("ada").find("byDue", { equal: [false], end: "2027-02" }))).toMatchObject(milk);
  const printed = await command<Page>(
    ..."find tasks byDue --timeout 50s --key ada --equal false --end 2027-02".split(" "),
  );
  expect(printed.entries).toMatchObject(milk);
  expect((await all(tasks.find("byDone", { equal: [false] }))).map(({ sort }) => sort)).toEqual([
    "milk",
    "taxes",
    "tea",
  ]);
  expect(await http(2).json("/v1/indexes/tasks")).toMatchObject({
    indexes: [
      { name: "byDone", paths: ["/done"], local: false },
      { name: "byDue", paths: ["/done", "/due"], local: true },
    ],
  });
});
