// tier: more
/** Changes of tables in virtual time: with members that die or hang, and very many of them. */
import { randomUUID } from "node:crypto";
import { HASH_MAX, limits, ok, SYSTEM_BUCKET } from "@kvorum/core";
import { describe, expect, test, vi } from "vitest";
import { count } from "../../../../core/test/counts.js";
import type { Table } from "../../../src/dynamodb/model/table.js";
import { named, newTable } from "../../../src/dynamodb/model/tables/create.js";
import type { CreateTable } from "../../../src/dynamodb/model/tables/members.js";
import { Catalog, encodeTable } from "../../../src/dynamodb/catalog/catalog.js";
import { activateIndexes } from "../../../src/dynamodb/catalog/index-activation.js";
import type { Named } from "../../../src/dynamodb/catalog/entry.js";
import { Registry } from "../../../src/dynamodb/catalog/registry.js";
import { tableInput } from "../served.js";
import { type Answer, S, VirtualTables } from "../virtual-tables.js";

const MEMBERS = ["n1", "n2", "n3"];
const ITEM = { pk: S("a"), sk: S("b") };

function tableOf(name: string): Table {
  return named(newTable(tableInput(name) as CreateTable, { nowMs: 0, unique: randomUUID() }).table, name);
}

const creating = (name: string) => (before: Named) => (before.table ? before : { table: tableOf(name), tags: [] });
const dropping = (): Named => ({ table: undefined, tags: [] });

/** The registry and the catalog of one member. */
function apiOf(world: VirtualTables, member: string) {
  const { clock, cluster } = world;
  const node = cluster.node(member);
  const catalog = new Catalog();
  catalog.follow(node.tableBuckets, () => {});
  const registry = new Registry({ node, clock, catalog, timeoutMs: limits.requestTimeoutMs });
  const change = (name: string, edit: (before: Named) => Named) =>
    world.wait(registry.change(name, { deadlineAtMs: clock.monotonicMs() + 20_000 }, edit));
  return { catalog, change };
}

function keysAt({ cluster }: VirtualTables, member: string) {
  const { storage } = cluster.member(member);
  const ids: string[] = [];
  for (let partition = 0; partition <= cluster.founding.partitions; partition++)
    cluster.wait((done) =>
      storage.scan(partition, 0n, HASH_MAX, ({ key }) => ids.push(String(Buffer.from(key))) > 0, done),
    );
  return ids;
}

/** How many records a member stores, and how many other entries with how many bytes. */
function storedAt(world: VirtualTables, member: string) {
  const { cluster } = world;
  const { storage } = cluster.member(member);
  const stored = { records: keysAt(world, member).length, entries: 0, bytes: 0 };
  const take = (_name: string, value: Uint8Array): void => {
    stored.entries++;
    stored.bytes += value.length;
  };
  cluster.wait<void>((done) => storage.scanMeta("", take, done));
  return stored;
}

test("I446: what a member has decided but not published, the next change of the name finishes", async () => {
  const world = new VirtualTables();
  const first = apiOf(world, "n1");
  const second = apiOf(world, "n2");
  const { tableBuckets } = world.cluster.node("n1");
  tableBuckets.define = tableBuckets.drop = () => {
    throw new Error("died");
  };
  await expect(first.change("orders", creating("orders"))).rejects.toThrow("died");
  expect(second.catalog.all()).toEqual([]);
  const { table } = await second.change("orders", (before) => before);
  expect(first.catalog.all()).toEqual([table]);
  await expect(first.change("orders", dropping)).rejects.toThrow("died");
  const { table: next } = await second.change("orders", creating("orders"));
  expect(next?.id).not.toBe(table?.id);
  expect(first.catalog.allNamed("orders")).toEqual([next]);
});

