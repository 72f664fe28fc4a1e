/** The conflicts of an available table in the inbox: they have readable names, and a decision leaves a valid item (I407). */
import { Readable } from "node:stream";
import type { DynamoDB } from "@aws-sdk/client-dynamodb";
import { connect, text } from "@kvorum/client";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { keyText } from "../../src/dynamodb/values/keys.js";
import { Expirer } from "../../src/doors/dynamodb/items/expirer.js";
import { guardedApi } from "../../src/doors/embedded/guarded-api.js";
import { showConflict } from "../../src/inbox/inbox.js";
import { NodeKeys } from "../../src/inbox/node-keys.js";
import { resolve } from "../../src/inbox/resolve.js";
import { tableNameOf } from "../../src/inbox/table-items.js";
import { undo } from "../../src/inbox/undo.js";
import { runCli } from "../cli/run-cli.js";
import { tableInput, useDoors } from "./door.js";
import { adding, at, N, S, VirtualTables } from "./virtual-tables.js";

const doors = useDoors();

test("over HTTP, a table and the items in its conflicts have their own names, and a rule resolves them", async () => {
  const TableName = await doors.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  const json = async (method: string, path: string, body?: object) => (await doors.rest(method, path, body)).json();
  const { buckets } = (await json("GET", "/v1/buckets")) as { buckets: { name: string }[] };
  expect(buckets).toMatchObject([{ table: TableName }]);
  const Key = { pk: S("ada"), sk: S("1") };
  // Decisions without a context replace nothing.
  for (const more of [{ a: N(1) }, { b: N(2) }]) {
    const order = { context: null, value: JSON.stringify({ ...Key, ...more }) };
    await json("POST", `/v1/conflicts/${buckets[0]?.name}/ada/resolve?sort=1`, order);
  }
  const table = { name: TableName, key: "ada", sort: "1" };
  expect(await json("GET", "/v1/conflicts")).toMatchObject({ conflicts: [{ table, siblings: 2 }] });
  expect(await json("POST", "/v1/resolutions", { rule: "merge" })).toMatchObject({ results: [{ table }], resolved: 1 });
  expect((await doors.client().getItem({ TableName, Key })).Item).toEqual({ ...Key, a: N(1), b: N(2) });
});

/** Makes an available table. `decide` adds a version to its only item, unless it gets a context. */
async function inboxOf(more: object = {}) {
  const TableName = await doors.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }], ...more });
  const { bucket } = (await (await doors.rest("GET", `/v1/tables/${TableName}`)).json()) as { bucket: string };
  const Key = { pk: S("ada"), sk: S("1") };
  const decide = (attributes: object, context: string | null = null) => {
    const value = JSON.stringify({ ...Key, ...attributes });
    return doors.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, { context, value });
  };
  return { TableName, bucket, Key, decide };
}

test("kvorum conflicts takes a table's name, and tells of items that were changed and deleted", async () => {
  const [{ TableName, bucket, decide }, other] = [await inboxOf(), await inboxOf()];
  const conflicts = () =>
    runCli(["conflicts", TableName], { env: { KVORUM_URL: `http://${doors.nodes[0]?.httpAddress}` } });
  const { context } = (await (await decide({})).json()) as { context: string };
  await decide({ a: N(1) }, context);
  await doors.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, { context, delete: true });
  expect(await conflicts()).toMatchObject({
    exit: 0,
    out: "",
    err: expect.stringContaining("1 key with a change that raced a delete"),
  });
  for (const each of [decide, other.decide, other.decide]) await each({ b: N(2) });
  const { out, err } = await conflicts();
  expect(out).toMatch(new RegExp(`${TableName} +ada +1 +2`));
  expect(err).toMatch(/^1 key with siblings[^\n]*\n$/);
  const url = `http://${doors.nodes[0]?.httpAddress}`;
  expect((await runCli(["conflicts", TableName, "--url", url])).err).toContain(
    `resolve --url ${url} ${TableName} goes`,
  );
  for (const each of [TableName, other.TableName]) await doors.client().deleteTable({ TableName: each });
});

