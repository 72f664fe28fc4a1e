/** A change of a table that a backup's cut has interrupted is finished after the restore (I408). */
import { randomUUID } from "node:crypto";
import { beginNewCluster, limits } from "@kvorum/core";
import { expect, test } from "vitest";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { named, newTable } from "../../../src/dynamodb/model/tables/create.js";
import type { CreateTable } from "../../../src/dynamodb/model/tables/members.js";
import { Registry } from "../../../src/dynamodb/catalog/registry.js";
import { tableInput } from "../served.js";
import { VirtualTables } from "../virtual-tables.js";

const TAGS = [["team", "shop"]] as const;

function registryOf(world: VirtualTables): Registry {
  const node = world.cluster.node("n1");
  const catalog = world.catalogAt("n1");
  return new Registry({ node, clock: world.clock, catalog, timeoutMs: limits.requestTimeoutMs });
}

function create(world: VirtualTables) {
  const table = named(
    newTable(tableInput("orders") as CreateTable, { nowMs: 0, unique: randomUUID() }).table,
    "orders",
  );
  const deadlineAtMs = world.clock.monotonicMs() + 20_000;
  return registryOf(world).change("orders", { deadlineAtMs }, () => ({ table, tags: TAGS }));
}

test("a deletion that was decided, but not yet published at the moment of a cut, is finished after the restore", async () => {
  const world = new VirtualTables();
  const { cluster } = world;
  await world.wait(create(world));
  const pending = { deadlineAtMs: Infinity };
  const decided = new Promise<void>((resolve) => (cluster.node("n1").tableBuckets.drop = () => resolve()));
  void registryOf(world).change("orders", pending, () => ({ table: undefined, tags: [] }));
  await world.wait(decided);
  const members = [...cluster.members.values()];
  for (const { name } of members) cluster.kill(name);
  for (const { storage } of members) cluster.wait((done) => beginNewCluster(primitives, storage, "new", 0, done));
  for (const { name } of members) cluster.restart(name);
  cluster.settle();
  const { table } = await world.wait(registryOf(world).change("orders", pending, (before) => before));
  expect([table, world.catalogAt("n1").all()]).toEqual([undefined, []]);
});