describe("I446: a change that fails in a split", () => {
  /** The table `orders` on five members. `split` cuts off two owners of its name, at one of which `api` is. */
  async function ofFive() {
    const world = new VirtualTables(5);
    const { cluster } = world;
    const n1 = cluster.node("n1");
    const few = n1.place(n1.keyOf(SYSTEM_BUCKET, "table/orders", "consistent").id).preferenceList.slice(0, 2);
    const many = [...cluster.members.keys()].filter((name) => !few.includes(name));
    const api = apiOf(world, few[0] as string);
    const other = apiOf(world, many[0] as string);
    await api.change("orders", creating("orders"));
    const links = (how: "cut" | "heal") => () => few.forEach((a) => many.forEach((b) => cluster[how](a, b)));
    const { tableBuckets } = cluster.node(few[0] as string);
    return { world, api, other, tableBuckets, split: links("cut"), heal: links("heal") };
  }

  test("has no effect later, if it says that nothing was changed", async () => {
    const { world, api, other, split, heal } = await ofFive();
    split();
    const refused = { problem: { effect: "none", detail: expect.stringContaining("nothing was changed") } };
    await expect(api.change("orders", dropping)).rejects.toMatchObject(refused);
    heal();
    await world.pass(5_000);
    await other.change("orders", ({ table }) => ({ table, tags: [["team", "shop"]] }));
    expect(other.catalog.find("orders")).toBeDefined();
  });

  test("says so if it may be decided, and then does not wait for the next change of the name", async () => {
    const { world, api, other, tableBuckets, split, heal } = await ofFive();
    const drop = tableBuckets.drop.bind(tableBuckets);
    tableBuckets.drop = (...all) => {
      tableBuckets.drop = drop;
      split();
      drop(...all);
    };
    const open = { problem: { effect: "unknown", detail: expect.not.stringContaining("nothing was changed") } };
    await expect(api.change("orders", dropping)).rejects.toMatchObject(open);
    await world.pass(10_000);
    heal();
    await world.pass(10_000);
    expect(other.catalog.all()).toEqual([]);
  });
});

test("I446: a definition that is published late neither undoes a change nor brings a table back", async () => {
  const world = new VirtualTables();
  const { change, catalog } = apiOf(world, "n1");
  const { tableBuckets } = world.cluster.node("n1");
  const define = tableBuckets.define.bind(tableBuckets);
  let late = (): unknown => undefined;
  tableBuckets.define = (bucket, reply) => {
    late = () => world.cluster.wait((done) => world.cluster.node("n3").tableBuckets.define(bucket, done));
    tableBuckets.define = define;
    define(bucket, reply);
  };
  await change("orders", creating("orders"));
  await change("orders", ({ table, tags }) => ({ table: table && { ...table, isProtected: true }, tags }));
  late();
  expect(catalog.find("orders")?.isProtected).toBe(true);
  await change("orders", dropping);
  late();
  expect(catalog.all()).toEqual([]);
});

test("I445: a member that was paused while a table was replaced writes to the new one", async () => {
  const world = new VirtualTables();
  const { cluster } = world;
  const { change } = apiOf(world, "n2");
  await change("orders", creating("orders"));
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  await change("orders", dropping);
  await change("orders", creating("orders"));
  for (const other of ["n2", "n3"]) cluster.heal("n1", other);
  // No timer runs, so the request is the first thing that n1 does after its pause.
  cluster.timeline.nowMs += 2 * limits.clockWaitMs;
  expect(await world.call("PutItem", { TableName: "orders", Item: ITEM })).toEqual({});
  cluster.timeline.run(2_000);
  expect(await world.call("GetItem", { TableName: "orders", Key: ITEM })).toEqual({ Item: ITEM });
});

test("I445: a member whose disk is full follows the changes of tables, and takes none back when it has room", async () => {
  const world = new VirtualTables();
  world.define("old");
  const catalog = world.catalogAt("n3");
  const seen: unknown[] = [];
  catalog.watch((table) => seen.push(table?.ttlAttribute));
  world.cluster.member("n3").storage.full = true;
  for (const ttlAttribute of ["a", "b"]) world.define("old", { ttlAttribute });
  world.define("new", { ttlAttribute: "c" });
  expect(seen).toEqual(["a", "b", "c"]);
  world.cluster.member("n3").storage.full = false;
  await world.pass(2_000);
  expect(seen).toEqual(["a", "b", "c"]);
  world.cluster.kill("n3");
  for (const other of ["n1", "n2"]) world.cluster.kill(other);
  world.cluster.restart("n3");
  await world.pass(2_000);
  expect(world.catalogAt("n3").all()).toEqual(catalog.all());
});

