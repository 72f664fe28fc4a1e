// tier: more
/** Purges and `delete --prefix` on real nodes (I1773), exports with conflicts, and what a node without tokens refuses. */
import { readFile } from "node:fs/promises";
import { connect, json, type Kvorum } from "@kvorum/client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum, spawnKvorum } from "./support/program.js";
import { configure, entriesOf, JSON_TYPE, run, set } from "./support/restoring.js";
import { until } from "./support/until.js";

useProcesses("n4");

const cluster = useCluster({ count: 4 });
const http = () => cluster().node(0).http;
const env = () => ({ KVORUM_URL: http().url });
const cli = (line: string, stdin?: string) => kvorum(line.split(" "), { env: env(), stdin });
const historyOf = async (path: string) =>
  jsonOf<{ versions: { value: string }[] }>(await http().get(path)).versions.map(({ value }) => value);

let client: Kvorum;
beforeAll(async () => {
  client = await connect([cluster().node(1).peer], { timeout: 60_000 });
});
afterAll(() => client.close());

async function dispute(bucket: string, key: string): Promise<void> {
  const carts = client.documents<{ address: string }>(bucket);
  await carts.put(key, { address: "" });
  for (const [at, read] of [await carts.get(key), await carts.get(key)].entries())
    await carts.put(key, { address: `SECRET ${at}` }, { base: read });
}

test.each<[string, (key: string) => Promise<unknown>]>([
  ["documents", (key) => client.documents("carts").delete(key, { purge: true })],
  ["a bucket", (key) => client.bucket("carts", { codec: json() }).delete(key, { purge: true })],
  ["a read that found nothing", (key) => client.documents("carts").delete(key, { purge: true, context: undefined })],
  ["HTTP", (key) => http().delete(`${kv("carts", key)}?purge=true`)],
  ["the command line", (key) => cli(`delete carts ${key} --purge`)],
])("a purge by %s erases what a delete has left in the history", async (name, purge) => {
  const key = name.replaceAll(" ", "-");
  await dispute("carts", key);
  await client.documents("carts").delete(key);
  expect(await historyOf(`${kv("carts", key)}/history`)).toHaveLength(2);
  await purge(key);
  expect(await historyOf(`${kv("carts", key)}/history`)).toEqual([]);
});

test.each([
  ["one", "one --purge"],
  ["tenant/two", "--prefix tenant/ --purge --yes"],
])("the copy for the undo of a decision about %s goes too", async (key, purge) => {
  const copies = async () =>
    JSON.stringify((await entriesOf(http(), "_kvorum")).map(({ siblings }) => siblings.map(textOf)));
  const textOf = ({ value, encoding }) => Buffer.from(value, encoding === "base64" ? "base64" : "utf8").toString();
  await dispute("decided", key);
  expect((await cli(`resolve decided ${key} --merge --prefer newest`)).code).toBe(0);
  expect(await copies()).toContain("SECRET");
  expect((await cli(`delete decided ${purge}`)).code).toBe(0);
  await until("the copy is gone", async () => !/SECRET|decided/.test(await copies()));
});

test("--prefix deletes a tenant with its collections and index entries, while a node is down, and can be repeated", async () => {
  await configure(http(), "orders", { ordered: true, conflicts: "lww", indexes: { byN: { paths: ["/n"] } } });
  const itemOf = (key: string, n: number) => `${kv("orders", key)}?sort=${n}`;
  const keys = ["acme/", "acme/ada", "acme/bob", "acme/gone", "acmes/cy"];
  for (const key of keys)
    for (const n of [1, 2]) for (const text of ["old", "new"]) await set(http(), itemOf(key, n), { n, text });
  for (const n of [1, 2]) await http().delete(itemOf("acme/gone", n));
  const left = async () => (await entriesOf(http(), "orders")).map(({ key }) => key).sort();

  const dry = await cli("delete orders --prefix acme/ --dry-run");
  expect([dry.stdout.toString().trim().split("\n").length, dry.stderr]).toEqual([6, "would delete 6 items\n"]);
  expect(await cli("delete orders --prefix acme/")).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--yes"),
  });
  for (const line of ["--prefix= --yes", "acme/ada --prefix acme/ --yes", "acme/ada --dry-run", "--yes"])
    expect([line, (await cli(`delete orders ${line}`)).code]).toEqual([line, 2]);
  expect(await left()).toHaveLength(8);

  const down = cluster().node(3);
  await down.kill();
  await cluster().sees(down.name, "down");
  const purge = ["delete", "orders", "--prefix", "acme/", "--purge", "--yes"];
  expect(await run(purge, env())).toMatchObject({ code: 0, deleted: 6, purged: true });
  await down.start();
  await cluster().settled();
  expect(await left()).toEqual(["acmes/cy", "acmes/cy"]);
  const lengths = keys.map(async (key) => (await historyOf(`${kv("orders", key)}/history?sort=1`)).length);
  expect(await Promise.all(lengths)).toEqual([0, 0, 0, 0, 1]);
  await until("the index has only the other tenant", async () => {
    const found = await http().get("/v1/indexes/orders/byN");
    return found.status === 200 && !found.body.includes('"acme/');
  });
  expect(await run(purge, env())).toMatchObject({ code: 0, deleted: 0 });
});

