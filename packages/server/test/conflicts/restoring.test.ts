/** Restoring a discarded candidate changes only its path, in documents and in the items of available tables (I924, I925). */
import { showDocument, versionsOf } from "@kvorum/core";
import { expect, test } from "vitest";
import { disputed } from "../../../core/test/node/replica/disputed.js";
import { listOverwritten, restoreVersion } from "../../src/conflicts/overwritten.js";
import type { Name } from "../../src/conflicts/node-keys.js";
import { undo } from "../../src/conflicts/undo.js";
import { virtualInbox } from "./virtual-inbox.js";
import { N, S } from "../dynamodb/virtual-tables.js";

function restoring({ tables, keys }: ReturnType<typeof virtualInbox>, name: Name) {
  const listed = () => tables.wait(listOverwritten(keys, name));
  return async (value: string) => {
    const version = (await listed()).find((each) => Buffer.from(each.value).toString() === value);
    return tables.wait(restoreVersion(keys, name, { dot: version?.name ?? "", context: undefined, by: "eve" }));
  };
}

function document(start: object, ada: object, bob: object) {
  const inbox = virtualInbox();
  const { tables, cluster, keys } = inbox;
  const name = { bucket: "b", key: "k" };
  const shown = async () => {
    const { state } = await tables.wait(keys.read(name));
    const found = showDocument(versionsOf(state), {}, keys.primitives);
    return { value: found?.value, open: found?.questions.map(({ path }) => path) };
  };
  return { ...inbox, ...disputed(cluster, start, { ada, bob }), shown, restore: restoring(inbox, name) };
}

test("later changes and other questions stay, and it can be undone", async () => {
  const { tables, keys, write, restore, shown } = document(
    { title: "Trip", n: 0 },
    { title: "Rome", n: 1 },
    { title: "Paris", n: 2 },
  );
  write("patch", { title: "Oslo" });
  write("patch", { budget: 900 });
  const { resolution } = await restore('"Rome"');
  expect(await shown()).toEqual({ value: { title: "Rome", n: 2, budget: 900 }, open: ["/n"] });
  await tables.wait(undo(keys, { bucket: "b", key: "k" }, resolution.id, undefined));
  expect(await shown()).toEqual({ value: { title: "Oslo", n: 2, budget: 900 }, open: ["/n"] });
});

const todos = (text: string) => ({ todos: [{ id: "a" }, { id: "b", text, done: false }] });
const order = (ids: string) => ({ list: ids.split("").map((id) => ({ id })) });

test.each<[string, [object, object, object], object[], string, object, "patch"?]>([
  [
    "the element that was removed around it returns",
    [todos("x"), todos("y"), todos("z")],
    [{ todos: [{ id: "a" }] }, { todos: [{ id: "a", done: true }] }],
    '"y"',
    {
      todos: [
        { id: "a", done: true },
        { id: "b", text: "y", done: false },
      ],
    },
  ],
  [
    "an element that was removed later returns with its id",
    [todos("x"), todos("y"), todos("z")],
    [{ todos: [{ id: "a" }, { id: "b", done: false }] }, { n: 1 }],
    '"y"',
    { n: 1, todos: [{ id: "b", text: "y" }] },
  ],
  [
    "an object that was made again stays",
    [{ a: { b: 0, c: 0 } }, { a: { b: 1, c: 0 } }, { a: { b: 2, c: 0 } }],
    [{}, { a: { c: 5 } }],
    "1",
    { a: { b: 1, c: 5 } },
  ],
  ["a removal is a candidate", [{ a: 0 }, {}, { a: 2 }], [{ a: 3, b: 1 }], "", { b: 1 }, "patch"],
  [
    "an order keeps new elements",
    [order("abce"), order("bcae"), order("bcea")],
    [order("abced")],
    '["b","c","a","e"]',
    order("bcaed"),
    "patch",
  ],
])("%s", async (_, versions, later, candidate, expected, patch) => {
  const { write, read, restore, shown } = document(...versions);
  for (const value of later) write(patch ?? "put", value, patch ? {} : read());
  await restore(candidate);
  expect(await shown()).toEqual({ value: expected, open: [] });
});

test("a deleted document returns with the candidate, but replaces no other kind of value", async () => {
  const { cluster, read, restore, shown } = document({ a: 0, b: 7 }, { a: 1, b: 7 }, { a: 2, b: 7 });
  cluster.put("n2", "k", undefined, read());
  await restore("1");
  expect(await shown()).toEqual({ value: { a: 1, b: 7 }, open: [] });
  cluster.put("n2", "k", "a text", read());
  await expect(restore("1")).rejects.toThrow("another kind of value");
});

async function item(...sides: (readonly [action: string, request: object])[]) {
  const inbox = virtualInbox();
  const { tables, cluster, name } = inbox;
  const call = (action: string, request: object = {}, at = "n1") =>
    tables.call(
      action,
      { TableName: "carts", ...(action !== "PutItem" && { Key: { pk: S("a") } }), ...request },
      { at },
    );
  await call("PutItem", { Item: { pk: S("a"), title: S("Trip") } });
  cluster.timeline.run(1_000);
  for (const other of ["n2", "n3"]) cluster.cut("n1", other);
  for (const [at, [action, request]] of sides.entries()) await call(action, request, `n${at + 1}`);
  for (const other of ["n2", "n3"]) cluster.heal("n1", other);
  cluster.timeline.run(20_000);
  return { call, restore: restoring(inbox, name) };
}

const set = (values: Record<string, object>) =>
  [
    "UpdateItem",
    { AttributeUpdates: Object.fromEntries(Object.entries(values).map(([name, Value]) => [name, { Value }])) },
  ] as const;

test.each([
  ["an update", set({ title: S("Oslo") })],
  ["an update to another type", set({ title: N(1) })],
  ["a put", ["PutItem", { Item: { pk: S("a") } }] as const],
  ["a delete", ["DeleteItem", {}] as const],
])("a table's attribute returns after %s", async (_, [action, request]) => {
  const { call, restore } = await item(set({ title: S("Rome") }), set({ title: S("Paris") }));
  await call(action, request);
  await call(...set({ n: N(5) }));
  await restore('"Rome"');
  expect(await call("GetItem")).toEqual({ Item: { pk: S("a"), title: S("Rome"), n: N(5) } });
});

test("an item that a concurrent delete has hidden returns after a put", async () => {
  const { call, restore } = await item(set({ title: S("Rome") }), ["DeleteItem", {}]);
  await call(...set({ n: N(5) }));
  await restore('{"pk":{"S":"a"},"title":{"S":"Rome"}}');
  expect(await call("GetItem")).toEqual({ Item: { pk: S("a"), title: S("Rome") } });
});

test("the other questions of an item must be decided first", async () => {
  const { call, restore } = await item(set({ title: S("Rome"), n: N(1) }), set({ title: S("Paris"), n: N(2) }));
  await call(...set({ title: S("Oslo") }));
  await expect(restore('"Rome"')).rejects.toThrow("resolve that first");
});