test("a new index becomes active while the disk of the first member is full", async () => {
  const world = new VirtualTables();
  const { clock, cluster } = world;
  world.define("orders");
  for (const member of MEMBERS) {
    const node = cluster.node(member);
    const catalog = world.catalogAt(member);
    const registry = new Registry({ node, clock, catalog, timeoutMs: limits.requestTimeoutMs });
    activateIndexes({ node, clock, log: () => {}, catalog, registry });
  }
  cluster.member("n1").storage.full = true;
  const key = { hash: [{ name: "n", type: "N" }], range: [] } as const;
  const index = { name: "byN", id: "byN", key, projection: { type: "ALL", attributes: [] }, capacity: {} } as const;
  const { catalog, change } = apiOf(world, "n2");
  await change("orders", ({ table, tags }) => ({
    table: table && { ...table, globalIndexes: [{ ...index, status: "CREATING" }] },
    tags,
  }));
  await world.pass(10_000);
  expect(catalog.find("orders")?.globalIndexes).toMatchObject([{ status: "ACTIVE" }]);
});

test("a request is not held for a table or an index that is deleted while it runs", async () => {
  const world = new VirtualTables();
  const { cluster, catalog, clock } = world;
  const key = { hash: [{ name: "g", type: "S" }], range: [] } as const;
  const projection = { type: "ALL", attributes: [] } as const;
  const globalIndexes = [{ name: "byG", id: "g0", status: "ACTIVE", key, projection, capacity: {} }] as const;
  world.define("carts", { isAvailable: true });
  world.define("orders", { globalIndexes });
  const table = catalog.find("orders") as Table;
  const errorOf = async (answer: Promise<Answer>): Promise<unknown> => {
    const startMs = clock.monotonicMs();
    const { error } = await world.wait(answer);
    expect(clock.monotonicMs() - startMs).toBeLessThan(limits.requestTimeoutMs / 2);
    return error;
  };

  // All members hear of the deletion while the scan's questions are on their way.
  const scan = world.begin("Scan", { TableName: "orders", IndexName: "byG" });
  await new Promise(setImmediate);
  catalog.follow({ follow: (tell) => tell(table.bucket, encodeTable({ ...table, globalIndexes: [] })) }, () => {});
  expect(await errorOf(scan)).toBe("ValidationException");

  // The put has found its table, and reads the item only after the deletion.
  const { functions } = cluster.node("n1");
  const run = functions.run.bind(functions);
  let late = (): void => {};
  functions.run = (...all) => void (late = () => run(...all));
  const put = world.begin("PutItem", { TableName: "carts", Item: ITEM });
  functions.run = run;
  await apiOf(world, "n2").change("carts", dropping);
  late();
  expect(await errorOf(put)).toBe("ResourceNotFoundException");
});

describe("I484: a member that was cut off while a table was replaced", () => {
  const TableName = "orders";
  const keys = Array.from({ length: 6 }, (_, n) => ({ pk: S(`${n}`), sk: S("b") }));

  /** The answers to requests that n1 gets when it reaches the others again, before their gossip reaches it. */
  async function answersTo(isAvailable: boolean, requests: readonly (readonly [string, object])[]) {
    const world = new VirtualTables();
    const { cluster } = world;
    const { change } = apiOf(world, "n2");
    const table = { ...tableOf(TableName), isAvailable };
    await change(TableName, () => ({ table, tags: [] }));
    for (const Item of keys) expect(await world.call("PutItem", { TableName, Item })).toEqual({});
    for (const other of ["n2", "n3"]) cluster.cut("n1", other);
    await change(TableName, dropping);
    await change(TableName, creating(TableName));
    const { membership } = cluster.node("n1");
    const receive = membership.receive.bind(membership);
    membership.receive = () => {};
    for (const other of ["n2", "n3"]) cluster.heal("n1", other);
    await world.pass(limits.redialMaxMs);
    const calls = requests.map(([operation, request]) => world.begin(operation, request));
    await world.pass(500);
    membership.receive = receive;
    const answers = await world.wait(Promise.all(calls));
    cluster.timeline.run(10_000);
    const left = MEMBERS.flatMap((member) => keysAt(world, member)).filter((id) => id.includes(table.bucket));
    return { errors: answers.map(({ error }) => error), left };
  }

  test("neither reads nor writes the old one, if it is consistent", async () => {
    const ofItem = (Key: object) =>
      [
        ["PutItem", { TableName, Item: Key }],
        ["DeleteItem", { TableName, Key }],
        ["GetItem", { TableName, Key }],
        ["TransactWriteItems", { TransactItems: [{ Put: { TableName, Item: Key } }] }],
        ["TransactGetItems", { TransactItems: [{ Get: { TableName, Key } }] }],
      ] as const;
    const query = { KeyConditionExpression: "pk = :pk", ExpressionAttributeValues: { ":pk": S("new") } };
    const requests = [
      ...keys.flatMap(ofItem),
      ["Query", { TableName, ConsistentRead: true, ...query }],
      ["Scan", { TableName, ConsistentRead: true }],
    ] as const;
    const errors = requests.map(() => "ResourceNotFoundException");
    expect(await answersTo(false, requests)).toEqual({ errors, left: [] });
  });

  test("leaves no records of its writes to the old one, if it is available", async () => {
    const puts = keys.map((Item) => ["PutItem", { TableName, Item: { ...Item, n: S("late") } }] as const);
    expect(await answersTo(true, puts)).toEqual({ errors: puts.map(() => undefined), left: [] });
  });
});