test("the dialog names an item by its table also when it has saved a decision, or undone it", async () => {
  const { TableName, decide } = await inboxOf();
  for (const state of [N(1), N(2)]) await decide({ state });
  const stdin = Object.assign(Readable.from(["A\nu\nB\n\n"]), { isTTY: true });
  const env = { KVORUM_URL: `http://${doors.nodes[0]?.httpAddress}` };
  const { err } = await runCli(["resolve", TableName], { env, stdin });
  expect(err).toContain(`Saved ${TableName}/ada`);
  expect(err).toContain(`The versions of ${TableName}/ada`);
  expect(err).not.toContain("_table.");
  expect(err).toContain("wrote a new value, ");
});

test.each([
  { types: ["N", "B"], Key: { pk: N(42), sk: { B: "AAE=" } }, typed: ["4.2e1", "--sort", "AAE="] },
  { types: ["N"], Key: { pk: N(-7) }, typed: ["--", "-7"] },
] as const)("kvorum resolve takes the key of an item as people write it: $types", async ({ types, Key, typed }) => {
  const names = Object.keys(Key);
  const TableName = await doors.table({
    Tags: [{ Key: "kvorum:writes", Value: "available" }],
    AttributeDefinitions: names.map((AttributeName, place) => ({ AttributeName, AttributeType: types[place] })),
    KeySchema: names.map((AttributeName, place) => ({ AttributeName, KeyType: place === 0 ? "HASH" : "RANGE" })),
  });
  const { bucket } = (await (await doors.rest("GET", `/v1/tables/${TableName}`)).json()) as { bucket: string };
  const path = `/v1/conflicts/${bucket}/${encodeURIComponent(keyText(Key.pk))}/resolve`;
  const sort = "sk" in Key ? `?sort=${keyText(Key.sk)}` : "";
  for (const more of [{ a: N(1) }, { b: N(2) }])
    await doors.rest("POST", path + sort, { context: null, value: JSON.stringify({ ...Key, ...more }) });
  const run = (way: string, ...args: readonly string[]) =>
    runCli(["resolve", way, TableName, ...args], { env: { KVORUM_URL: `http://${doors.nodes[0]?.httpAddress}` } });
  expect((await run("--pick=1", ...typed)).err).toContain(`conflicts ${TableName} --json gives`);
  expect(await run("--merge", ...typed)).toMatchObject({ exit: 0, err: expect.stringContaining("2 became one") });
  expect(await run("--undo", ...typed)).toMatchObject({ exit: 0, err: expect.stringContaining(`of ${TableName}/`) });
  const [missing, wrong] = "sk" in Key ? [["--sort", "AAE="], []] : [[], ["--sort", "1"]];
  expect(await run("--merge", "5", ...missing)).toMatchObject({
    exit: 3,
    err: expect.stringContaining(`${TableName}/5`),
  });
  expect(await run("--merge", "five", ...missing)).toMatchObject({ exit: 2, err: expect.stringContaining("five") });
  expect(await run("--merge", "5", ...wrong)).toMatchObject({ exit: 2, err: expect.stringContaining("sort key") });
  await doors.client().deleteTable({ TableName });
});

test("a decision that removes the value of an attribute removes the attribute", async () => {
  const { TableName, Key, decide } = await inboxOf();
  for (const state of [5, [], ""]) expect((await decide({ state })).status).toBe(400);
  expect((await decide({ state: {}, address: { M: { city: {} } } })).status).toBe(200);
  expect((await doors.client().getItem({ TableName, Key })).Item).toEqual({ ...Key, address: { M: {} } });
});

