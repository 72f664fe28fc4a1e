/** What a split hides from SDKs in an available table waits in the inbox (I486). */
import type { BucketCount, Outcome } from "@kvorum/core";
import { describe, expect, test } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { Expirer } from "../../src/dynamodb/api/items/expirer.js";
import { applyRule } from "../../src/conflicts/bulk.js";
import { countOpen, showConflict } from "../../src/conflicts/inbox.js";
import { reasonText } from "../../src/conflicts/reason-text.js";
import { resolve } from "../../src/conflicts/resolve.js";
import { undo } from "../../src/conflicts/undo.js";
import { virtualInbox } from "./virtual-inbox.js";
import { adding, at, N, S } from "../dynamodb/virtual-tables.js";

test("a table's count leaves out an item whose delete has won against a change", async () => {
  const { tables, cluster } = virtualInbox();
  for (const pk of ["gone", "stays"]) await tables.call("UpdateItem", adding("carts", pk));
  cluster.timeline.run(1_000);
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  await tables.call("DeleteItem", at("carts", "stays"), { at: "n2" });
  for (const pk of ["gone", "stays"]) await tables.call("UpdateItem", adding("carts", pk));
  await tables.call("DeleteItem", at("carts", "gone"), { at: "n2" });
  for (const other of ["n2", "n3"]) cluster.heal("n1", other);
  cluster.timeline.run(20_000);
  expect(await tables.call("Scan", { TableName: "carts" })).toMatchObject({ Items: [{ pk: S("stays") }] });
  const counted = cluster.wait<Outcome<readonly BucketCount[]>>((done) => cluster.node("n1").listBuckets(1_000, done));
  expect(counted).toMatchObject({ value: [{ total: 1 }] });
});

test("an expiry that a renewal has outlived waits in the inbox, and an undo does not let it hide the item", async () => {
  const { tables, cluster, keys, name } = virtualInbox();
  const { clock, catalog } = tables;
  tables.define("carts", { ttlAttribute: "ends" });
  for (const member of ["n2", "n3"])
    new Expirer({ node: cluster.node(member), primitives, clock, catalog, log: () => {}, timeoutMs: 5_000 }).start();
  const endingIn = (seconds: number) => ({ pk: S("a"), ends: N(Math.floor(clock.wallMs() / 1000) + seconds) });
  await tables.call("PutItem", { TableName: "carts", Item: endingIn(10) });
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  const Item = endingIn(3_600);
  await tables.call("PutItem", { TableName: "carts", Item });
  await tables.pass(15_000);
  for (const other of ["n2", "n3"]) cluster.heal("n1", other);
  const state = async () => {
    await tables.pass(5_000);
    return [(await tables.call("GetItem", at("carts", "a")))["Item"], (await tables.wait(countOpen(keys))).conflicts];
  };
  cluster.timeline.run(15_000);
  expect(await state()).toEqual([Item, 1]);

  const { context, story } = await tables.wait(showConflict(keys, name));
  expect(reasonText(story).detail).toMatch(/deleted it \d+ seconds after/);
  const result = { value: JSON.stringify(Item), encoding: "utf8" } as const;
  const { resolution } = await tables.wait(resolve(keys, name, { context, result, how: "", by: undefined }));
  await tables.wait(undo(keys, name, resolution.id, undefined));
  expect(await state()).toEqual([Item, 1]);
});

test.each([
  ["that had found nothing", []],
  ["of another new item with its key", [{ pk: S("a"), n: N(2) }]],
])("a new item waits in the inbox if a delete %s hides it", async (_, others) => {
  const { tables, cluster, keys, name } = virtualInbox();
  const Item = { pk: S("a"), n: N(1) };
  for (const other of ["n1", "n3"]) cluster.cut("n2", other);
  await tables.call("PutItem", { TableName: "carts", Item });
  for (const other of others) await tables.call("PutItem", { TableName: "carts", Item: other }, { at: "n2" });
  await tables.call("DeleteItem", at("carts", "a"), { at: "n2" });
  for (const other of ["n1", "n3"]) cluster.heal("n2", other);
  cluster.timeline.run(20_000);
  const state = async () => {
    cluster.timeline.run(1_000);
    return [(await tables.call("GetItem", at("carts", "a")))["Item"], (await tables.wait(countOpen(keys))).conflicts];
  };
  expect(await state()).toEqual([undefined, 1]);

  const { context, story } = await tables.wait(showConflict(keys, name));
  expect(story).toMatchObject({ reason: "delete", versions: [{ deleted: false }, { deleted: true }] });
  const result = { value: JSON.stringify(Item), encoding: "utf8" } as const;
  const { resolution } = await tables.wait(resolve(keys, name, { context, result, how: "", by: undefined }));
  expect(await state()).toEqual([Item, 0]);
  await tables.wait(undo(keys, name, resolution.id, undefined));
  expect(await state()).toEqual([undefined, 1]);
  await tables.call("PutItem", { TableName: "carts", Item });
  expect(await state()).toEqual([Item, 0]);
});

