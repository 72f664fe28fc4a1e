// tier: more
/** Items that expire, also while members are down, disks are full and the network is split. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Peers } from "../../../../core/src/node/rpc/peers.js";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { Expirer } from "../../../src/dynamodb/api/items/expirer.js";
import { adding, at, N, ownersOf, S, setting, VirtualTables } from "../virtual-tables.js";

const NODES = ["n1", "n2", "n3"];

describe("I472: expiry", () => {
  const tables = new VirtualTables();
  const { cluster, clock, catalog } = tables;
  for (const name of NODES)
    new Expirer({ node: cluster.node(name), primitives, clock, catalog, log: () => {}, timeoutMs: 5_000 }).start();

  it.each([false, true])(
    "deletes what is due, also from before it was switched on (available: %s)",
    async (isAvailable) => {
      const TableName = `expiring-${isAvailable}`;
      tables.define(TableName, { isAvailable });
      const now = Math.floor(clock.wallMs() / 1000);
      const due = Array.from({ length: 70 }, (_, n) => [`due${n}`, N(now - n)] as const);
      const times = { ancient: N(now - 6 * 365 * 86_400), text: S(String(now)), soon: N(now + 10.5), off: N(now + 16) };
      const all = [...due, ...Object.entries(times)];
      const put = ([key, ends]: readonly [string, object]): Promise<unknown> =>
        tables.begin("PutItem", { TableName, Item: { pk: S(key), ends } });
      await tables.wait(Promise.all(all.map(put)));
      const left = async (): Promise<string[]> => {
        const Keys = all.map(([key]) => ({ pk: S(key) }));
        const { Responses } = await tables.call("BatchGetItem", { RequestItems: { [TableName]: { Keys } } });
        return (Responses as Record<string, { pk: { S: string } }[]>)[TableName]?.map(({ pk }) => pk.S) ?? [];
      };
      await tables.pass(2_000);
      expect(await left()).toHaveLength(all.length);
      tables.define(TableName, { ttlAttribute: "ends" });
      await tables.pass(6_000);
      expect(await left()).toEqual(["ancient", "text", "soon", "off"]);
      await tables.pass(6_000);
      tables.define(TableName, { ttlAttribute: undefined });
      await tables.pass(6_000);
      expect(await left()).toEqual(["ancient", "text", "off"]);
    },
  );

  it.each([false, true])(
    "goes on where it can while two of five members are down (available: %s)",
    async (isAvailable) => {
      const five = new VirtualTables(5);
      const options = { primitives, clock: five.clock, catalog: five.catalog, log: () => {}, timeoutMs: 5_000 };
      for (const name of NODES) new Expirer({ node: five.cluster.node(name), ...options }).start();
      five.define("five", { isAvailable, ttlAttribute: "ends" });
      const keys = Array.from({ length: 100 }, (_, n) => `k${n}`);
      const ends = N(Math.floor(five.clock.wallMs() / 1000) + 10);
      await five.wait(
        Promise.all(keys.map((key) => five.begin("PutItem", { TableName: "five", Item: { pk: S(key), ends } }))),
      );
      const down = ["n4", "n5"];
      const reached = keys.filter((key) => !down.every((name) => ownersOf(five, "five", key).includes(name)));
      expect(reached.length).toBeLessThan(keys.length);
      const left = async (among: readonly string[]): Promise<unknown[]> => {
        const answers = await five.wait(Promise.all(among.map((key) => five.begin("GetItem", at("five", key)))));
        return answers.filter((answer) => Object.keys(answer).length > 0);
      };
      for (const name of down) five.cluster.kill(name);
      expect(await left(reached)).toHaveLength(reached.length);
      await five.pass(25_000);
      expect(await left(reached)).toEqual([]);
    },
  );

  describe("goes on with the other items", () => {
    /** A table whose items are due in ten seconds. `left` names those of `among` that are still there. */
    async function expiring(members: number, items: number) {
      const world = new VirtualTables(members);
      world.define("due", { ttlAttribute: "ends" });
      const options = { primitives, clock: world.clock, log: () => {}, timeoutMs: 5_000 };
      const expirers = new Map(
        [...world.cluster.members.keys()].map((name) => {
          const expirer = new Expirer({
            node: world.cluster.node(name),
            catalog: world.catalogAt(name),
            ...options,
          });
          expirer.start();
          return [name, expirer];
        }),
      );
      const keys = Array.from({ length: items }, (_, n) => `k${n}`);
      const ends = N(Math.floor(world.clock.wallMs() / 1000) + 10);
      await world.wait(Promise.all(keys.map((key) => world.begin("UpdateItem", setting("due", key, "ends", ends)))));
      return {
        world,
        keys,
        expirers,
        fill: (name: string) => void (world.cluster.member(name).storage.full = true),
        kill: (name: string) => (expirers.get(name)?.stop(), world.cluster.kill(name)),
        spared: (lost: readonly string[]) =>
          keys.filter((key) => ownersOf(world, "due", key).filter((name) => lost.includes(name)).length < 2),
        left: async (among: readonly string[], afterMs = 25_000): Promise<string[]> => {
          await world.pass(afterMs);
          const sent = { at: [...world.cluster.members.values()].find(({ alive }) => alive)?.name ?? "" };
          const answers = await world.wait(
            Promise.all(among.map((key) => world.begin("GetItem", at("due", key), sent))),
          );
          return among.filter((_, n) => Object.keys(answers[n] ?? {}).length > 0);
        },
      };
    }
    const threeOf = (world: VirtualTables): readonly string[] => ownersOf(world, "due", "ttl");

    it("I577: reads no record and asks no member until an item is due", async () => {
      const { world, keys, left } = await expiring(4, 20);
      await world.pass(2_000);
      const storages = [...world.cluster.members.values()].map(({ storage }) => storage);
      const reads = storages.flatMap((storage) => [vi.spyOn(storage, "get"), vi.spyOn(storage, "peek")]);
      const asks = vi.spyOn(Peers.prototype, "ask");
      const kinds = (): string[] => asks.mock.calls.map(([, { kind }]) => kind);
      onTestFinished(() => asks.mockRestore());
      await world.pass(6_000);
      expect(reads.flatMap(({ mock }) => mock.calls)).toEqual([]);
      expect(await left(keys, 4_500)).toEqual([]);
      expect(kinds()).not.toContain("candidates");
    });

    it("I981: idle tables cost no search, and wake for an earlier item", async () => {
      const { world, keys, left } = await expiring(3, 1);
      const now = (): number => Math.floor(world.clock.wallMs() / 1000);
      for (const name of ["empty", "far", "ancient"]) world.define(name, { ttlAttribute: "ends" });
      await world.call("UpdateItem", setting("far", "k", "ends", N(now() + 86_400)));
      await world.call("UpdateItem", setting("ancient", "k", "ends", N(3_600)));
      expect(await left(keys)).toEqual([]);
      const indexes = NODES.map((name) => world.cluster.node(name).indexes);
      const searches = indexes.flatMap((each) => [vi.spyOn(each, "query"), vi.spyOn(each.own, "lowest")]);
      await world.pass(10_000);
      expect(searches.flatMap(({ mock }) => mock.calls)).toHaveLength(0);
      for (const name of ["empty", "far", "ancient"]) {
        await world.call("UpdateItem", setting(name, "soon", "ends", N(now() + 3)));
        await world.pass(5_000);
        expect(await world.call("GetItem", at(name, "soon"))).toEqual({});
      }
    });

    it("I981: an item that arrives by repair wakes its table", async () => {
      const { world, expirers, left } = await expiring(3, 0);
      for (const other of ["n1", "n2"]) {
        expirers.get(other)?.stop();
        world.cluster.cut("n3", other);
      }
      await world.call("UpdateItem", setting("due", "k", "ends", N(Math.floor(world.clock.wallMs() / 1000) + 5)));
      expect(await left(["k"], 20_000)).toEqual(["k"]);
      for (const other of ["n1", "n2"]) world.cluster.heal("n3", other);
      for (let round = 0; round < 5; round++) await world.pass(20_000);
      expect(await left(["k"])).toEqual([]);
    });

    it("I981: an item that was stored before the start expires", async () => {
      const { world, keys, expirers, left } = await expiring(3, 3);
      for (const expirer of expirers.values()) expirer.stop();
      const node = world.cluster.node("n1");
      const catalog = world.catalogAt("n1");
      new Expirer({ node, catalog, primitives, clock: world.clock, log: () => {}, timeoutMs: 5_000 }).start();
      expect(await left(keys, 16_000)).toEqual([]);
    });

    it("while a member that seems alive does not delete its share", async () => {
      const { keys, expirers, left } = await expiring(3, 20);
      expirers.get("n2")?.stop();
      expect(await left(keys, 16_000)).toEqual([]);
    });

    it("while a member's disk is full", async () => {
      const { world, keys, fill, left } = await expiring(3, 5);
      fill(threeOf(world)[0] as string);
      await world.call("UpdateItem", adding("due", "other"));
      expect(await left(keys)).toEqual([]);
    });

    it("while three of seven members are down", async () => {
      const { world, kill, spared, left } = await expiring(7, 10);
      const down = threeOf(world);
      const reached = spared(down);
      down.forEach(kill);
      expect([reached.length > 0, await left(reached)]).toEqual([true, []]);
    });

    it("while more than a page of items can't be deleted for full disks", async () => {
      const { world, keys, fill, spared, left } = await expiring(4, 180);
      const full = threeOf(world).slice(1);
      expect(keys.length - spared(full).length).toBeGreaterThan(64);
      full.forEach(fill);
      expect(await left(spared(full))).toEqual([]);
    });

    it("while some can't be read, because the owners of their transactions' records have died", async () => {
      const { world, kill, spared, left } = await expiring(5, 60);
      const down = ["n4", "n5"];
      const busy = spared(down).slice(0, 20);
      const others = spared(down).slice(20);
      for (const id of busy)
        void world.begin("TransactWriteItems", { TransactItems: [{ Update: adding("due", id) }] }, { id });
      await world.pass(12);
      down.forEach(kill);
      expect(await left(others)).toEqual([]);
      expect(await left(busy)).not.toEqual([]);
    });
  });

  it("waits on the smaller side of a split, also in an available table", async () => {
    tables.define("split", { isAvailable: true, ttlAttribute: "ends" });
    await tables.pass(2_000);
    for (const other of ["n2", "n3"]) cluster.cut("n1", other);
    const Item = { pk: S("a"), ends: N(Math.floor(clock.wallMs() / 1000)) };
    await tables.call("PutItem", { TableName: "split", Item });
    await tables.pass(20_000);
    expect(await tables.call("GetItem", at("split", "a"))).toEqual({ Item });
    for (const other of ["n2", "n3"]) cluster.heal("n1", other);
    await tables.pass(20_000);
    expect(await tables.call("GetItem", at("split", "a"))).toEqual({});
  });

  it("yields to a renewal that it has not seen, in an available table", async () => {
    tables.define("renewed", { isAvailable: true, ttlAttribute: "ends" });
    const now = Math.floor(clock.wallMs() / 1000);
    const keys = ["moved", "removed", "changed"];
    for (const key of keys) await tables.call("UpdateItem", setting("renewed", key, "ends", N(now + 25)));
    const items = (node: string): Promise<unknown[]> =>
      tables.wait(Promise.all(keys.map((key) => tables.begin("GetItem", at("renewed", key), { at: node }))));
    for (const other of ["n2", "n3"]) cluster.cut("n1", other);
    await tables.call("UpdateItem", setting("renewed", "moved", "ends", N(now + 3_600)));
    await tables.call("UpdateItem", { ...at("renewed", "removed"), UpdateExpression: "REMOVE ends" });
    await tables.call("UpdateItem", setting("renewed", "changed", "note", S("as due as before")));
    await tables.pass(30_000);
    expect(await items("n2")).toEqual([{}, {}, {}]);
    for (const other of ["n2", "n3"]) cluster.heal("n1", other);
    await tables.pass(20_000);
    const moved = { pk: S("moved"), ends: N(now + 3_600) };
    const removed = { pk: S("removed") };
    for (const node of NODES) expect(await items(node)).toEqual([{ Item: moved }, { Item: removed }, {}]);
  });
});
