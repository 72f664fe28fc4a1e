// tier: more
/** `kvorum import` and `kvorum export` with tables, on a real node. */
import { mkdtemp, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync, gzipSync } from "node:zlib";
import { fail, type Outcome } from "@kvorum/core";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { FunctionCalls } from "../../../../core/src/node/transactions/function-calls.js";
import { KvorumApi } from "../../../src/rest-client/api.js";
import { dataFilesIn, writeExport } from "../../../src/import-export/tables/export-folder.js";
import { TableStore } from "../../../src/import-export/tables/table-store.js";
import { BulkItems } from "../../../src/dynamodb/api/bulk-items.js";
import { runCli } from "../../cli/run-cli.js";
import { ServedNodes, eventually, useServedNodes } from "../served.js";

const served = useServedNodes();
const folder = await mkdtemp(join(tmpdir(), "kvorum-tables-"));
afterAll(() => rm(folder, { recursive: true }));

const kvorum = (...args: string[]) => runCli(args, { env: { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` } });
const itemOf = (pk: string, more: object = {}) => ({ pk: { S: pk }, sk: { S: "s" }, ...more });
const linesOf = (items: readonly object[]) => items.map((Item) => `${JSON.stringify({ Item })}\n`).join("");
const sorted = (text: unknown) => String(text).trimEnd().split("\n").toSorted();

let files = 0;
async function fileOf(content: string | Buffer): Promise<string> {
  const path = join(folder, `input-${++files}`);
  await writeFile(path, content);
  return path;
}

it("brings every item from one table to another, through a folder with manifests", async () => {
  const from = await served.table();
  const to = await served.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  const lines = linesOf([
    itemOf("types", { n: { N: "12345678901234567890123" }, b: { B: "AP8=" }, m: { M: { s: { SS: ["é"] } } } }),
    ...["a", "b", "c", "d"].map((pk) => itemOf(pk, { text: { S: "x".repeat(400_000) } })),
    ...Array.from({ length: 120 }, (_, n) => itemOf(`${n}`)),
  ]);
  expect(await kvorum("import", from, await fileOf(gzipSync(lines)))).toMatchObject({ exit: 0 });
  const saved = join(folder, "AWSDynamoDB", "0123");
  expect(await kvorum("export", from, "--dir", saved)).toMatchObject({ exit: 0 });
  const data = join(saved, "data", String(await readdir(join(saved, "data"))));
  expect(sorted(gunzipSync(await readFile(data)))).toEqual(sorted(lines));
  expect(JSON.parse(await readFile(join(saved, "manifest-summary.json"), "utf8"))).toMatchObject({ itemCount: 125 });
  expect((await kvorum("export", from, "--dir", saved)).err).toContain("is not empty");

  expect((await kvorum("import", to, join(folder, "AWSDynamoDB"))).err).toContain("stored 125 items");
  const parsed = (text: unknown) =>
    Object.fromEntries(sorted(text).map((line) => [JSON.parse(line).Item.pk.S, JSON.parse(line)]));
  expect(parsed((await kvorum("export", to)).stdout)).toEqual(parsed(lines));

  await truncate(data, 100);
  const { exit, err } = await kvorum("import", await served.table(), "--dir", saved);
  expect([exit, err]).toEqual([1, expect.stringMatching(/damaged or cut off.*Nothing was stored/)]);
});

it("finds the files of an export that Windows or macOS has saved, and notices a manifest that is cut off", async () => {
  const saved = join(folder, "copied");
  await writeExport(saved, Readable.from([linesOf([itemOf("a")])]), () => 1);
  const data = await dataFilesIn(saved);
  const listing = join(saved, "manifest-files.json");
  const summary = join(saved, "manifest-summary.json");
  const text = await readFile(listing, "utf8");
  for (const encoding of ["utf8", "utf16le"] as const) {
    await writeFile(listing, `\ufeff${text.replace("\n", "\r\n")}`, encoding);
    expect(await dataFilesIn(saved)).toEqual(data);
  }
  await truncate(listing);
  await expect(dataFilesIn(saved)).rejects.toThrow("cut off: it lists 0 of the 1 items");
  await Promise.all([rm(listing), rm(summary), writeFile(join(saved, "data", "._a.json.gz"), "\0\u0005")]);
  expect(await dataFilesIn(saved)).toEqual(data);
});

it("refuses the folder of an export that was interrupted before its first byte", async () => {
  const saved = join(folder, "interrupted");
  await writeExport(saved, Readable.from([]), () => 0);
  const [data = ""] = await dataFilesIn(saved);
  await Promise.all(["manifest-files.json", "manifest-summary.json"].map((name) => rm(join(saved, name))));
  const table = await served.table();
  expect(await kvorum("import", table, saved)).toMatchObject({ exit: 0 });
  await truncate(data);
  const { exit, err } = await kvorum("import", table, saved);
  expect([exit, err]).toEqual([1, expect.stringMatching(/json\.gz that is cut off.*Nothing was stored/)]);
});

it("refuses the items that PutItem refuses, by their lines, and stores the others as it does", async () => {
  const TableName = await served.table();
  const items = [itemOf("a", { n: { N: "01.50" } }), { pk: { S: "b" } }, itemOf("c", { set: { SS: [] } })];
  const { exit, err } = await kvorum("import", TableName, await fileOf(`${linesOf(items)}{"Item":\n`));
  expect(exit).toBe(1);
  expect(err).toMatch(
    /line 2.*Missing the key sk.*\n.*line 3.*may not be empty.*\n.*line 4.*not JSON.*\n.*stored 1 item/,
  );
  expect((await served.client().scan({ TableName })).Items).toEqual([itemOf("a", { n: { N: "1.5" } })]);
  const again = await kvorum("import", TableName, await fileOf((await kvorum("export", TableName, "--json")).stdout));
  expect(again.err).toContain("stored 1 item");
  expect((await kvorum("import", TableName, await fileOf("key,value\na,b\n"))).err).toContain(
    "has no items of DynamoDB",
  );
});

describe("an import whose writes are held up", () => {
  /** `failureOf` gets the stored name of each item that is written, and may fail the write. */
  function failing(failureOf: (id: string) => Outcome<never> | undefined): void {
    const run = Reflect.get(FunctionCalls.prototype, "run");
    const spy = vi.spyOn(FunctionCalls.prototype, "run");
    spy.mockImplementation(function (this: FunctionCalls, request, operation, ageMs, reply) {
      const failure = failureOf(Buffer.from(request.key.id).toString("latin1"));
      if (failure === undefined) run.call(this, request, operation, ageMs, reply);
      else reply(failure);
    });
    onTestFinished(() => spy.mockRestore());
  }
  const NO_ROOM = fail("storage-full", "no room", "none");

  it("stores the last of the items that have one key", async () => {
    const TableName = await served.table();
    const failures = [fail("overloaded", "busy", "none", { retryAfterMs: 100 })];
    failing((id) => (id.includes("twice") ? failures.pop() : undefined));
    const items = ["first", "last"].map((S) => itemOf("twice", { text: { S } }));
    expect(await kvorum("import", TableName, await fileOf(linesOf(items)))).toMatchObject({ exit: 0 });
    expect((await served.client().scan({ TableName })).Items).toEqual([items[1]]);
  });

  it("says that nothing was written only if that is so, and writes nothing after its error", async () => {
    const TableName = await served.table();
    failing((id) => (id.includes("refused") ? NO_ROOM : undefined));
    const post = async (items: object[]) =>
      (await served.rest("POST", `/v1/tables/${TableName}/items`, { items })).json();
    const count = async () => (await served.client().scan({ TableName })).Count;
    expect(await post([itemOf("refused")])).toMatchObject({ status: 507, effect: "none" });
    const others = Array.from({ length: 400 }, (_, n) => itemOf(`${n}`));
    expect(await post([itemOf("refused"), ...others])).toMatchObject({ status: 507, effect: "unknown" });
    const stored = await count();
    expect(stored).toBeLessThan(others.length);
    await sleep(100);
    expect(await count()).toBe(stored);
  });

  it("advises neither an idempotency key nor another quorum, which the route does not take", async () => {
    const TableName = await served.table();
    const detail = "too few answered; try again";
    failing(() => fail("quorum-not-met", `${detail}, or ask for fewer with w`, "unknown", { retryAfterMs: 60_000 }));
    const answer = await served.rest("POST", `/v1/tables/${TableName}/items`, { items: [itemOf("a")] });
    expect(await answer.json()).toMatchObject({ status: 503, effect: "unknown", detail });
  });

  it("begins no further write when its client has hung up, since that could overtake the next import", async () => {
    const TableName = await served.table();
    const abort = new AbortController();
    const put = Reflect.get(BulkItems.prototype, "put");
    const writes: Promise<unknown>[] = [];
    const spy = vi.spyOn(BulkItems.prototype, "put").mockImplementation(function (this: BulkItems, item) {
      const written = put.call(this, item).then(async () => {
        abort.abort();
        await eventually(() => expect(this.exchange.request.socket.destroyed).toBe(true));
      });
      writes.push(written);
      return written;
    });
    onTestFinished(() => spy.mockRestore());
    const items = ["first", "late"].map((S) => itemOf("twice", { text: { S } }));
    const request = { method: "POST", headers: { "content-type": "application/json" }, signal: abort.signal };
    const url = `http://${served.nodes[0]?.httpAddress}/v1/tables/${TableName}/items`;
    await expect(fetch(url, { ...request, body: JSON.stringify({ items }) })).rejects.toThrow("aborted");
    await eventually(() => expect(writes).toHaveLength(2));
    await Promise.allSettled(writes);
    expect((await served.client().scan({ TableName })).Items).toEqual([items[0]]);
  });

  it("tells that a part of its first batch may be stored", async () => {
    failing((id) => (id.includes("refused") ? NO_ROOM : undefined));
    const input = await fileOf(linesOf([itemOf("a"), itemOf("refused")]));
    const { exit, err } = await kvorum("import", await served.table(), input);
    expect(exit).not.toBe(0);
    expect(err).toContain("stopped after 0 items, and up to 2 more may be stored");
  });
});

