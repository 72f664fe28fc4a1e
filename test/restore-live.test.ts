// tier: more
/** One bucket or table comes back from a backup into three running members (I971–I973). All tests but the last two restore from one backup. */
import { once } from "node:events";
import { cp, mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, json, resolvers } from "@kvorum/client";
import { beforeAll, expect, it, onTestFinished } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useCluster } from "./support/cluster.js";
import { jsonOf, kv, type Http } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { kvorum, restoreInProcess, spawnKvorum } from "./support/program.js";
import { configure, contentOf, dynamodb, entriesOf, expectDone, JSON_TYPE, run, set } from "./support/restoring.js";
import type { Answer } from "./support/restoring.js";
import { until } from "./support/until.js";

useProcesses("n3");

const cluster = useCluster({ hasDynamodb: true });
const http = (): Http => cluster().node(0).http;
const path = (name: string): string => join(cluster().folder, name);
const env = () => ({ TMPDIR: path("tmp"), KVORUM_URL: http().url });
const restoreFrom = (place: string, ...flags: string[]) =>
  run(["restore", "--from", path(place), ...flags], env(), restoreInProcess);
const restore = (...flags: string[]) => restoreFrom("place", ...flags);
const REPLACE = ["--replace", "--yes"];
const call = (operation: string, request: object) => dynamodb(cluster().node(0), operation, request);
const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
/** More than one page. */
const MANY = 2_100;

const hash = (AttributeName: string) => ({ AttributeName, KeyType: "HASH" });
const defined = (types: object) =>
  Object.entries(types).map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
const byState = { IndexName: "byState", KeySchema: [hash("state")], Projection: { ProjectionType: "ALL" } };
const tableOf = (TableName: string, more: object = {}) => ({
  TableName,
  BillingMode: "PAY_PER_REQUEST",
  AttributeDefinitions: defined({ user: "S", at: "N", state: "S" }),
  KeySchema: [hash("user"), { AttributeName: "at", KeyType: "RANGE" }],
  GlobalSecondaryIndexes: [byState],
  ...more,
});
const keyOf = (at: number) => ({ user: { S: "ada" }, at: { N: `${at}` } });
const order = (at: number, more: object = {}) => ({
  ...keyOf(at),
  state: { S: at % 2 === 0 ? "paid" : "open" },
  ...more,
});

async function tableContent(TableName: string): Promise<Answer> {
  const { Table } = await call("DescribeTable", { TableName });
  const { KeySchema, AttributeDefinitions, StreamSpecification, DeletionProtectionEnabled } = Table;
  const paid = { KeyConditionExpression: "#s = :s", ExpressionAttributeNames: { "#s": "state" } };
  const query = { TableName, IndexName: "byState", ...paid, ExpressionAttributeValues: { ":s": { S: "paid" } } };
  return {
    KeySchema,
    AttributeDefinitions,
    StreamSpecification,
    DeletionProtectionEnabled,
    ...(await call("ListTagsOfResource", { ResourceArn: Table.TableArn })),
    ...(await call("DescribeTimeToLive", { TableName })),
    items: (await call("Scan", { TableName }))["Items"].filter((item: Answer) => item["until"] === undefined),
    paid: (await call("Query", query))["Count"],
  };
}

async function eventsOf(TableName: string): Promise<string[]> {
  const StreamArn = (await call("DescribeTable", { TableName }))["Table"].LatestStreamArn;
  const events: string[] = [];
  for (const { ShardId } of (await call("DescribeStream", { StreamArn }))["StreamDescription"].Shards) {
    const iterator = await call("GetShardIterator", { StreamArn, ShardId, ShardIteratorType: "TRIM_HORIZON" });
    for (const { eventName, dynamodb: record } of (await call("GetRecords", iterator))["Records"])
      events.push(`${eventName} ${record.Keys.at.N}`);
  }
  return events.sort();
}