test("a decision with a value in the wrong form is told the right one", async () => {
  const { decide } = await inboxOf();
  for (const state of ["paid", { N: 7 }])
    expect(await (await decide({ state })).json()).toMatchObject({ detail: expect.stringContaining('{"N":"36"}') });
});

test("a decision can't bring in a value that an index refuses, but may keep one that is older than the index", async () => {
  const { TableName, decide } = await inboxOf();
  const { context } = (await (await decide({ state: N(1) })).json()) as { context: string };
  const KeySchema = [{ AttributeName: "state", KeyType: "HASH" as const }];
  await doors.client().updateTable({
    TableName,
    AttributeDefinitions: [{ AttributeName: "state", AttributeType: "S" }],
    GlobalSecondaryIndexUpdates: [
      { Create: { IndexName: "byState", KeySchema, Projection: { ProjectionType: "ALL" } } },
    ],
  });
  for (const state of [N(2), S("")]) expect(await (await decide({ state }, context)).text()).toContain("byState");
  expect((await decide({ state: N(1), more: N(1) }, context)).status).toBe(200);
});

test("the preview of a rule fails for a merge that is too large for an item, as the rule does", async () => {
  const TableName = await doors.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  const { bucket } = (await (await doors.rest("GET", `/v1/tables/${TableName}`)).json()) as { bucket: string };
  for (const name of ["a", "b"]) {
    const value = JSON.stringify({ pk: S("ada"), sk: S("1"), [name]: S("x".repeat(210_000)) });
    await doors.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, { context: null, value });
  }
  const preview = await doors.rest("POST", "/v1/resolutions", { rule: "merge", bucket, dryRun: true });
  expect(await preview.json()).toMatchObject({ resolved: 0, failed: 1 });
});

test("a decision is stored as a canonical item, is refused if it is none or has another key, and can be undone", async () => {
  const tables = new VirtualTables(1);
  const { cluster, catalogue, clock } = tables;
  tables.define("Orders", { isAvailable: true, key: { hash: [{ name: "pk", type: "N" }], range: [] } });
  const table = catalogue.find("Orders");
  const name = { bucket: table?.bucket as string, key: keyText(N("-4.5")), sort: "" };
  expect(tableNameOf(table, name)).toEqual({ name: "Orders", key: "-4.5" });
  expect(tableNameOf(table, { key: "no number" })).toBeUndefined();

  const options = { node: cluster.node("n1"), primitives, clock, log: () => {}, tables: catalogue };
  const keys = new NodeKeys({ ...options, timeoutMs: 60_000 });
  for (const state of ["paid", "cancelled"]) {
    const value = Buffer.from(JSON.stringify({ pk: N("-4.5"), state: S(state) }));
    await tables.wait(
      keys.write(name, { value, contentType: "application/json", context: new Uint8Array(), isOfTable: true }),
    );
  }
  const { context } = await tables.wait(keys.read(name));
  const decide = (value: unknown) => {
    const result = {
      value: typeof value === "string" ? value : JSON.stringify(value, null, 2),
      encoding: "utf8",
    } as const;
    return tables.wait(resolve(keys, name, { context, result, how: "", by: undefined }));
  };
  for (const wrong of ["{", "null", [], { pk: -4.5 }, { state: S("paid") }, { pk: N(5) }, { pk: N("-4.5"), n: N("x") }])
    await expect(decide(wrong)).rejects.toThrow("this is no item of the table Orders");

  const { resolution } = await decide({ pk: N("-4.50"), total: N("1e2") });
  const read = () => tables.call("GetItem", { TableName: "Orders", Key: { pk: N("-4.5") } });
  expect(await read()).toEqual({ Item: { pk: N("-4.5"), total: N(100) } });
  expect(await tables.wait(undo(keys, name, resolution.id, undefined))).toBe(2);
  expect(await read()).toMatchObject({ Item: { state: S("cancelled") } });
});