test.each([
  ["available", {}],
  ["consistent", { consistency: "consistent" }],
])(
  "I2901: a purge of a collection in a bucket that is %s is refused, and one of an item is not",
  async (kind, settings) => {
    const bucket = `diaries-${kind}`;
    await configure(http(), bucket, { ordered: true, ...settings });
    for (const sort of ["", "a", "b"]) await set(http(), `${kv(bucket, "acme/")}?sort=${sort}`, { sort });
    const handle = kind === "available" ? client.documents(bucket) : client.consistentBucket(bucket, { codec: json() });
    const refusal = expect.stringContaining("a purge needs the sort key of an item");
    await expect(handle.delete("acme/", { purge: true })).rejects.toMatchObject({
      code: "bad-parameter",
      message: refusal,
    });
    expect(jsonOf(await http().delete(`${kv(bucket, "acme/")}?purge=true`))).toMatchObject({
      status: 400,
      detail: refusal,
    });
    expect(await cli(`delete ${bucket} acme/ --purge`)).toMatchObject({ code: 2, stderr: refusal });
    expect(await entriesOf(http(), bucket)).toHaveLength(3);

    await handle.collection("acme/").delete("a", { purge: true });
    expect(await entriesOf(http(), bucket)).toHaveLength(2);
    expect((await cli(`delete ${bucket} --prefix acme --purge --yes`)).code).toBe(0);
    expect(await entriesOf(http(), bucket)).toEqual([]);
  },
);

test.each<[string, (key: string) => Promise<unknown>]>([
  ["client", (key) => client.consistentBucket("vault", { codec: json() }).delete(key, { purge: true })],
  ["http", (key) => http().delete(`${kv("vault", key)}?purge=true`)],
])("I2900: after a purge by %s in a consistent bucket, a repeated patch has no value", async (key, purge) => {
  await configure(http(), "vault", { consistency: "consistent" });
  const headers = { "content-type": "application/merge-patch+json", "idempotency-key": key };
  const patch = async () => (await http().send("PATCH", kv("vault", key), headers, '{"pin":"SECRET"}')).body.toString();
  expect(await patch()).toContain("SECRET");
  await purge(key);
  expect(await patch()).toMatch(/^(?!.*SECRET).*outcome-unknown/);
});

test("--prefix and --purge work in a consistent bucket", async () => {
  const seats = client.consistentBucket("seats", { codec: json() });
  for (const key of ["a/1", "a/2", "b/1", "b/2"]) await seats.put(key, 1);
  await seats.delete("b/2", { purge: true });
  expect((await cli("delete seats --prefix a/ --purge --yes")).code).toBe(0);
  expect((await entriesOf(http(), "seats")).map(({ key }) => key)).toEqual(["b/1"]);
});

test("an export has a key with a conflict, and its import has the same conflict", async () => {
  await dispute("exported", "cart");
  const { code, stdout } = await cli("export exported");
  expect([code, (await cli("import copy -", stdout.toString())).code]).toEqual([0, 0]);
  const [original, copy] = await Promise.all(["exported", "copy"].map((name) => client.documents(name).get("cart")));
  const conflictsOf = (read) =>
    read.questions.map(({ path, ancestor, candidates }) => [path, ancestor, candidates.map(({ value }) => value)]);
  expect(conflictsOf(original)).toEqual([["/address", expect.anything(), ["SECRET 0", "SECRET 1"]]]);
  expect(conflictsOf(copy)).toEqual(conflictsOf(original));
});

test.each(["", "\n\n"])("an import of %j says that it was empty", async (input) => {
  expect(await cli("import copy -", input)).toMatchObject({ code: 0, stderr: expect.stringContaining("is empty") });
});

test.each(["X-Forwarded-For", "Forwarded", "X-Real-IP", "Via"])("I1771: a request with %s is refused", async (name) => {
  const headers = { ...JSON_TYPE, [name]: "192.0.2.1" };
  const order = JSON.stringify({ name: "eve", rights: ["administer"] });
  for (const reply of [
    await http().get(kv("carts", "k"), headers),
    await http().send("POST", "/v1/tokens", headers, order),
  ])
    expect([reply.status, reply.body.toString()]).toEqual([403, expect.stringContaining("--auth")]);
  expect((await http().get("/health/ready", headers)).status).toBe(200);
});

test("no grant key can be made where grants are not checked", async () => {
  const { code, stderr } = await cli("token create app --right read --grants");
  expect([code === 0, stderr]).toEqual([false, expect.stringContaining("--auth")]);
});

test.each([["--token", "TOKEN"], ["--token=TOKEN"]])("%s does not stay in the list of processes", async (...given) => {
  const token = `kvorum_${"1f".repeat(26)}`;
  const child = spawnKvorum(["watch", "carts", ...given.map((each) => each.replace("TOKEN", token))], { env: env() });
  onTestFinished(() => void child.kill());
  await until("the title is set", async () =>
    /watch carts --token.\*/.test(await readFile(`/proc/${child.pid}/cmdline`, "utf8")),
  );
  expect(await readFile(`/proc/${child.pid}/cmdline`, "utf8")).not.toContain("1f1f");
});
