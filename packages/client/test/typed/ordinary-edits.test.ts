/** Ordinary work discards no side of a conflict (I622), and lists and texts merge after any number of saves (I905). */
import { afterAll, describe, expect, test } from "vitest";
import { z } from "zod";
import type { Document } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

const schema = z.object({
  items: z.array(z.string().trim()).default([]),
  todos: z.array(z.object({ id: z.string() })).default([]),
  stock: z.number().default(0),
  text: z.string().default(""),
});
type Shop = z.infer<typeof schema>;

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());
await kv.configure("shop", { merge: { "/stock": "sum", "/text": "text" } });

const empty: Shop = schema.parse({});
const asked = ({ questions }: Document<Shop>): unknown =>
  Object.fromEntries(questions.map(({ path, candidates }) => [path, candidates.map(({ value }) => value)]));
const adding = (item: string) => (old: Shop) => ({ ...old, items: [...old.items, item] });
const sell = (old: Shop): Shop => ({ ...old, stock: old.stock - 1 });
let keys = 0;

describe.each([
  ["without a schema", kv.documents<Shop>("shop", { initial: empty })],
  ["with a schema", kv.documents("shop", { schema, initial: empty })],
])("%s", (_, shops) => {
  /** A document, and forms that are open on it. Each saves with the context of its last answer. */
  async function opened(first: Partial<Shop> | undefined) {
    const key = `k${keys++}`;
    if (first !== undefined) await shops.put(key, { ...empty, ...first });
    const get = async () => (await shops.get(key))!;
    async function form() {
      let { value, context } = await get();
      return async (change: Partial<Shop>): Promise<void> => {
        value = { ...value, ...change };
        ({ context } = await shops.put(key, value, { context }));
      };
    }
    return { key, get, form };
  }

  test("a third addition to a cart keeps two concurrent ones", async () => {
    const { key, get, form } = await opened({ items: ["book"] });
    const a = await form();
    const b = await form();
    await a({ items: ["book", "pen"] });
    await b({ items: ["book", "ink"] });
    const updated = await shops.update(key, adding("lamp"));
    for (const { value, questions } of [updated, await get()])
      expect([value.items, questions]).toEqual([["book", "pen", "ink", "lamp"], []]);
  });

  test.each([
    ["a product", { stock: 100 }, [498, 97]],
    ["a new product", undefined, [498, -3]],
  ])("sales count for the office's stock of %s too", async (_name, first, stocks) => {
    const { key, get, form } = await opened(first);
    const stocktake = () => shops.put(key, { ...empty, stock: 500 });
    if (first === undefined) {
      // The first attempt has an unknown outcome, so the sale becomes a sibling, as that of an offline till does.
      await shops.update(key, async (old) => {
        await stocktake();
        kv.injectFailure({ operation: "put", key, how: "quorum-not-met" });
        return sell(old);
      });
    } else {
      const till = await form();
      await stocktake();
      await till({ stock: 99 });
    }
    await shops.update(key, sell);
    const patched = await shops.patch(key, { increment: { "/stock": -1 } });
    for (const found of [patched, await get()]) expect(asked(found)).toEqual({ "/stock": stocks });
    expect(await shops.decide(key, { "/stock": 497 }, patched)).toMatchObject({ value: { stock: 497 }, questions: [] });
  });

  test("a line at the end reaches both candidates of a disputed line, and a rewrite of that line keeps its rival", async () => {
    const { key, get, form } = await opened({ text: "one\ntwo\n" });
    const a = await form();
    const b = await form();
    await a({ text: "uno\ntwo\n" });
    await b({ text: "eins\ntwo\n" });
    await b({ text: "eins\ntwo\nthree\n" });
    expect(asked(await get())).toEqual({ "/text": ["uno\ntwo\nthree\n", "eins\ntwo\nthree\n"] });
    const updated = await shops.update(key, (old) => ({ ...old, text: `${old.text}four\n` }));
    expect(asked(updated)).toEqual({ "/text": ["uno\ntwo\nthree\nfour\n", "eins\ntwo\nthree\nfour\n"] });
    const rewritten = await shops.update(key, (old) => ({ ...old, text: old.text.replace("eins", "1") }));
    expect(asked(rewritten)).toEqual({ "/text": ["uno\ntwo\nthree\nfour\n", "1\ntwo\nthree\nfour\n"] });
  });

  test("two autosaves of different lines merge", async () => {
    const { get, form } = await opened({ text: "first\nmiddle\nlast" });
    const a = await form();
    const b = await form();
    for (let save = 1; save <= 12; save++) {
      await a({ text: `first ${save}\nmiddle\nlast` });
      await b({ text: `first\nmiddle\nlast ${save}` });
      expect(await get()).toMatchObject({ value: { text: `first ${save}\nmiddle\nlast ${save}` }, questions: [] });
    }
  });

  test("line ends alone are no conflict", async () => {
    const { get, form } = await opened({ text: "one\ntwo\n" });
    const a = await form();
    const b = await form();
    await a({ text: "one\r\ntwo\r\n" });
    await b({ text: "one\nzwei\n" });
    expect(await get()).toMatchObject({ value: { text: "one\r\nzwei\r\n" }, questions: [] });
  });

  test("an appended element stays at the end when the last one moves", async () => {
    const todos = (ids: string): Shop["todos"] => ids.split("").map((id) => ({ id }));
    const { get, form } = await opened({ todos: todos("abcde") });
    const a = await form();
    const b = await form();
    await a({ todos: todos("eabcd") });
    await b({ todos: todos("abcdeX") });
    expect(await get()).toMatchObject({ value: { todos: todos("eabcdX") }, questions: [] });
  });

  test("a put with the context of an update that shared its write keeps the later updates (I635)", async () => {
    const { key, get } = await opened({ items: ["book"], text: "one\n" });
    const [, { value, context }] = await Promise.all([
      shops.update(key, adding("pen")),
      shops.update(key, adding("ink")),
      shops.update(key, (old) => ({ ...adding("lamp")(old), text: "one\ntwo\n" })),
    ]);
    expect(value.items).toEqual(["book", "pen", "ink"]);
    const saved = await shops.put(key, { ...value, items: ["pen", "ink", "cup"], text: "uno\n" }, { context });
    expect(await get()).toMatchObject({ value: { items: ["pen", "ink", "lamp", "cup"], text: "uno\ntwo\n" } });
    await shops.put(key, { ...value, items: ["pen", "ink"], text: "uno\n" }, { context: saved.context });
    expect(await get()).toMatchObject({ value: { items: ["pen", "ink", "lamp"], text: "uno\ntwo\n" }, questions: [] });
  });
});