test("a table whose register was lost keeps its items, and can still be deleted", async () => {
  const world = new VirtualTables();
  world.define("orders");
  const { change, catalog } = apiOf(world, "n2");
  expect((await change("orders", creating("orders"))).table?.id).toBe("orders");
  await change("orders", dropping);
  expect(catalog.all()).toEqual([]);
});

describe("I408: in a cluster that is restored from moments before and after a change", () => {
  const tags = [["team", "shop"]] as const;

  /** `apart` changes the register or the facts alone. The API that is returned belongs to a cluster with another id. */
  async function restored(apart: (world: VirtualTables, table: Table) => unknown) {
    const world = new VirtualTables();
    const { table } = await apiOf(world, "n1").change("orders", () => ({ table: tableOf("orders"), tags }));
    await apart(world, table as Table);
    const node = world.cluster.node("n2");
    const view = node.cluster();
    node.cluster = () => ({ ...view, cluster: "restored" });
    return { world, table, ...apiOf(world, "n2") };
  }

  const dropFact = ({ cluster }: VirtualTables, { bucket, revision }: Table) =>
    cluster.wait((done) => cluster.node("n1").tableBuckets.drop(bucket, revision, done));

  test.each([0, 300])("the name of a deleted table is free after %i seconds", async (seconds) => {
    const { world, table, change, catalog } = await restored(dropFact);
    world.cluster.timeline.run(seconds * 1_000);
    const { table: next } = await change("orders", creating("orders"));
    expect(next?.id).not.toBe(table?.id);
    expect(catalog.all()).toEqual([next]);
  });

  test("a table does not have the tags of an earlier one", async () => {
    const { change } = await restored((world, table) => {
      dropFact(world, table);
      world.define("orders");
    });
    expect(await change("orders", (before) => before)).toMatchObject({ table: { id: "orders" }, tags: [] });
  });

  test("a table that has come back is not deleted by its next change", async () => {
    const { table, change, catalog } = await restored(async (world) => {
      world.cluster.node("n1").tableBuckets.drop = (_bucket, _revision, reply) => reply(ok(true));
      await apiOf(world, "n1").change("orders", dropping);
    });
    await change("orders", (before) => ({ table: before.table, tags }));
    expect(catalog.all()).toEqual([table]);
  });

  test("a member that has not heard of a table yet does not take its name for free", async () => {
    const world = new VirtualTables();
    const { cluster } = world;
    const node = cluster.node("n3");
    const { membership } = node;
    const view = node.cluster();
    const receive = membership.receive.bind(membership);
    node.cluster = () => ({ ...view, cluster: "restored" });
    membership.receive = () => {};
    const created = await apiOf(world, "n1").change("orders", () => ({ table: tableOf("orders"), tags }));
    const { change, catalog } = apiOf(world, "n3");
    expect(catalog.all()).toEqual([]);
    world.clock.after(500, () => (membership.receive = receive));
    expect(await change("orders", creating("orders"))).toMatchObject({ table: { id: created.table?.id }, tags });
  });
});

test("a table whose definition has no more room can still lose its protection", async () => {
  const { change } = apiOf(new VirtualTables(1), "n1");
  const setting = (more: Partial<Table>) =>
    change("full", ({ table = tableOf("full"), tags }) => ({ table: { ...table, ...more }, tags }));
  const noise = Array.from({ length: 300 }, () => randomUUID()).join("");
  let length = 0;
  for (let step = 8_192; step >= 2; step /= 2)
    await setting({ isProtected: true, tableClass: noise.slice(0, length + step) }).then(
      () => (length += step),
      (error: Error) => expect(error.message).toContain("use shorter names"),
    );
  expect((await setting({ isProtected: false })).table?.isProtected).toBe(false);
});

