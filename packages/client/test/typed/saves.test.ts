/** Puts that set a counter (I628), and several saves with one context (I629, I630). */
import { deepStrictEqual } from "node:assert";
import { inspect } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { json, resolvers } from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";

type Fields = Record<string, unknown>;
const merge = { "/n": "sum", "/tags": "set", "/text": "text" } as const;
const at = (second: number): string => new Date(second * 1_000).toISOString();
const start = {
  n: 10,
  light: "off",
  tags: ["a"],
  lines: [{ id: 1 }],
  items: ["a", "b"],
  text: "Dear Ada\n",
  updatedAt: at(0),
};

let kv: FakeKvorum;
let keys = 0;
beforeAll(async () => {
  kv = await openFake();
  await kv.configure("b", { merge });
  await kv.configure("bare", { merge, changes: "off" });
}, 120_000);
afterAll(() => kv.close());

const bucket = (name = "b") => kv.bucket(name, { codec: json<Fields>(), resolve: resolvers.threeWay() });
const documents = () => kv.documents<Fields>("b");

// prettier-ignore
const forms: [string, Fields[]][] = [
  ["a counter", [{ n: 9 }, { n: 8 }, { n: 7 }]],
  ["a double click", [{ n: 9 }, { n: 9 }]],
  ["a counter and another field", [{ n: 9 }, { n: 8, note: "x" }, { note: "y" }]],
  ["on and off", [{ light: "on" }, {}]],
  ["on and off, with the time", [{ light: "on", updatedAt: at(1) }, { updatedAt: at(2) }]],
  ["on, a note, and off", [{ light: "on" }, { light: "on", note: "x" }, { note: "x" }]],
  ["an element of a set", [{ tags: ["a", "b", "c"] }, { tags: ["a", "b"] }]],
  ["a line", [{ lines: [{ id: 1 }, { id: 2 }] }, {}]],
  ["a plain list that grows and shrinks", [{ items: ["a", "b", "c"] }, { items: ["a", "b", "c", "d"] }, { items: ["a", "b", "d"] }]],
  ["an element that is taken back", [{ items: ["a", "b", "c", "d"] }, { items: ["a", "b", "c"] }]],
  ["a removal that is taken back", [{ items: [] }, { items: ["b"] }]],
  ["a new line that is being typed", [{ text: "Dear Ada\nHel\n" }, { text: "Dear Ada\nHello\n" }, { text: "Dear Ada\nHi\n" }]],
  ["an old line that is being typed", [{ text: "Dear Ada L\n" }, { text: "Dear Ada Lovelace\n" }]],
  ["a corrected line", [{ text: "Dear Ada\nHello\nteh\n" }, { text: "Dear Ada\nHello\nthe end\n" }]],
];

