/** I1643: `editAll` is the editors of one collection, with one watch and one range read. */
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { sharedLimits } from "@kvorum/core/client";
import { Kvorum } from "../../src/handles/kvorum.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import type { Transport } from "../../src/port/transport.js";
import { pageOn, until } from "./device.js";

interface Dish {
  cook?: string;
  note?: string;
  votes?: number;
}

const model = { ordered: true, merge: { "/votes": "sum" } } as const;
let node: Transport;
let kv: Kvorum;
let parties = 0;
beforeAll(async () => void (kv = Kvorum.over((node = await startMemoryNode()), { timeout: 60_000 })), 120_000);
afterEach(() => void vi.restoreAllMocks());
afterAll(() => kv.close());

async function party(dishes: Record<string, object>, own: object = {}) {
  const key = `party-${parties++}`;
  const other = kv.documents<Dish>("dishes", model).collection(key);
  await other.putMany(Object.entries(dishes).map(([sort, value]) => ({ sort, value })));
  const page = await pageOn(node, undefined);
  const onChange = vi.fn();
  const list = page.kv
    .documents<Dish>("dishes", { ...model, ...own })
    .collection(key)
    .editAll({ delay: "1m", onChange });
  onTestFinished(() => void list.close().catch(() => {}));
  const shown = () => Object.fromEntries(list.items.map(({ sort, value }) => [sort, value]));
  const stored = async () =>
    Object.fromEntries((await other.range().toArray()).map(({ sort, value }) => [sort, value]));
  const loaded = () => until(() => expect(list.status).not.toBe("loading"));
  return { ...page, list, other, onChange, shown, stored, loaded };
}

test("changes show at once, are saved, and merge with those of others", async () => {
  const { list, other, onChange, shown, stored, loaded } = await party({ soup: { cook: "Bob", votes: 1 }, tea: {} });
  await loaded();
  onChange.mockClear();
  list.set("salad", { cook: "Ada" });
  list.set("soup", { cook: "Bob", votes: 2 });
  list.delete("tea");
  expect(shown()).toEqual({ salad: { cook: "Ada" }, soup: { cook: "Bob", votes: 2 } });
  expect([list.status, list.isKept, onChange.mock.calls.length]).toEqual(["unsaved", false, 3]);
  await other.patch("soup", { set: { "/note": "hot" }, increment: { "/votes": 1 } });
  await list.flush();
  const expected = { salad: { cook: "Ada" }, soup: { cook: "Bob", note: "hot", votes: 3 } };
  expect(await stored()).toEqual(expected);
  await until(() => expect(shown()).toEqual(expected));
  expect([list.status, list.isKept, list.error]).toEqual(["saved", true, undefined]);
});

test("it follows others with one range read, and unchanged items stay the same objects", async () => {
  const { list, line, other, shown, loaded } = await party({ a: {}, b: {}, c: {} });
  await loaded();
  const [a, , c] = list.items;
  list.set("b", { cook: "Ada" });
  await list.flush();
  await other.put("d", {});
  await other.delete("c");
  await until(() => expect(Object.keys(shown())).toEqual(["a", "b", "d"]));
  expect([list.items[0] === a, list.items.includes(c!), list.items === list.items]).toEqual([true, false, true]);
  expect(line.requests.filter((each) => each !== "watch")).toEqual(["range"]);
});

test("after an outage only what has changed is read", async () => {
  const { list, line, other, shown, loaded } = await party({ a: {}, b: {} });
  await loaded();
  line.down = "protocol";
  await other.put("b", { cook: "Bob" });
  await until(() => expect(list.error?.code).toBe("protocol"));
  line.down = undefined;
  await until(() => expect([shown(), list.error]).toEqual([{ a: {}, b: { cook: "Bob" } }, undefined]));
  expect(line.requests.filter((each) => each !== "watch")).toEqual(["range"]);
});

test("the items are in the order of a range", async () => {
  const sorts = ["b", "a", "\u{1F600}", "\uFFFD", "", "ab", "B"];
  const { list, other, loaded } = await party({});
  await loaded();
  for (const sort of sorts) list.set(sort, {});
  const before = list.items.map(({ sort }) => sort);
  await list.flush();
  expect(before).toEqual((await other.range().toArray()).map(({ sort }) => sort));
});

