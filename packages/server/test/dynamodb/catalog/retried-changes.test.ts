/** Retries of changes of tables, across restarts and an upgrade, in virtual time (I447). */
import { limits } from "@kvorum/core";
import { expect, test, vi } from "vitest";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import type { TableChange } from "../../../src/dynamodb/catalog/entry.js";
import { Registry } from "../../../src/dynamodb/catalog/registry.js";
import { tableInput } from "../served.js";
import { ask, type VirtualApi } from "../../../src/testing/virtual-api.js";
import { VirtualTables } from "../virtual-tables.js";

const TableName = "orders";
const tagging = (Value: string) => ({
  ResourceArn: `arn:aws:dynamodb:local:000000000000:table/${TableName}`,
  Tags: [{ Key: "team", Value }],
});

function apiOf(world: VirtualTables, member: string) {
  const { clock, reads } = world;
  const parts = { node: world.cluster.node(member), clock, catalog: world.catalogAt(member) };
  const registry = new Registry({ ...parts, timeoutMs: limits.requestTimeoutMs });
  const api = { ...parts, primitives, reads, registry, sizes: { of: async () => undefined } } as unknown as VirtualApi;
  return {
    send: (operation: string, request: object, id: string, attempt = 1) =>
      world.wait(ask(api, operation, request, { id, attempt })),
    entry: () => world.wait(registry.read(TableName, { deadlineAtMs: Infinity })),
  };
}

test("a retry gets its first answer after 70 further changes", async () => {
  const world = new VirtualTables(4);
  const key = { hash: [{ name: "g", type: "S" }], range: [] } as const;
  const projection = { type: "ALL", attributes: [] } as const;
  world.define(TableName, {
    globalIndexes: [{ name: "byG", id: "g0", status: "ACTIVE", key, projection, capacity: {} }],
  });
  const update = { TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: "byG" } }] };
  const { send } = apiOf(world, "n1");
  const first = await send("UpdateTable", update, "update");
  expect(first).toMatchObject({ TableDescription: { GlobalSecondaryIndexes: [{ IndexStatus: "DELETING" }] } });
  for (let at = 0; at < 70; at++) await send("TagResource", tagging(`${at}`), `tag ${at}`);
  const other = apiOf(world, "n2");
  expect(await other.send("UpdateTable", update, "update", 2)).toEqual(first);
  expect(await other.send("TagResource", tagging("0"), "tag 0", 2)).toEqual({});
  expect((await other.entry()).tags).toEqual([["team", "69"]]);
});

test("a table whose entry has the lists of changes that release 0.2 has stored can be read and changed", async () => {
  const world = new VirtualTables();
  const ahead = apiOf(world, "n1");
  const lists = { receipts: ["a"], refusals: [{ id: "b", type: "ResourceNotFoundException", message: "none" }] };
  const { functions } = world.cluster.node("n1");
  const run = functions.run.bind(functions);
  const spy = vi.spyOn(functions, "run").mockImplementation((request, operation, ...rest) => {
    const { value } = (operation.argument ?? {}) as TableChange;
    if (operation.function.name !== "change-table" || value === undefined) return run(request, operation, ...rest);
    const bytes = Buffer.from(JSON.stringify({ ...JSON.parse(Buffer.from(value.bytes).toString()), ...lists }));
    run(request, { ...operation, argument: { ...operation.argument, value: { ...value, bytes } } }, ...rest);
  });
  await ahead.send("CreateTable", tableInput(TableName), "another");
  spy.mockRestore();

  for (const team of ["a", "b"]) await ahead.send("TagResource", tagging(team), team);
  const { send, entry } = apiOf(world, "n2");
  expect(await send("DescribeTable", { TableName }, "describe")).toMatchObject({ Table: { TableName } });
  expect((await entry()).tags).toEqual([["team", "b"]]);
});