test("after an undo, SDKs see the merged item again, and an update loses nothing of it", async () => {
  const tables = new VirtualTables();
  const { cluster, catalogue, clock } = tables;
  tables.define("carts", { isAvailable: true });
  const name = { bucket: catalogue.find("carts")?.bucket as string, key: "a", sort: "" };
  const inner = (count: number, by: string) => ({ M: { count: N(count), by: S(by) } });
  await tables.call("PutItem", {
    TableName: "carts",
    Item: { pk: S("a"), n: N(3), m: inner(3, "nobody"), stale: S("x") },
  });
  await tables.pass(1_000);
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  for (const [node, amount, more] of [
    ["n1", 100, "REMOVE stale"],
    ["n2", 1_000, ""],
  ] as const) {
    const UpdateExpression = `ADD n :x SET m.#count = m.#count + :x, m.#by = :by, ${node} = :by ${more}`;
    const ExpressionAttributeNames = { "#count": "count", "#by": "by" };
    const ExpressionAttributeValues = { ":x": N(amount), ":by": S(node) };
    const update = { ...at("carts", "a"), UpdateExpression, ExpressionAttributeNames, ExpressionAttributeValues };
    expect(await tables.call("UpdateItem", update, { at: node })).toEqual({});
  }
  for (const other of ["n2", "n3"]) cluster.heal("n1", other);
  await tables.pass(20_000);
  const read = async () => (await tables.call("GetItem", at("carts", "a")))["Item"];
  const item = { pk: S("a"), n: N(1_103), m: inner(1_103, "n2"), n1: S("n1"), n2: S("n2") };
  expect(await read()).toEqual(item);

  const keys = new NodeKeys({
    node: cluster.node("n1"),
    primitives,
    clock,
    log: () => {},
    tables: catalogue,
    timeoutMs: 600_000,
  });
  const before = await tables.wait(showConflict(keys, name));
  const result = { value: JSON.stringify({ pk: S("a") }), encoding: "utf8" } as const;
  const { resolution } = await tables.wait(
    resolve(keys, name, { context: before.context, result, how: "", by: undefined }),
  );
  expect(await tables.wait(undo(keys, name, resolution.id, undefined))).toBe(2);
  expect(await read()).toEqual(item);
  const after = await tables.wait(showConflict(keys, name));
  expect([after.restored, after.merge]).toEqual([true, before.merge]);
  await tables.call("UpdateItem", adding("carts", "a"));
  expect(await read()).toEqual({ ...item, n: N(1_104) });
});