/** Leaves the key with two siblings, whose merge under `sum` is 13. */
async function race(bucket: string, key: string): Promise<void> {
  await set(http(), kv(bucket, key), { n: 10 });
  const { context } = await http().envelope(kv(bucket, key));
  const headers = { "kvorum-context": context, "kvorum-expires": `${Date.now() + 3_600_000}` };
  for (const n of [11, 12]) await set(http(), kv(bucket, key), { n }, headers);
}

const merged = async (bucket: string, key: string) => jsonOf(await http().get(`${kv(bucket, key)}?siblings=document`));
const dotsOf = async (bucket: string) =>
  Object.fromEntries(
    (await entriesOf(http(), bucket)).map(({ key, siblings }) => [key, siblings.map(({ dot }) => dot)]),
  );

/** Clients that write other buckets, with transactions too, until the returned function is called. */
function startLoad(): () => Promise<number> {
  let isStopped = false;
  let written = 0;
  const clients = [0, 1, 2].map(async (at) => {
    const { http: own } = cluster().node(at);
    for (; !isStopped; await sleep(count(250, 20))) {
      await set(own, kv("busy", `k${written++}`), 1);
      const operations = ["a", "b"].map((key) => ({
        op: "put",
        bucket: "ledger",
        key: `${key}${at}`,
        value: `${written}`,
      }));
      const reply = await own.send("POST", "/v1/transactions", JSON_TYPE, JSON.stringify({ operations }));
      expect(reply.status, reply.body.toString()).toBe(200);
    }
  });
  return async () => {
    isStopped = true;
    await Promise.all(clients);
    return written;
  };
}

const saved: Record<string, Answer> = {};
let backupName: string;
/** When a value of `carts` and an item of `Orders` expire. */
let expiresAtMs: number;

beforeAll(async () => {
  await mkdir(path("tmp"));
  const settings = {
    carts: { merge: { "/n": "sum" }, ttl: 86_400, changes: "values" },
    notes: { merge: { "/n": "sum" }, indexes: { byN: { paths: ["/n"] }, byOwner: { paths: ["/owner"] } } },
    prices: { conflicts: "lww", r: 1 },
    sales: { ordered: true },
    seats: { consistency: "consistent", ordered: true, ttl: 86_400 },
    ledger: { consistency: "consistent", indexes: { byEmail: { paths: ["/email"], unique: true } } },
  };
  for (const [bucket, each] of Object.entries(settings)) await configure(http(), bucket, each);
  for (const key of ["ada", "bob"]) await set(http(), kv("ledger", key), { email: key });
  for (const at of range(20)) {
    await set(http(), kv("carts", `k${at}`), { n: 10, name: "saved" }, at % 2 === 0 ? { "kvorum-ttl": "none" } : {});
    await set(http(), kv("prices", `k${at}`), at);
    for (const bucket of ["sales", "seats"]) await set(http(), `${kv(bucket, `k${at % 3}`)}?sort=${at || ""}`, at);
  }
  await http().put(kv("carts", "a/ü"), Buffer.from([0, 255]), { "content-type": "image/x-test" });
  for (const key of ["raced", "raced too"]) await race("carts", key);
  await race("notes", "summed");
  for (const key of ["deleted", "deleted too"]) {
    await set(http(), kv("notes", key), { n: 1 });
    const context = { "kvorum-context": (await http().envelope(kv("notes", key))).context };
    await http().send("DELETE", kv("notes", key), context);
    await set(http(), kv("notes", key), { n: 2 }, context);
  }

  const stream = { StreamSpecification: { StreamEnabled: true, StreamViewType: "KEYS_ONLY" } };
  await call("CreateTable", tableOf("Orders", { ...stream, Tags: [{ Key: "team", Value: "shop" }] }));
  await call("UpdateTimeToLive", {
    TableName: "Orders",
    TimeToLiveSpecification: { Enabled: true, AttributeName: "until" },
  });
  const bare = { GlobalSecondaryIndexes: undefined, AttributeDefinitions: defined({ user: "S", at: "N" }) };
  await call("CreateTable", tableOf("Carts", { ...bare, Tags: [{ Key: "kvorum:writes", Value: "available" }] }));
  for (const TableName of ["Orders", "Carts"])
    for (const at of range(4)) await call("PutItem", { TableName, Item: order(at) });
  // This item is older than the index, whose key it does not fit.
  await call("PutItem", { TableName: "Carts", Item: order(5, { state: { N: "1" } }) });
  const added = { AttributeDefinitions: defined({ state: "S" }), GlobalSecondaryIndexUpdates: [{ Create: byState }] };
  await call("UpdateTable", { TableName: "Carts", ...added });
  const versions = ["red", "blue"].map((S) => ({ item: order(7, { colour: { S } }) }));
  await http().send("POST", "/v1/tables/Carts/restore", JSON_TYPE, JSON.stringify({ writes: [{ versions }] }));
  for (const table of ["Orders", "Carts"])
    saved[table] = await until("the index has the items", () =>
      tableContent(table).then((all) => all["paid"] === 2 && all),
    );
  for (const bucket of Object.keys(settings)) saved[bucket] = await contentOf(http(), bucket);

  const stopLoad = startLoad();
  // The two values must outlive the backup. On a busy machine, that takes a longer life.
  for (let lifeMs = 3_000; ; lifeMs *= 2) {
    expiresAtMs = Math.ceil((Date.now() + lifeMs) / 1_000) * 1_000;
    await set(http(), kv("carts", "short"), 1, { "kvorum-expires": `${expiresAtMs}` });
    await call("PutItem", { TableName: "Orders", Item: order(9, { until: { N: `${expiresAtMs / 1_000}` } }) });
    await rm(path("place"), { recursive: true, force: true });
    const backup = await run(["backup", "--to", path("place")], env());
    expectDone(backup);
    backupName = backup["name"];
    if (Date.now() < expiresAtMs) break;
  }
  await stopLoad();
});