it("does not export an available table from one owner, which may lack acknowledged items", async () => {
  const three = await new ServedNodes({ count: 3 }).open();
  onTestFinished(() => three.close());
  const TableName = await three.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  await eventually(() => three.client(2).describeTable({ TableName }));
  await three.stop(2);
  await three.client().putItem({ TableName, Item: itemOf("missed") });
  await Promise.all([three.stop(0), three.stop(1)]);
  // The refusal comes only after four timeouts.
  Object.assign(three.options, { requestTimeout: "250ms" });
  await three.start(2);
  await eventually(async () => expect((await three.client(2).scan({ TableName })).Items).toEqual([]));
  const answer = await three.rest("GET", `/v1/tables/${TableName}/items`, undefined, 2);
  expect(await answer.json()).toMatchObject({ type: "urn:kvorum:quorum-not-met" });
});

it("fails if another cluster answers before the end, and writes no manifests then", async () => {
  const table = await served.table();
  const saved = join(folder, "replaced");
  let views = 0;
  const spy = vi.spyOn(KvorumApi.prototype, "cluster");
  spy.mockImplementation(async () => ({ cluster: `c${views++}`, members: [] }) as never);
  onTestFinished(() => spy.mockRestore());
  const imported = await kvorum("import", table, await fileOf(linesOf([itemOf("a")])));
  for (const { exit, err } of [imported, await kvorum("export", table, "--dir", saved)])
    expect([exit, err]).toEqual([1, expect.stringContaining("was restored or replaced")]);
  expect(await readdir(saved)).toEqual(["data"]);
});

