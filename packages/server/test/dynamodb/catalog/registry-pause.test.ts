/** Changes of tables wait while a backup takes its snapshots, so that a table's register and its facts fit together (I408). */
import { randomUUID } from "node:crypto";
import { beginNewCluster, limits, SYSTEM_BUCKET } from "@kvorum/core";
import { expect, test } from "vitest";
import { TestStorage } from "../../../../core/test/node/test-storage.js";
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

function create(world: VirtualTables, timeoutMs = 20_000) {
  const table = named(
    newTable(tableInput("orders") as CreateTable, { nowMs: 0, unique: randomUUID() }).table,
    "orders",
  );
  const deadlineAtMs = world.clock.monotonicMs() + timeoutMs;
  return registryOf(world).change("orders", { deadlineAtMs }, () => ({ table, tags: TAGS }));
}

const pause = ({ cluster }: VirtualTables): Promise<void> =>
  new Promise((resolve) => cluster.node("n1").backupPauses.begin("backup", resolve));

test.each([
  ["just before the pause is restored with its tags", true],
  ["during the pause is not restored", false],
])("a table that is created %s", async (_, isBefore) => {
  const world = new VirtualTables(4);
  const { cluster } = world;
  const node = cluster.node("n1");
  const owners = node.place(node.keyOf(SYSTEM_BUCKET, "table/orders", "consistent").id).preferenceList;
  const others = [...cluster.members.keys()].filter((name) => !owners.includes(name));
  const copyOf = (name: string) =>
    [name, new TestStorage(cluster.emptyStorage().after, cluster.member(name).storage.disk.clone())] as const;
  const early = isBefore ? create(world) : undefined;
  await world.wait(pause(world));
  const created = early ?? create(world);
  const copies = owners.map(copyOf);
  await world.pass(500);
  copies.push(...others.map(copyOf));
  expect(node.backupPauses.end("backup")).toBe(true);
  await world.wait(created);

  for (const [name] of copies) cluster.kill(name);
  for (const [, storage] of copies) cluster.wait((done) => beginNewCluster(primitives, storage, "new", 0, done));
  for (const [name, storage] of copies) cluster.start(name, storage);
  cluster.settle();
  const deadlineAtMs = world.clock.monotonicMs() + 20_000;
  const { table, tags } = await world.wait(registryOf(world).read("orders", { deadlineAtMs }));
  expect([table?.name, tags]).toEqual(isBefore ? ["orders", TAGS] : [undefined, []]);
});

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

test("a change whose time ends in the pause is told why, and has no effect", async () => {
  const world = new VirtualTables();
  await pause(world);
  await expect(world.wait(create(world, 500))).rejects.toMatchObject({
    problem: { code: "overloaded", effect: "none", detail: expect.stringContaining("a backup") },
  });
  await world.pass(limits.backupPauseMs);
  expect(world.catalog.all()).toEqual([]);
});