describe("two new items and a delete, from three sides of a split", () => {
  /** n1 and n2 put an item with an attribute of their own, and n3 deletes it. */
  async function split(...order: readonly string[]) {
    const { tables, cluster, keys, name } = virtualInbox();
    for (const other of ["n2", "n3"]) cluster.cut("n1", other);
    cluster.cut("n2", "n3");
    for (const node of order) {
      if (node === "n3") await tables.call("DeleteItem", at("carts", "a"), { at: node });
      else await tables.call("PutItem", { TableName: "carts", Item: { pk: S("a"), [node]: N(1) } }, { at: node });
    }
    const heal = (node: string, ...others: readonly string[]): void => {
      for (const other of others) cluster.heal(node, other);
      cluster.timeline.run(20_000);
    };
    /** The item, and the number of conflicts after it was read. */
    const state = async () => {
      const { Item } = await tables.call("GetItem", at("carts", "a"));
      cluster.timeline.run(1_000);
      return [Item, (await tables.wait(countOpen(keys))).conflicts];
    };
    return { tables, keys, name, heal, state };
  }

  test("no rule brings back an item that the delete hides", async () => {
    const { tables, keys, name, heal, state } = await split("n1", "n2", "n3");
    heal("n1", "n2");
    heal("n3", "n1", "n2");
    const all = { previewed: undefined, bucket: undefined, ageMs: 0, limit: 10, cursor: undefined };
    for (const rule of ["newest", "merge"] as const) {
      const page = await tables.wait(applyRule(keys, { ...all, rule, dryRun: false, batch: undefined, by: undefined }));
      expect(page.results).toMatchObject([{ outcome: "skipped", why: "its newest version is a delete" }]);
    }
    const { context } = await tables.wait(showConflict(keys, name));
    const merging = resolve(keys, name, { context, result: { merge: "prefer-newest" }, how: "", by: undefined });
    await expect(tables.wait(merging)).rejects.toThrow("its newest version is a delete");
    expect(await state()).toEqual([undefined, 1]);
  });

  test("a read takes them out of the inbox if the delete is the oldest", async () => {
    const { heal, state } = await split("n3", "n1", "n2");
    heal("n1", "n2");
    heal("n3", "n1", "n2");
    expect(await state()).toEqual([{ pk: S("a"), n1: N(1), n2: N(1) }, 0]);
  });

  test("the count leaves out a hidden item whose merge a read has stored after the delete", async () => {
    const { tables, heal, state } = await split("n1", "n2", "n3");
    heal("n1", "n2");
    await tables.call("GetItem", at("carts", "a"));
    heal("n3", "n1", "n2");
    expect(await state()).toEqual([undefined, 1]);
    await tables.call("UpdateItem", adding("carts", "stays"));
    const { cluster } = tables;
    cluster.timeline.run(1_000);
    const counted = cluster.wait<Outcome<readonly BucketCount[]>>((done) =>
      cluster.node("n1").listBuckets(1_000, done),
    );
    expect(counted).toMatchObject({ value: [{ total: 1 }] });
  });
});

test("an update that decides one conflict of an item leaves the other in the inbox, with both its values", async () => {
  const { tables, cluster, keys, name } = virtualInbox();
  const update = (UpdateExpression: string, n: number, node: string) =>
    tables.call(
      "UpdateItem",
      { ...at("carts", "a"), UpdateExpression, ExpressionAttributeValues: { ":v": N(n) } },
      { at: node },
    );
  await update("SET a = :v, b = :v", 0, "n1");
  cluster.timeline.run(1_000);
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  for (const n of [1, 2]) await update("SET a = :v, b = :v", n, `n${n}`);
  for (const other of ["n2", "n3"]) cluster.heal("n1", other);
  cluster.timeline.run(20_000);
  await update("SET a = :v", 3, "n3");
  expect((await tables.call("GetItem", at("carts", "a")))["Item"]).toEqual({ pk: S("a"), a: N(3), b: N(2) });
  const { story, merge } = await tables.wait(showConflict(keys, name));
  const items = story.versions.map(({ value }) => JSON.parse(Buffer.from(value).toString()) as object);
  expect([items, JSON.parse(String(merge)).questions]).toEqual([
    // Only the last version of a write has its changes.
    [
      { pk: S("a"), a: N(2), b: N(1) },
      { pk: S("a"), a: N(3), b: N(2) },
    ],
    1,
  ]);
  await update("SET b = :v", 4, "n2");
  cluster.timeline.run(1_000);
  expect((await tables.wait(countOpen(keys))).conflicts).toBe(0);
});
