/** Changes of tables whose member dies between the decision and its publication, in virtual time (I446). */
import { fail, limits, SYSTEM_BUCKET, type Content, type Outcome } from "@kvorum/core";
import { expect, test, vi } from "vitest";
import { named, newTable } from "../../../src/dynamodb/model/tables/create.js";
import type { CreateTable } from "../../../src/dynamodb/model/tables/members.js";
import type { Named } from "../../../src/dynamodb/catalog/entry.js";
import { Registry } from "../../../src/dynamodb/catalog/registry.js";
import { tableInput } from "../served.js";
import { VirtualTables } from "../virtual-tables.js";

const MEMBERS = ["n1", "n2", "n3"];
const NAME = "orders";
const TABLE = named(newTable(tableInput(NAME) as CreateTable, { nowMs: 0, unique: "0".repeat(36) }).table, NAME);

const EDITS = {
  creation: (): Named => ({ table: TABLE, tags: [] }),
  update: ({ table, tags }: Named): Named => ({ table: table && { ...table, isProtected: true }, tags }),
  deletion: (): Named => ({ table: undefined, tags: [] }),
};
const RESULTS = { creation: [{ isProtected: false }], update: [{ isProtected: true }], deletion: [] };

function apiOf(world: VirtualTables, member: string) {
  const { clock, cluster } = world;
  const node = cluster.node(member);
  const catalog = world.catalogAt(member);
  const registry = new Registry({ node, clock, catalog, timeoutMs: limits.requestTimeoutMs });
  const change = (edit: (before: Named) => Named) =>
    registry.change(NAME, { deadlineAtMs: clock.monotonicMs() + 20_000 }, edit);
  return { catalog, change };
}

/** Lets a member decide the change, and kills `dying` when it begins to publish. */
async function decide(world: VirtualTables, member: string, kind: keyof typeof EDITS, dying: readonly string[]) {
  const { change } = apiOf(world, member);
  if (kind !== "creation") await world.wait(change(EDITS.creation));
  const { tableBuckets } = world.cluster.node(member);
  const death = new Promise<void>((resolve) => {
    tableBuckets.define = tableBuckets.drop = () => {
      for (const each of dying) world.cluster.kill(each);
      resolve();
    };
  });
  void change(EDITS[kind]);
  await world.wait(death);
}

const cases = MEMBERS.flatMap((member) =>
  (["creation", "update", "deletion"] as const).map((kind) => [kind, member] as const),
);

test.each(cases)("the others publish the %s that %s has decided before its death", async (kind, member) => {
  const world = new VirtualTables();
  const others = MEMBERS.filter((each) => each !== member).map((each) => apiOf(world, each));
  await decide(world, member, kind, [member]);
  await world.pass(8_000);
  for (const { catalog } of others) expect(catalog.all()).toMatchObject(RESULTS[kind]);
});

test("a creation that is held after its decision returns its own table, also if another has the name by then", async () => {
  const world = new VirtualTables();
  const held = apiOf(world, "n1");
  const other = apiOf(world, "n2");
  const later = named(newTable(tableInput(NAME) as CreateTable, { nowMs: 0, unique: "1".repeat(36) }).table, NAME);
  vi.spyOn(world.cluster.node("n1").tableBuckets, "define").mockImplementationOnce((_, reply) => {
    void other
      .change(EDITS.deletion)
      .then(() => other.change(() => ({ table: later, tags: [] })))
      .then(() => reply(fail("quorum-not-met", "cut off", "unknown")));
  });
  expect((await world.wait(held.change(EDITS.creation))).table?.id).toBe(TABLE.id);
  expect(held.catalog.all()).toMatchObject([{ id: later.id }]);
});

test("a change is published after all members have died and started again, and then needs no more upkeep", async () => {
  const world = new VirtualTables();
  const { cluster } = world;
  await decide(world, "n1", "update", MEMBERS);
  for (const member of MEMBERS) cluster.restart(member);
  cluster.settle();
  const served = MEMBERS.map((member) => apiOf(world, member));
  await world.pass(8_000);
  for (const { catalog } of served) expect(catalog.all()).toMatchObject(RESULTS.update);
  const node = cluster.node("n1");
  const { id } = node.keyOf(SYSTEM_BUCKET, `table/${NAME}`, "consistent");
  const read = cluster.wait<Outcome<{ readonly content: Content }>>((done) =>
    node.functions.read(node.request(id, { via: "node", timeoutMs: limits.requestTimeoutMs }), done),
  );
  expect(read).toMatchObject({ value: { content: { intent: undefined } } });
});