it("under load, a bucket that a script has spoiled and a deleted table equal the backup again", async () => {
  const stopLoad = startLoad();
  const dots = await dotsOf("carts");
  await configure(http(), "carts", { merge: null, ttl: null, conflicts: "lww" });
  for (const key of ["k0", "k1", "raced", "new", "new too", "short"]) await set(http(), kv("carts", key), { n: 0 });
  await http().delete(kv("carts", "k2"));
  await call("DeleteTable", { TableName: "Orders" });
  await set(http(), kv("prices", "k0"), "newer than the backup");
  const spoiled = await contentOf(http(), "carts");
  const others = await dotsOf("prices");
  await sleep(Math.max(0, expiresAtMs - Date.now()));

  expect(await restore("--bucket", "carts")).toMatchObject({ code: 1, type: "urn:kvorum:not-empty" });
  expect(await restore("--bucket", "carts", "--replace")).toMatchObject({
    code: 2,
    detail: expect.stringContaining("--yes"),
  });
  const counts = { added: 1, deleted: 3, expired: 1 };
  const tried = await restore("--bucket", "carts", "--dry-run");
  expectDone(tried, counts);
  expect(tried["stderr"]).toMatch(/set +ttl: none → 86400[^]*delete +3 keys[^]*skip +1 value that expired/);
  expect(await contentOf(http(), "carts")).toEqual(spoiled);

  expectDone(await restore("--bucket", "carts", ...REPLACE), { ...counts, overwritten: 3, unchanged: 19 });
  expectDone(await run(["restore", "--from", path("place"), "--table", "Orders"], env()), { added: 4, expired: 1 });
  const written = await stopLoad();
  expect(await contentOf(http(), "carts")).toEqual(saved["carts"]);
  expect(await merged("carts", "raced")).toEqual({ n: 13 });
  expect(await dotsOf("carts")).toMatchObject({ k3: dots["k3"], "raced too": dots["raced too"] });
  expect(await tableContent("Orders")).toEqual(saved["Orders"]);
  expect(await dotsOf("prices")).toEqual(others);
  expect((await entriesOf(http(), "busy")).length).toBeGreaterThanOrEqual(written);
  expect(await readdir(path("tmp"))).toEqual([]);

  // The new stream has none of the restored items.
  await call("PutItem", { TableName: "Orders", Item: order(11) });
  await until("the stream has the next write", async () => (await eventsOf("Orders")).length > 0);
  expect(await eventsOf("Orders")).toEqual(["INSERT 11"]);
});

