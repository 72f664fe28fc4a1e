/** Retries of changes of tables, across restarts and an upgrade, in virtual time (I447). */
import { limits } from "@kvorum/core";
import { expect, test, vi } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { Registry } from "../../src/tables/registry.js";
import { tableInput } from "./door.js";
import { ask, type Door } from "../../src/testing/virtual-door.js";
import { VirtualTables } from "./virtual-tables.js";

const TableName = "orders";
const tagging = (Value: string) => ({
  ResourceArn: `arn:aws:dynamodb:local:000000000000:table/${TableName}`,
  Tags: [{ Key: "team", Value }],
});

function doorOf(world: VirtualTables, member: string) {
  const { clock, reads } = world;
  const parts = { node: world.cluster.node(member), clock, catalogue: world.catalogueAt(member) };
  const registry = new Registry({ ...parts, timeoutMs: limits.requestTimeoutMs });
  const door = { ...parts, primitives, reads, registry, sizes: { of: async () => undefined } } as unknown as Door;
  return {
    send: (operation: string, request: object, id: string, attempt = 1) =>
      world.wait(ask(door, operation, request, { id, attempt })),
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
  const { send } = doorOf(world, "n1");
  const first = await send("UpdateTable", update, "update");
  expect(first).toMatchObject({ TableDescription: { GlobalSecondaryIndexes: [{ IndexStatus: "DELETING" }] } });
  for (let at = 0; at < 70; at++) await send("TagResource", tagging(`${at}`), `tag ${at}`);
  const other = doorOf(world, "n2");
  expect(await other.send("UpdateTable", update, "update", 2)).toEqual(first);
  expect(await other.send("TagResource", tagging("0"), "tag 0", 2)).toEqual({});
  expect((await other.entry()).tags).toEqual([["team", "69"]]);
});

test("changes are listed for members of 0.2, and the lists go when no retry needs them", async () => {
  const world = new VirtualTables();
  const [ahead, behind] = [doorOf(world, "n1"), doorOf(world, "n2")];
  const [isUpgraded] = ["n1", "n2"].map((member) =>
    vi.spyOn(world.cluster.node(member).releases, "areAllCurrent", "get").mockReturnValue(false),
  );
  const run = vi.spyOn(world.cluster.node("n1").functions, "run");
  const refused = await ahead.send("DeleteTable", { TableName }, "delete", 2);
  const created = await ahead.send("CreateTable", tableInput(TableName), "create");
  expect(run.mock.calls.map(([, operation]) => operation.function.name)).not.toContain("change-table");
  expect(await ahead.entry()).toMatchObject({ receipts: [expect.any(String)], refusals: [{ type: refused["error"] }] });

  isUpgraded?.mockReturnValue(true);
  for (const team of ["a", "b"]) await ahead.send("TagResource", tagging(team), team);
  for (const { send, entry } of [ahead, behind]) {
    expect(await send("CreateTable", tableInput(TableName), "create", 2)).toEqual(created);
    expect(await send("DeleteTable", { TableName }, "delete")).toEqual(refused);
    await send("TagResource", tagging("a"), "a", 2);
    expect((await entry()).tags).toEqual([["team", "b"]]);
  }
  const laterMs = world.clock.wallMs() + limits.receiptLifeMs;
  vi.spyOn(world.clock, "wallMs").mockReturnValue(laterMs);
  await ahead.send("TagResource", tagging("c"), "c");
  expect(Object.keys(await ahead.entry()).sort()).toEqual(["cluster", "dropped", "table", "tags"]);
});