describe.each([
  ["a bucket", bucket],
  ["documents", documents],
])("%s", (_, open) => {
  async function started() {
    const store = open();
    const key = `k${keys++}`;
    const written = await store.put(key, start);
    const get = async () => (await store.get(key))!;
    const save = (context: string, change: Fields, more = {}) =>
      store.put(key, { ...start, ...change }, { context, ...more });
    return { store, key, written, get, save };
  }

  test.each(forms)("shows the last save of a form: %s", async (name, changes) => {
    for (const source of (["get", "put", "update", "patch"] as const).slice(0, name === "a counter" ? 4 : 2)) {
      for (const isAwaited of [true, false]) {
        const { store, key, written, get, save } = await started();
        const sources = {
          get,
          put: () => written,
          update: () => store.update(key, () => start),
          patch: () => store.patch(key, { light: "off" }),
        };
        const { context } = await sources[source]();
        const saves = [];
        for (const change of changes)
          saves.push(isAwaited ? Promise.resolve(await save(context, change)) : save(context, change));
        await Promise.all(saves);
        expect((await get()).value, source).toEqual({ ...start, ...changes.at(-1) });
      }
    }
  });

  test("keeps what others change between two saves, and goes on after a refused one", async () => {
    const { store, key, get, save } = await started();
    const { context } = await get();
    await save(context, { n: 9 });
    await store.update(key, (old) => ({ ...old, n: 109, by: "other" }));
    await expect(save(context, { n: 1 }, { w: 9 })).rejects.toThrow();
    await save(context, { n: 8 });
    expect((await get()).value).toEqual({ ...start, n: 108, by: "other" });
  });

  test("keeps the saves of two users of one client", async () => {
    for (const isFirstFromPut of [false, true]) {
      const { written, get, save } = await started();
      for (const user of [isFirstFromPut ? written : await get(), await get()]) await save(user.context, { n: 9 });
      expect((await get()).value.n).toBe(8);
    }
    const { get, save, key } = await started();
    const { context } = await get();
    for (const user of ["ada", "bob", "bob"]) await save(context, { n: 9 }, { idempotencyKey: key + user });
    expect((await get()).value.n).toBe(8);
  });

  test("leaves separate edits of one read to the merge", async () => {
    const { key, get, save } = await started();
    const { context } = await get();
    for (const change of [{ n: 9 }, { light: "on" }, { light: "dim" }]) await save(context, change);
    expect(await documents().get(key)).toMatchObject({ value: { n: 9 }, questions: [{ path: "/light" }] });
  });

  // prettier-ignore
  test.each<[string, Fields, Fields, Fields | undefined]>([
    ["elements", { items: ["a", "b", "pen"] }, { items: ["a", "b", "pencil"] }, { items: ["a", "b", "pen", "pencil"] }],
    ["elements beside a shared one", { items: ["b", "x"] }, { items: ["b", "y"] }, { items: ["b", "x", "y"] }],
    ["lines", { text: "Dear Ada\nmilk\n" }, { text: "Dear Ada\nmint\n" }, { text: "Dear Ada\nmilk\nmint\n" }],
    ["replacements of a line", { text: "Dear Bob\n" }, { text: "Dear Cy\n" }, undefined],
    ["changes of a line, of which one removes it", { text: "Dear Bob\n" }, { text: "" }, undefined],
    ["points", { point: [3, 4] }, { point: [3, 5] }, undefined],
  ])("keeps both of two different %s", async (_name, first, second, merged) => {
    const { key, get, save } = await started();
    const { context } = await get();
    for (const change of [first, second]) await save(context, change);
    expect(await documents().get(key)).toMatchObject(merged ? { value: merged, questions: [] } : { questions: [{}] });
  });

  test("keeps two edits of different fields that both count and set the time", async () => {
    const { key, get, save } = await started();
    const { context } = await get();
    await save(context, { n: 9, light: "on", updatedAt: at(1) });
    await save(context, { n: 9, note: "x", updatedAt: at(2) });
    expect((await documents().get(key))?.value).toMatchObject({ n: 8, light: "on", note: "x" });
  });

  test("gives results that compare and print like plain objects", async () => {
    const found = await (await started()).get();
    deepStrictEqual(found, structuredClone(found));
    expect(inspect(found)).toBe(inspect({ ...found }));
  });

  test("sets a counter by a put without a context, also one that replaces the client's own", async () => {
    const { store, key, written, save } = await started();
    await store.put(key, { ...start, n: 12 });
    await save(written.context, { n: 15 });
    await store.put(key, { ...start, n: 20 }, { context: null });
    const { questions } = (await documents().get(key))!;
    expect(questions.map(({ candidates }) => candidates.map(({ value }) => value))).toEqual([[12, 15, 20]]);
  });
});

test.each([
  ["never written", "b", async () => {}],
  ["never written, in a bucket without records", "bare", async () => {}],
  [
    "deleted",
    "b",
    (key: string) =>
      bucket()
        .put(key, start)
        .then(() => bucket().delete(key)),
  ],
  ["expired", "b", (key: string) => bucket().put(key, start, { expires: Date.now() - 1_000 })],
])("two writers that both count from 0 add up on a key that was %s", async (_, name, prepare) => {
  const store = bucket(name);
  const key = `k${keys++}`;
  // A patch cannot count in a bucket without records.
  const other = () =>
    name === "b" ? store.patch(key, { increment: { "/n": 1 } }) : kv.documents(name).update(key, () => ({ n: 1 }));
  await prepare(key);
  await store.update(key, async () => (await other(), { n: 1 }));
  expect(await store.get(key)).toMatchObject({ value: { n: 2 }, siblings: 2 });
});