it("a client that read before the restore adds its increment to the restored number", async () => {
  const client = await connect([cluster().node(0).peer]);
  onTestFinished(() => client.close());
  type Cart = { n: number; name?: string };
  const bucket = client.bucket("carts", { codec: json<Cart>(), resolve: resolvers.threeWay() });
  const documents = client.documents<Cart>("carts");
  const keys = ["k4", "k5", "k6", "k7", "raced", "k8"];
  for (const key of keys)
    await documents.update(key, (cart) => ({ ...cart, n: 500, ...(cart?.name && { name: "script" }) }));
  const form = await documents.get("k4");
  const read = await bucket.get("k5");
  const overHttp = await http().envelope(kv("carts", "k6"));
  const ofRaced = await documents.get("raced");
  const ofDeleted = await documents.get("k8");
  await documents.delete("k8");
  expectDone(await restore("--bucket", "carts", ...REPLACE), { added: 1, overwritten: 5 });

  const raised = { n: 501, name: "script" };
  await documents.put("k4", raised, { context: form?.context });
  await bucket.put("k5", raised, { context: read?.context });
  await set(http(), kv("carts", "k6"), raised, { "kvorum-context": overHttp.context });
  await documents.update("k7", (cart) => ({ ...cart, n: (cart?.n ?? 0) + 1 }));
  await documents.put("raced", { n: 501 }, { context: ofRaced?.context });
  await documents.put("k8", raised, { context: ofDeleted?.context });
  const now = await Promise.all(keys.map(async (key) => [key, await documents.get(key)] as const));
  const shown = Object.fromEntries(now.map(([key, got]) => [key, [got?.value, got?.questions.length]]));
  const next = [{ n: 11, name: "saved" }, 0];
  expect(shown).toEqual({ k4: next, k5: next, k6: next, k7: next, raced: [{ n: 14 }, 0], k8: next });
});

it.each([
  ["prices", "was changed", undefined],
  ["sales", "was made again as another kind", { consistency: "consistent" }],
  ["seats", "was made again as a plain one", { conflicts: "lww" }],
])("the bucket %s comes back after it %s", async (bucket, _, remade) => {
  if (remade !== undefined) {
    await http().delete(`/v1/buckets/${bucket}`);
    await configure(http(), bucket, remade);
  }
  for (const key of ["k1", "new"]) await set(http(), kv(bucket, key), "spoiled");
  expectDone(await restore("--bucket", bucket, ...REPLACE), { recreated: remade !== undefined });
  expect(await contentOf(http(), bucket)).toEqual(saved[bucket]);
});

it("indexes find the restored values, and a conflict with a delete that is not restored is named", async () => {
  await configure(http(), "notes", { indexes: { byN: { paths: ["/other"] }, byOwner: { paths: ["/owner"] } } });
  for (const key of ["summed", "deleted"]) await set(http(), kv("notes", key), { n: 500 });
  const said = await restore("--bucket", "notes", ...REPLACE);
  expectDone(said, { overwritten: 2, racedDeletes: [{ key: "deleted" }] });
  expect(said["stderr"]).toMatch(/set +index byN: .*other.* → .*\n +overwrite[^]*with an edit at 1 key: deleted\./);
  const found = await run(["find", "notes", "byN", "--equal", "13"], env());
  expectDone(found, { entries: [{ key: "summed" }] });
});