it("reads the answer of a scan whose members are in any order", async () => {
  const TableName = await served.table();
  const answers = [
    { ConsumedCapacity: null, Count: 1 },
    { ConsumedCapacity: { TableName, GlobalSecondaryIndexes: { byDay: { CapacityUnits: 0.5 } } } },
    { $metadata: { httpStatusCode: 200 }, Count: 1 },
    { LastEvaluatedKey: itemOf('"}') },
    {},
  ].map((before, at) => ({ ...before, Items: [{ 'a "b"': { N: "1" }, ...itemOf(`${at}`) }] }));
  for (const answer of answers) {
    const { err } = await kvorum("import", TableName, await fileOf(JSON.stringify(answer, null, 2)));
    expect(err).toContain("stored 1 item");
    expect(err.includes("not the last page")).toBe("LastEvaluatedKey" in answer);
  }
  expect((await served.client().scan({ TableName })).Count).toBe(answers.length);
});

function answering(...statuses: number[]): KvorumApi {
  const body = Buffer.from('{"bucket":"_table.1","buckets":[]}');
  return { http: { send: async () => ({ status: statuses.shift(), headers: {}, body }) } } as unknown as KvorumApi;
}

it("does not take a table that is busy for a bucket, whose export would be empty", async () => {
  expect(await new TableStore(answering(503, 200, 200), "busy").named()).toBe("table");
});