test.each(["dead", "cut off"])("creating and dropping takes well under a second while a member is %s", async (how) => {
  const world = new VirtualTables();
  const { change } = apiOf(world, "n1");
  const names = ["one", "two", "three", "four", "five", "six"];
  for (const name of names) await apiOf(world, "n3").change(name, creating(name));
  if (how === "dead") world.cluster.kill("n3");
  else for (const other of ["n1", "n2"]) world.cluster.cut(other, "n3");
  // Until the others have noticed a member that is silent, they give it a second.
  if (how === "cut off") await world.pass(15_000);
  for (const name of names) {
    const startMs = world.clock.monotonicMs();
    await change(name, dropping);
    await change(name, creating(name));
    expect(world.clock.monotonicMs() - startMs).toBeLessThan(500);
  }
});

test("I448: tables that were deleted leave no records, and further ones need no more room", async () => {
  const world = new VirtualTables();
  const served = MEMBERS.map((member) => apiOf(world, member));
  const rounds = count(24, 3_000);
  const churn = async (prefix: string) => {
    for (let round = 0; round < rounds; round++) {
      const TableName = `${prefix}-${round % (rounds / 2)}`;
      await served[round % 3]?.change(TableName, creating(TableName));
      expect(await world.call("PutItem", { TableName, Item: ITEM })).toEqual({});
      await served[(round + 1) % 3]?.change(TableName, dropping);
    }
    world.cluster.timeline.run(15 * 60_000);
    return MEMBERS.map((member) => storedAt(world, member));
  };
  const first = await churn("first");
  const second = await churn("other");
  for (const [at, { records, bytes }] of second.entries()) {
    expect(records).toBe(0);
    expect(bytes).toBeLessThan((first[at]?.bytes ?? 0) * 1.2);
  }
});

test("I448: the streams of a deleted table go with it, also at a member that was away, and those of others stay", async () => {
  const world = new VirtualTables();
  const { change } = apiOf(world, "n2");
  const streams = [{ label: "2023-11-14T22:13:20.000", viewType: "NEW_IMAGE", createdAtMs: 0 }] as const;
  const gone = tableOf("gone");
  const kept = tableOf("kept");
  for (const table of [gone, kept]) {
    await change(table.name, () => ({ table: { ...table, streams }, tags: [] }));
    await world.pass(2_000);
    for (const pk of "abc") await world.call("PutItem", { TableName: table.name, Item: { ...ITEM, pk: S(pk) } });
  }
  const pagesOf = ({ id }: Table) => MEMBERS.map((at) => keysAt(world, at).filter((key) => key.includes(id)).length);
  await world.pass(1_000);
  expect([pagesOf(gone), pagesOf(kept)].flat()).toEqual(Array(6).fill(4));
  for (const other of ["n1", "n2"]) world.cluster.cut("n3", other);
  await change("gone", dropping);
  await world.pass(5_000);
  expect(pagesOf(gone)).toEqual([0, 0, 4]);
  for (const other of ["n1", "n2"]) world.cluster.heal("n3", other);
  world.cluster.timeline.run(60_000);
  expect([pagesOf(gone), pagesOf(kept)].flat()).toEqual([0, 0, 0, 4, 4, 4]);
});

test("a change through a member whose disk is full names that disk, and changes nothing", async () => {
  const world = new VirtualTables();
  world.cluster.member("n1").storage.full = true;
  await expect(apiOf(world, "n1").change("orders", creating("orders"))).rejects.toMatchObject({
    problem: { effect: "none", detail: expect.stringContaining("the disk of n1 is full") },
  });
  world.cluster.member("n1").storage.full = false;
  await world.pass(5_000);
  expect(apiOf(world, "n2").catalog.find("orders")).toBeUndefined();
});

test("a change that a member has decided before its disk became full is published when it has room", async () => {
  const world = new VirtualTables();
  const api = apiOf(world, "n1");
  await api.change("orders", creating("orders"));
  const { storage } = world.cluster.member("n1");
  const { tableBuckets } = world.cluster.node("n1");
  vi.spyOn(tableBuckets, "drop").mockImplementationOnce((...args) => {
    storage.full = true;
    tableBuckets.drop(...args);
  });
  await expect(api.change("orders", dropping)).rejects.toMatchObject({ problem: { effect: "unknown" } });
  await world.pass(5_000);
  storage.full = false;
  await world.pass(5_000);
  expect(apiOf(world, "n2").catalog.find("orders")).toBeUndefined();
});