it("a consistent bucket comes back with whole transactions, and with unique values that were swapped", async () => {
  for (const [key, email] of Object.entries({ new: "new", ada: "other", bob: "ada" }))
    await set(http(), kv("ledger", key), { email });
  await set(http(), kv("ledger", "ada"), { email: "bob" });
  expectDone(await restore("--bucket", "ledger", ...REPLACE), { deleted: 1 });
  const { keys } = await contentOf(http(), "ledger");
  expect(Object.keys(keys)).toHaveLength(8);
  for (const key of ["ada/", "bob/"]) expect(keys[key]).toEqual(saved["ledger"]["keys"][key]);
  for (const at of range(3)) expect(keys[`a${at}/`]).toEqual(keys[`b${at}/`]);
});

it("a changed table gets its index and TTL back, and its running stream tells the changes", async () => {
  const TableName = "Orders";
  await call("UpdateTable", { TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: "byState" } }] });
  await call("UpdateTimeToLive", { TableName, TimeToLiveSpecification: { Enabled: false, AttributeName: "until" } });
  await call("PutItem", { TableName, Item: order(0, { state: { S: "spoiled" } }) });
  expectDone(await restore("--table", TableName, ...REPLACE), {
    overwritten: 1,
    deleted: 1,
    unchanged: 3,
    recreated: false,
  });
  expect(await tableContent(TableName)).toEqual(saved[TableName]);
  await until("the stream has the restore", async () => (await eventsOf(TableName)).length === 4);
  expect(await eventsOf(TableName)).toEqual(["INSERT 11", "MODIFY 0", "MODIFY 0", "REMOVE 11"]);
});

it("an available table that was made again with another key comes back with its siblings", async () => {
  const TableName = "Carts";
  await call("DeleteTable", { TableName });
  const other = {
    AttributeDefinitions: defined({ id: "B" }),
    KeySchema: [hash("id")],
    GlobalSecondaryIndexes: undefined,
  };
  await call("CreateTable", tableOf(TableName, { ...other, DeletionProtectionEnabled: true }));
  await call("PutItem", { TableName, Item: { id: { B: "AA==" } } });
  expect(await restore("--table", TableName, ...REPLACE)).toMatchObject({
    code: 1,
    detail: expect.stringContaining("protection"),
  });
  await call("UpdateTable", { TableName, DeletionProtectionEnabled: false });
  expectDone(await restore("--table", TableName, ...REPLACE), { added: 6, deleted: 1, recreated: true });
  expect(await tableContent(TableName)).toEqual(saved[TableName]);
  const { bucket } = await http().json<Answer>("/v1/tables/Carts");
  expect((await entriesOf(http(), bucket)).map(({ siblings }) => siblings.length)).toEqual([1, 1, 1, 1, 1, 2]);
});

it("a name that the backup lacks is answered with those that it has", async () => {
  const said = await restore("--bucket", "Orders");
  expect(said).toMatchObject({
    code: 3,
    buckets: expect.arrayContaining(["carts", "seats"]),
    tables: ["Carts", "Orders"],
  });
  expect(said["detail"]).toContain("give --table Orders");
});

it.each(["missing", "damaged"])("a %s file of the backup is reported, and the target stays", async (fault) => {
  const place = path(fault);
  await cp(path("place"), place, { recursive: true });
  const folder = join(place, "files", backupName);
  const ofMember = join(folder, (await readdir(folder)).find((name) => name.endsWith("n2")) as string);
  const stored = (await readdir(ofMember)).map((name) => join(ofMember, name));
  const sizes = await Promise.all(stored.map(async (file) => (await stat(file)).size));
  const file = stored[sizes.indexOf(Math.max(...sizes))] as string;
  if (fault === "missing") await rm(file);
  else await writeFile(file, (await readFile(file)).fill(7, 100, 110));
  await set(http(), kv("prices", "k1"), fault);
  const before = await dotsOf("prices");
  const said = await restoreFrom(fault, "--bucket", "prices", ...REPLACE);
  expect(said).toMatchObject({
    code: 5,
    detail: expect.stringMatching(/is damaged: it lacks n2.*Nothing was changed/),
  });
  expect(await dotsOf("prices")).toEqual(before);
});