describe("an undo restores the item that SDKs saw, and its conflicts", () => {
  type Change = readonly [node: string, expression: string, value?: object];
  const cases: Record<string, { readonly changes: readonly Change[]; readonly shown: object }> = {
    "if the newest version has the older value": {
      changes: [
        ["n1", "SET ends = :v", N(1)],
        ["n2", "SET ends = :v", N(2)],
        ["n1", "ADD n :v", N(1)],
      ],
      shown: { ends: N(2), n: N(1), tags: { SS: ["a"] } },
    },
    "if each version wins one conflict": {
      changes: [
        ["n1", "SET n = :v", N(1)],
        ["n2", "REMOVE ends"],
        ["n1", "SET ends = :v", N(1)],
        ["n2", "SET n = :v", N(2)],
      ],
      shown: { ends: N(1), n: N(2), tags: { SS: ["a"] } },
    },
    "if one version has emptied a set": {
      changes: [
        ["n2", "ADD tags :v", { SS: ["b"] }],
        ["n1", "DELETE tags :v", { SS: ["a"] }],
      ],
      shown: { ends: N(0), tags: { SS: ["b"] } },
    },
  };

  test.each(Object.entries(cases))("%s", async (_, { changes, shown }) => {
    const tables = new VirtualTables();
    const { cluster, catalogue, clock } = tables;
    tables.define("carts", { isAvailable: true });
    const name = { bucket: catalogue.find("carts")?.bucket as string, key: "a", sort: "" };
    await tables.call("PutItem", { TableName: "carts", Item: { pk: S("a"), ends: N(0), tags: { SS: ["a"] } } });
    cluster.timeline.run(1_000);
    for (const other of ["n2", "n3"]) cluster.cut("n1", other);
    for (const [node, UpdateExpression, value] of changes) {
      const update = { ...at("carts", "a"), UpdateExpression, ExpressionAttributeValues: value && { ":v": value } };
      expect(await tables.call("UpdateItem", update, { at: node })).toEqual({});
    }
    for (const other of ["n2", "n3"]) cluster.heal("n1", other);
    cluster.timeline.run(20_000);
    const read = async () => (await tables.call("GetItem", at("carts", "a")))["Item"];
    expect(await read()).toEqual({ pk: S("a"), ...shown });

    const options = { node: cluster.node("n1"), primitives, clock, log: () => {}, tables: catalogue };
    const keys = new NodeKeys({ ...options, timeoutMs: 600_000 });
    const before = await tables.wait(showConflict(keys, name));
    const decision = { context: before.context, result: { merge: "prefer-newest" }, how: "", by: undefined } as const;
    const { resolution } = await tables.wait(resolve(keys, name, decision));
    await tables.wait(undo(keys, name, resolution.id, undefined));
    expect(await read()).toEqual({ pk: S("a"), ...shown });
    cluster.timeline.run(1_000);
    const after = await tables.wait(showConflict(keys, name));
    expect([after.restored, after.merge]).toEqual([true, before.merge]);
  });
});

test("an item does not expire by the first version that an undo restores, while the others are on their way", async () => {
  const tables = new VirtualTables(1);
  const { cluster, catalogue, clock } = tables;
  tables.define("carts", { isAvailable: true, ttlAttribute: "ends" });
  const options = { node: cluster.node("n1"), primitives, clock, log: () => {}, timeoutMs: 600_000 };
  const keys = new NodeKeys({ ...options, tables: catalogue });
  const itemOf = (key: string, seconds: number) => ({ pk: S(key), ends: N(1_700_000_000 + seconds) });
  const restore = (key: string, seconds: number) => {
    const name = { bucket: catalogue.find("carts")?.bucket as string, key, sort: "" };
    const value = Buffer.from(JSON.stringify(itemOf(key, seconds)));
    const write = {
      value,
      contentType: "application/json",
      context: new Uint8Array(),
      operation: key + String(seconds),
    };
    return tables.wait(keys.write(name, { ...write, restores: true, isOfTable: true }));
  };
  new Expirer({ ...options, catalogue }).start();
  for (const key of ["extended", "over"]) await restore(key, -1);
  await tables.pass(3_000);
  expect(await tables.call("GetItem", at("carts", "extended"))).toEqual({ Item: itemOf("extended", -1) });
  await restore("extended", 86_400);
  await tables.pass(10_000);
  expect(await tables.call("GetItem", at("carts", "extended"))).toEqual({ Item: itemOf("extended", 86_400) });
  expect(await tables.call("GetItem", at("carts", "over"))).toEqual({});
});

