/** Retries of changes of tables, across restarts and an upgrade, in virtual time (I447). */
import { limits } from "@kvorum/core";
import { expect, test, vi } from "vitest";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import type { TableChange } from "../../../src/dynamodb/catalog/entry.js";
import { Registry } from "../../../src/dynamodb/catalog/registry.js";
import { listedIdOf } from "../../../src/dynamodb/catalog/release-0.2/listed-changes.js";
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

test("the lists that release 0.2 has stored answer retries, and go when no retry needs them", async () => {
  const world = new VirtualTables();
  const ahead = apiOf(world, "n1");
  const listed = (operation: string, request: object, invocationId: string) =>
    listedIdOf({ accessKeyId: "key", invocationId, operation, body: Buffer.from(JSON.stringify(request)) });
  const lists = {
    receipts: [listed("CreateTable", tableInput(TableName), "create")],
    refusals: [
      { id: listed("DeleteTable", { TableName }, "delete"), type: "ResourceNotFoundException", message: "none" },
    ],
  };
  // As that release decides: the answers stand in the entry, and the register has no receipts under these calls' names.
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
  expect(await send("CreateTable", tableInput(TableName), "create", 2)).toMatchObject({
    TableDescription: { TableName },
  });
  expect(await send("DeleteTable", { TableName }, "delete")).toMatchObject({ error: "ResourceNotFoundException" });
  expect((await entry()).tags).toEqual([["team", "b"]]);
  const laterMs = world.clock.wallMs() + limits.receiptLifeMs;
  vi.spyOn(world.clock, "wallMs").mockReturnValue(laterMs);
  await ahead.send("TagResource", tagging("c"), "c");
  expect(Object.keys(await ahead.entry()).sort()).toEqual(["cluster", "dropped", "table", "tags"]);
});
