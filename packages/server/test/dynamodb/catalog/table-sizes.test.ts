/** What DescribeTable says about the sizes of a table and its indexes, in virtual time. */
import { expect, test } from "vitest";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import type { Table } from "../../../src/dynamodb/model/table.js";
import { describeTable } from "../../../src/dynamodb/model/tables/describe.js";
import { TableSizes } from "../../../src/dynamodb/catalog/sizes.js";
import { adding, S, VirtualTables } from "../virtual-tables.js";

const MEMBERS = ["n1", "n2", "n3"];

test("sizes are exact for a small table, estimated for a larger one, and stay while no majority answers", async () => {
  const world = new VirtualTables();
  const key = { hash: [{ name: "g", type: "S" }], range: [] } as const;
  const projection = { type: "KEYS_ONLY", attributes: [] } as const;
  world.define("sized", {
    globalIndexes: [{ name: "some", id: "g0", status: "ACTIVE", key, projection, capacity: {} }],
  });
  const table = world.catalog.find("sized") as Table;
  const sizes = new TableSizes(world.cluster.node("n1"), world.clock, primitives);
  const sizeAfter = async (from: number, to: number) => {
    for (let at = from; at < to; at++) {
      const Item = { pk: S(`${10 + at}`), text: S("x".repeat(40_000)), ...(at % 2 === 0 && { g: S("g") }) };
      await world.call("PutItem", { TableName: "sized", Item });
    }
    world.cluster.timeline.run(2_000);
    return world.wait(sizes.of(table));
  };
  const moment = { status: "ACTIVE", size: await sizeAfter(0, 3) } as const;
  expect(describeTable(table, { region: "", account: "" }, moment)).toMatchObject({
    ItemCount: 3,
    TableSizeBytes: 3 * 40_008 + 4,
    GlobalSecondaryIndexes: [{ ItemCount: 2, IndexSizeBytes: 12 }],
  });
  const larger = await sizeAfter(3, 30);
  expect([larger.count, Math.floor(larger.bytes / 40_008)]).toEqual([30, 30]);
  for (const member of ["n2", "n3"]) world.cluster.kill(member);
  expect(await sizeAfter(0, 0)).toEqual(larger);
});

test("the sizes of an available table are those of its merged items", async () => {
  const world = new VirtualTables();
  const key = { hash: [{ name: "n", type: "N" }], range: [] } as const;
  const projection = { type: "ALL", attributes: [] } as const;
  world.define("merged", {
    isAvailable: true,
    globalIndexes: [{ name: "byN", id: "g0", status: "ACTIVE", key, projection, capacity: {} }],
  });
  await world.wait(Promise.all(MEMBERS.map((at) => world.begin("UpdateItem", adding("merged", "a"), { at }))));
  await world.pass(2_000);
  const sizes = new TableSizes(world.cluster.node("n1"), world.clock, primitives);
  const size = { count: 1, bytes: 6 };
  expect(await world.wait(sizes.of(world.catalog.find("merged") as Table))).toEqual({
    ...size,
    indexes: new Map([["byN", size]]),
  });
});
