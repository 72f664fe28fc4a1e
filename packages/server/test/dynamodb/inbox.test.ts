/** The conflicts of an available table in the inbox: they have readable names, and a decision leaves a valid item (I407). */
import { expect, test } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { keyText } from "../../src/dynamodb/values/keys.js";
import { NodeKeys } from "../../src/inbox/node-keys.js";
import { resolve } from "../../src/inbox/resolve.js";
import { tableNameOf } from "../../src/inbox/table-items.js";
import { undo } from "../../src/inbox/undo.js";
import { useDoors } from "./door.js";
import { N, S, VirtualTables } from "./virtual-tables.js";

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