describe("a table with numbers as sort keys, under --auth", () => {
  const guarded = useDoors({ auth: true });
  const tokenOf = async (name: string, rights: readonly string[], more: object) =>
    (await (await guarded.rest("POST", "/v1/tokens", { name, rights, ...more })).json()) as Record<string, string>;
  const url = () => `http://${guarded.nodes[0]?.httpAddress}`;
  const kvorum = (token: string | undefined, args: string, stdin = "") =>
    runCli(args.split(" "), { env: { KVORUM_URL: url(), KVORUM_TOKEN: token as string }, stdin });
  const send = (token: string | undefined, method: string, path: string, body?: object) =>
    fetch(url() + path, {
      method,
      headers: { authorization: `Bearer ${token}` },
      ...(body && { body: JSON.stringify(body) }),
    });
  const Key = { pk: S("ada"), sk: N("-4.5") };
  const sort = keyText(Key.sk);
  const tokens: Record<string, string | undefined> = {};
  const buckets: Record<string, string> = {};
  let db: DynamoDB;

  async function makeConflict(table: string): Promise<void> {
    for (const more of [{ a: N(1) }, { b: N(2) }]) {
      const order = { context: null, value: JSON.stringify({ ...Key, ...more }) };
      await guarded.rest("POST", `/v1/conflicts/${buckets[table]}/ada/resolve?sort=${encodeURIComponent(sort)}`, order);
    }
  }

  beforeAll(async () => {
    const { accessKeyId = "", secretAccessKey = "" } = await tokenOf("app", ["read", "configure"], { dynamodb: true });
    db = guarded.client(0, { credentials: { accessKeyId, secretAccessKey } });
    for (const table of ["orders", "others"]) {
      await db.createTable({
        ...tableInput(table),
        AttributeDefinitions: [
          { AttributeName: "pk", AttributeType: "S" },
          { AttributeName: "sk", AttributeType: "N" },
        ],
        Tags: [{ Key: "kvorum:writes", Value: "available" }],
      });
      buckets[table] = ((await (await guarded.rest("GET", `/v1/tables/${table}`)).json()) as { bucket: string }).bucket;
      await makeConflict(table);
    }
    for (const [name, rights] of Object.entries({ clerk: ["read", "list", "write"], reader: ["read"] }))
      tokens[name] = (await tokenOf(name, rights, { buckets: ["orders"] }))["token"];
  });

  test("conflicts and hot show the values that the user wrote", async () => {
    expect((await kvorum(guarded.token, "conflicts")).out).toMatch(/^orders +ada +-4\.5 +2 /m);
    for (let n = 0; n < 20; n++) await db.getItem({ TableName: "others", Key: { ...Key, pk: S("bob") } });
    expect((await kvorum(guarded.token, "hot")).out).toMatch(/ others\/bob\b.*-4\.5/);
  });

  test("an import with a token that may only read says so", async () => {
    const { err } = await kvorum(tokens["reader"], "import orders -", JSON.stringify({ Item: Key }));
    expect(err).toMatch(/not authorized/);
  });

  test("a token for one table sees and resolves its conflicts, and no others", async () => {
    const { clerk, reader } = tokens;
    const listed = (await kvorum(clerk, "conflicts --json")).json;
    expect(listed).toMatchObject({ conflicts: [{ table: { name: "orders" } }], total: 1 });
    const resolving = (table: string) => `resolve ${buckets[table]} ada --sort=${sort} --merge`;
    expect((await kvorum(clerk, resolving("others"))).err).toContain("no right");
    expect((await kvorum(reader, resolving("orders"))).err).toContain("no right");
    expect(await kvorum(clerk, resolving("orders"))).toMatchObject({ exit: 0 });
    await makeConflict("orders");
    const ruled = await send(clerk, "POST", "/v1/resolutions", { rule: "newest" });
    expect(await ruled.json()).toMatchObject({ results: [{ table: { name: "orders" } }], resolved: 1 });
  });

  test("such a token gets no other way to change the table, or to read all of it", async () => {
    const { token } = await tokenOf("owner", ["read", "list", "write", "configure"], { buckets: ["orders"] });
    const bucket = buckets["orders"];
    await send(token, "POST", `/v1/buckets/${bucket}/empty`, {});
    expect((await send(token, "PUT", `/v1/kv/${bucket}/ada`, {})).status).toBe(403);
    expect((await send(token, "DELETE", `/v1/buckets/${bucket}`)).ok).toBe(false);
    const kv = await connect([guarded.nodes[0]?.peerAddress as string], { token: token as string });
    onTestFinished(() => kv.close());
    await expect(kv.deleteBucket(bucket as string)).rejects.toThrow("belongs to a table");
    await expect(kv.configure(bucket as string, { conflicts: "lww" })).rejects.toThrow("belongs to a table");
    expect((await send(tokens["reader"], "GET", `/v1/watch/${bucket}`)).status).toBe(403);
    expect((await db.getItem({ TableName: "orders", Key })).Item).toBeDefined();
  });

  test("in the typed client it reads the table's items and conflicts, but writes none, and reads no other table", async () => {
    await makeConflict("orders");
    const kv = await connect([guarded.nodes[0]?.peerAddress as string], { token: tokens["clerk"] as string });
    onTestFinished(() => kv.close());
    const bucketOf = (table: string) => kv.bucket(buckets[table] as string, { codec: text() });
    expect((await bucketOf("orders").conflicts().next()).value).toMatchObject({ key: "ada", sort });
    expect((await kv.conflicts().next()).value).toMatchObject({ bucket: buckets["orders"], key: "ada", sort });
    await expect(bucketOf("others").conflicts().next()).rejects.toMatchObject({ code: "forbidden" });
    const itemsOf = (table: string) => bucketOf(table).collection("ada");
    expect((await itemsOf("orders").getSiblings(sort))?.siblings.length).toBeGreaterThan(1);
    await expect(itemsOf("others").getSiblings(sort)).rejects.toMatchObject({ code: "forbidden" });
    await expect(itemsOf("orders").put(sort, "{}")).rejects.toThrow(/DynamoDB/);
    await guarded.rest("POST", "/v1/resolutions", { rule: "newest", bucket: buckets["orders"] });
  });

  test("an embedded program with such a token lists the table's keys, and not those of another", async () => {
    const node = guarded.nodes[0] as (typeof guarded.nodes)[number];
    const api = guardedApi(node.api, { ...node, token: tokens["clerk"] });
    const list = (table: string) =>
      new Promise((resolve) =>
        api.listKeys({ bucket: buckets[table] as string, prefix: "", limit: 10 }, 5_000, resolve),
      );
    expect(await list("orders")).toMatchObject({ ok: true });
    expect(await list("others")).toMatchObject({ failure: { code: "forbidden" } });
  });

  test("an embedded program with such a token lists the table's conflicts without naming it", async () => {
    await makeConflict("orders");
    const node = guarded.nodes[0] as (typeof guarded.nodes)[number];
    const list = (token: string | undefined, more = {}) =>
      new Promise((resolve) =>
        guardedApi(node.api, { ...node, token }).listConflicts({ limit: 10, ...more }, 5_000, resolve),
      );
    expect(await list(tokens["clerk"])).toMatchObject({ value: { conflicts: [{ bucket: buckets["orders"] }] } });
    expect(await list(tokens["clerk"], { bucket: buckets["others"] })).toMatchObject({
      failure: { code: "forbidden" },
    });
    expect(await list(tokens["reader"])).toMatchObject({ failure: { code: "forbidden" } });
    expect(await list("unknown")).toMatchObject({ failure: { code: "unauthorized" } });
  });

  test("an access key for a table has no right on a table that is named like its bucket", async () => {
    const key = await tokenOf("narrow", ["configure"], { dynamodb: true, buckets: ["orders"] });
    const credentials = { accessKeyId: key["accessKeyId"] ?? "", secretAccessKey: key["secretAccessKey"] ?? "" };
    const creating = guarded.client(0, { credentials }).createTable(tableInput(buckets["orders"] as string));
    await expect(creating).rejects.toMatchObject({ name: "AccessDeniedException" });
  });

  test("a bucket with the table's name goes first", async () => {
    for (const value of ["1", "2"])
      await guarded.rest("POST", "/v1/conflicts/orders/k/resolve", { context: null, value });
    expect((await kvorum(tokens["clerk"], "conflicts --json")).json).toMatchObject({ conflicts: [{ key: "k" }] });
  });
});