test("a delete keeps a change that its user has not seen", async () => {
  const { list, other, shown, loaded } = await party({ soup: { cook: "Bob" } });
  await loaded();
  list.delete("soup");
  await other.patch("soup", { note: "hot" });
  await list.flush();
  await until(() => expect(shown()).toEqual({ soup: { cook: "Bob", note: "hot" } }));
  expect(list.items[0]?.stored?.questions).toMatchObject([{ path: "" }]);
});

test("an item whose delete is refused comes back with the error", async () => {
  const { list, line, shown, loaded } = await party({ soup: {} });
  await loaded();
  line.down = "unauthorized";
  list.delete("soup");
  await list.flush().catch(() => {});
  expect(shown()).toEqual({});
  line.down = "forbidden";
  await list.flush().catch(() => {});
  expect(list.items).toMatchObject([{ sort: "soup", status: "unsaved", error: { code: "forbidden" } }]);
  list.discard("soup");
  expect(list.items).toMatchObject([{ sort: "soup", status: "saved", error: undefined }]);
});

test("an item can be created, deleted and created again, in any rhythm of saves", async () => {
  const { list, other, shown, loaded } = await party({ soup: { votes: 5 } });
  await loaded();
  await other.put("tea", {});
  await other.delete("tea");
  for (const sort of ["soup", "tea"])
    for (const save of [async () => {}, () => list.flush(), async () => void list.flush()]) {
      list.set(sort, { votes: 2 });
      await save();
      list.delete(sort);
      await save();
      expect(shown()).not.toHaveProperty(sort);
      list.set(sort, { cook: "Ada" });
      await list.flush();
      expect(await other.get(sort)).toMatchObject({ value: { cook: "Ada" }, questions: [] });
      list.delete(sort);
      await list.flush();
      expect([await other.get(sort), shown()[sort]]).toEqual([undefined, undefined]);
    }
});

test("an item that is set while the list loads counts as new, and replaces nothing", async () => {
  const { list, stored } = await party({ soup: { cook: "Bob" } });
  list.set("soup", { note: "hot" });
  expect(() => list.delete("tea")).toThrow("still loading");
  await list.flush();
  expect(await stored()).toEqual({ soup: { cook: "Bob", note: "hot" } });
});

test("an invalid item and an invalid change hold up no other", async () => {
  const schema = z.object({ cook: z.string().trim().min(1) });
  const { list, shown, stored, loaded } = await party({ a: { cook: "Ada" }, bad: { cook: 1 } }, { schema });
  await loaded();
  expect([Object.keys(shown()), list.error]).toMatchObject([
    ["a"],
    { code: "bad-value", message: expect.stringMatching(/bad/) },
  ]);
  expect(() => list.set("bad", { cook: "Bob" })).toThrow("can't be read");
  list.set("a", { cook: "" });
  list.set("b", { cook: "Bob " });
  await expect(list.flush()).rejects.toMatchObject({ code: "bad-value" });
  expect(await stored()).toMatchObject({ a: { cook: "Ada" }, b: { cook: "Bob" } });
  expect(list.items).toMatchObject([{ status: "unsaved", error: { code: "bad-value" } }, { value: { cook: "Bob " } }]);
  list.discard("a");
  expect([shown()["a"], list.status]).toEqual([{ cook: "Ada" }, "saved"]);
});

test("a collection past the limit is refused", async () => {
  vi.spyOn(sharedLimits, "listEditorItemsMax", "get").mockReturnValue(3 as never);
  const full = await party({ a: {}, b: {}, c: {} });
  await full.loaded();
  expect(() => full.list.set("d", {})).toThrow("at most 3 items");
  await full.other.put("d", {});
  const { list } = await party({ a: {}, b: {}, c: {}, d: {} });
  await until(() => expect([full.list.error?.code, list.error?.code]).toEqual(["too-large", "too-large"]));
  expect(list.items).toEqual([]);
});

test("closing the client saves its lists, which then take no change", async () => {
  const { kv, list, stored, loaded } = await party({});
  await loaded();
  list.set("soup", {});
  await kv.close();
  expect(await stored()).toEqual({ soup: {} });
  expect(() => list.set("tea", {})).toThrow("closed");
});