it("with a member down, a backup that lacks it is restored under another name", async () => {
  await cluster().node(2).kill();
  onTestFinished(async () => {
    await cluster().node(2).start();
    await cluster().settled();
  });
  expect(await run(["backup", "--to", path("partial")], env())).toMatchObject({ code: 6, state: "partial" });
  const said = await restoreFrom("partial", "--bucket", "sales", "--as", "sales-copy");
  expectDone(said, { state: "partial", stderr: expect.stringMatching(/lacks n3.*have every write/) });
  expect(await contentOf(http(), "sales-copy")).toEqual(saved["sales"]);
  expectDone(await restoreFrom("partial", "--table", "Orders", "--as", "Copy"));
  expect(await tableContent("Copy")).toEqual(saved["Orders"]);
});

// The last test, because every later restore would have to open its many keys.
it("after kill -9 nothing stays behind, and the same command finishes from the same backup", async () => {
  await configure(http(), "many", { merge: { "/n": "sum" } });
  for (const key of ["raced", "raced too"]) await race("many", key);
  const lines = range(MANY).map((n) => `${JSON.stringify({ key: `k${n}`, value: { n } })}\n`);
  expectDone(await kvorum(["import", "many", "-", "--concurrency", "32"], { env: env(), stdin: lines.join("") }));
  const { settings, keys } = await contentOf(http(), "many");
  const backUp = () => run(["backup", "--to", path("large")], env());
  const backup = await backUp();
  expectDone(backup);
  const client = await connect([cluster().node(0).peer]);
  onTestFinished(() => client.close());
  const earlier = await client.documents("many").get("k100");
  await http().delete("/v1/buckets/many");
  const args = ["restore", "--from", path("large"), "--bucket", "many"];
  const child = spawnKvorum(args, { env: env() });
  await until(
    "the first keys are written",
    async () => (await http().json<Answer>("/v1/kv/many?limit=1"))["keys"].length > 0,
    240_000,
  );
  child.kill("SIGKILL");
  expect(await once(child, "close")).toEqual([null, "SIGKILL"]);
  await until("the temporary folder is gone", async () => (await readdir(path("tmp"))).length === 0);

  // Meanwhile a client writes, and a newer backup is taken. A power cut has left a folder, whose process id is in use again.
  await set(http(), kv("many", "k1"), { n: -1 });
  expectDone(await backUp());
  await mkdir(join(path("tmp"), `kvorum-rehearsal-${process.pid}-abcdef`));
  await writeFile(join(path("tmp"), `kvorum-rehearsal-${process.pid}-abcdef`, ".in use"), "");
  const repeated = await run(args, env(), restoreInProcess);
  expectDone(repeated, { backup: backup["name"], overwritten: 0 });
  expect(repeated["added"]).toBeGreaterThan(0);
  const kept = [{ ...keys["k1/"][0], value: '{"n":-1}' }];
  expect(await contentOf(http(), "many")).toEqual({ settings, keys: { ...keys, "k1/": kept } });
  expect(await merged("many", "raced")).toEqual({ n: 13 });
  expect(await readdir(path("tmp"))).toEqual([]);
  expect(await run(args, env(), restoreInProcess)).toMatchObject({ code: 1, type: "urn:kvorum:not-empty" });
  // The document that was read has gone with its bucket.
  const saving = client.documents("many").put("k100", { n: 101 }, { context: earlier?.context });
  await expect(saving).rejects.toMatchObject({ code: "condition-failed", effect: "none" });
  expect(await merged("many", "k100")).toEqual({ n: 100 });
});