it("imports into a table with a token that may not list the buckets", async () => {
  expect(await new TableStore(answering(200, 403), "orders").named()).toBe("table");
});

it("takes a name for a bucket's if there is such a bucket, or an option of buckets", async () => {
  const name = await served.table();
  const input = await fileOf(linesOf([itemOf("a")]));
  expect((await kvorum("import", name, input, "--key", "pk")).err).toContain("stored 1 key");
  const exported = await kvorum("export", name);
  expect(String(exported.stdout)).toContain('"key":"a"');
  expect(exported.err).toContain("to use the table of that name, add --table");
  expect((await kvorum("export", name, "--table")).err).toContain("exported 0 items");
  expect(await kvorum("import", name, input, "--table", "--key", "pk")).toMatchObject({ exit: 2 });
  const { exit, err } = await kvorum("import", "missing", input, "--table");
  expect([exit, err]).toEqual([3, expect.stringContaining("there is no table missing")]);
});

it("hints at the table when a command about one key misses or runs at a terminal, and ends as for any bucket", async () => {
  const name = await served.table();
  const err = expect.stringContaining(`${name} is a table`);
  const exits = { "get a": 3, "get a --json": 3, "get a --sort s": 2, "put a 1 --sort s": 2, "delete a": 0 };
  for (const [line, exit] of Object.entries(exits)) {
    const [command = "", ...more] = line.split(" ");
    const table = await kvorum(command, name, ...more);
    const plain = await kvorum(command, "plain", ...more);
    expect(table, line).toMatchObject({ exit, err });
    expect(table.err, line).not.toContain("--ordered");
    expect(plain.err, line).not.toContain("table");
    expect(plain.err.includes("--ordered"), line).toBe(more.includes("--sort"));
  }
  const atTerminal = { env: { KVORUM_URL: `http://${served.nodes[0]?.httpAddress}` }, terminal: true };
  for (const command of ["put", "patch"])
    expect(await runCli([command, name, "a", "{}"], atTerminal), command).toMatchObject({ exit: 0, err });
  expect(await kvorum("get", name, "a")).toMatchObject({ exit: 0, out: "{}", err: "" });
});

it("lists the history of a table's item under the table's name", async () => {
  const name = await served.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  expect(await kvorum("history", name, "a")).toMatchObject({ exit: 2, err: expect.stringContaining("has a sort key") });
  const { exit, out } = await kvorum("history", name, "a", "--sort", "s", "--json");
  expect(exit).toBe(0);
  expect(JSON.parse(String(out))).toMatchObject({ bucket: expect.not.stringMatching(`^${name}$`), versions: [] });
});

it("does not answer for a table as for an empty bucket of its name", async () => {
  const name = await served.table();
  const lines = [
    "export --prefix a",
    "export --settings",
    "bucket --delete",
    "bucket --ttl 1h",
    "keys",
    "entries",
    "watch",
    "range a",
    "explain a",
    "ring a",
  ];
  for (const [command = "", ...more] of lines.map((line) => line.split(" "))) {
    const err = expect.stringContaining(`${name} is a table`);
    expect(await kvorum(command, name, ...more), command).toMatchObject({ exit: 2, out: "", err });
  }
  for (const way of ["--merge", "--undo"])
    expect(await kvorum("resolve", name, "a", way), way).toMatchObject({
      exit: 2,
      err: expect.stringContaining(`the table ${name} has a sort key`),
    });
  expect(await kvorum("bucket", name, "--ordered")).toMatchObject({ exit: 0 });
  expect(await kvorum("bucket", name, "--delete")).toMatchObject({ exit: 0 });
});
