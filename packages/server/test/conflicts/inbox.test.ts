/** The conflicts of an available table in the inbox: they have readable names, and a decision leaves a valid item (I407). */
import { describe, expect, test } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { keyText } from "../../src/dynamodb/model/values/keys.js";
import { showConflict } from "../../src/conflicts/inbox.js";
import { NodeKeys } from "../../src/conflicts/node-keys.js";
import { resolve } from "../../src/conflicts/resolve.js";
import { tableNameOf } from "../../src/conflicts/table-items.js";
import { undo } from "../../src/conflicts/undo.js";
import { useServedNodes } from "../dynamodb/served.js";
import { inboxOf } from "./inbox-of.js";
import { virtualInbox } from "./virtual-inbox.js";
import { adding, at, N, S, VirtualTables } from "../dynamodb/virtual-tables.js";

const served = useServedNodes();

test("over HTTP, a table and the items in its conflicts have their own names, and a rule resolves them", async () => {
  const TableName = await served.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  const json = async (method: string, path: string, body?: object) => (await served.rest(method, path, body)).json();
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
  expect((await served.client().getItem({ TableName, Key })).Item).toEqual({ ...Key, a: N(1), b: N(2) });
});

test("as a document, an item is what SDKs see, also behind a delete, and takes no write", async () => {
  const TableName = await served.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  const { bucket } = (await (await served.rest("GET", `/v1/tables/${TableName}`)).json()) as { bucket: string };
  const Key = { pk: S("ada"), sk: S("1") };
  const decide = async (order: object) =>
    (await (await served.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, order)).json()) as {
      context: string;
    };
  const { context } = await decide({ context: null, value: JSON.stringify({ ...Key, a: N(1), b: N(1) }) });
  await decide({ context: null, value: JSON.stringify({ ...Key, a: N(2) }) });
  const { Item } = await served.client().getItem({ TableName, Key });
  const path = `/v1/kv/${bucket}/ada?sort=1&siblings=document`;
  const list = async () => (await served.rest("GET", `/v1/ranges/${bucket}/ada?siblings=document`)).json();
  expect(await (await served.rest("GET", path)).json()).toEqual(Item);
  expect(await list()).toMatchObject({ items: [{ merged: Item, paths: [{ kind: "conflict" }] }] });
  expect((await served.rest("PUT", path, Key)).ok).toBe(false);
  await decide({ context, delete: true });
  expect((await served.rest("GET", path)).status).toBe(404);
  expect(await list()).toMatchObject({ items: [{ merged: null, paths: [] }] });
});

test("a decision that removes the value of an attribute removes the attribute", async () => {
  const { TableName, Key, decide } = await inboxOf(served);
  for (const state of [5, [], ""]) expect((await decide({ state })).status).toBe(400);
  expect((await decide({ state: {}, address: { M: { city: {} } } })).status).toBe(200);
  expect((await served.client().getItem({ TableName, Key })).Item).toEqual({ ...Key, address: { M: {} } });
});

test("a decision with a value in the wrong form is told the right one", async () => {
  const { decide } = await inboxOf(served);
  for (const state of ["paid", { N: 7 }])
    expect(await (await decide({ state })).json()).toMatchObject({ detail: expect.stringContaining('{"N":"36"}') });
});

test("a decision can't bring in a value that an index refuses, but may keep one that is older than the index", async () => {
  const { TableName, decide } = await inboxOf(served);
  const { context } = (await (await decide({ state: N(1) })).json()) as { context: string };
  const KeySchema = [{ AttributeName: "state", KeyType: "HASH" as const }];
  await served.client().updateTable({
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
  const TableName = await served.table({ Tags: [{ Key: "kvorum:writes", Value: "available" }] });
  const { bucket } = (await (await served.rest("GET", `/v1/tables/${TableName}`)).json()) as { bucket: string };
  for (const name of ["a", "b"]) {
    const value = JSON.stringify({ pk: S("ada"), sk: S("1"), [name]: S("x".repeat(210_000)) });
    await served.rest("POST", `/v1/conflicts/${bucket}/ada/resolve?sort=1`, { context: null, value });
  }
  const preview = await served.rest("POST", "/v1/resolutions", { rule: "merge", bucket, dryRun: true });
  expect(await preview.json()).toMatchObject({ resolved: 0, failed: 1 });
});

test("a decision is stored as a canonical item, is refused if it is none or has another key, and can be undone", async () => {
  const tables = new VirtualTables(1);
  const { cluster, catalog, clock } = tables;
  tables.define("Orders", { isAvailable: true, key: { hash: [{ name: "pk", type: "N" }], range: [] } });
  const table = catalog.find("Orders");
  const name = { bucket: table?.bucket as string, key: keyText(N("-4.5")), sort: "" };
  expect(tableNameOf(table, name)).toEqual({ name: "Orders", key: "-4.5" });
  expect(tableNameOf(table, { key: "no number" })).toBeUndefined();

  const options = { node: cluster.node("n1"), primitives, clock, log: () => {}, tables: catalog };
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
    await expect(decide(wrong)).rejects.toThrow("this is not an item of the table Orders");

  const { resolution } = await decide({ pk: N("-4.50"), total: N("1e2") });
  const read = () => tables.call("GetItem", { TableName: "Orders", Key: { pk: N("-4.5") } });
  expect(await read()).toEqual({ Item: { pk: N("-4.5"), total: N(100) } });
  expect(await tables.wait(undo(keys, name, resolution.id, undefined))).toBe(2);
  expect(await read()).toMatchObject({ Item: { state: S("cancelled") } });
});

test("after an undo, SDKs see the merged item again, and an update loses nothing of it", async () => {
  const { tables, cluster, keys, name } = virtualInbox();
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
    const { tables, cluster, keys, name } = virtualInbox();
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
