/** I631: decoding by a schema is never a change. I632: a call that a schema refuses has written nothing. */
// oxlint-disable typescript/no-explicit-any -- each case has a shape of its own
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { bytes, json, msgpack, resolvers, type Codec } from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";
import { z } from "zod";
import { rejection } from "./support.js";

let kv: FakeKvorum;
beforeAll(async () => void (kv = await openFake()));
afterAll(() => kv.close());

let count = 0;
const resolve = resolvers.threeWay();
const kinds = {
  bucket: (name: string, schema?: any): any => kv.bucket(name, { codec: json(schema), resolve }),
  msgpack: (name: string, schema?: any): any => kv.bucket(name, { codec: msgpack(schema), resolve }),
  consistent: (name: string, schema?: any): any => kv.consistentBucket(name, { codec: json(schema) }),
  documents: (name: string, schema?: any): any => kv.documents(name, { schema }),
};
type Kind = keyof typeof kinds;

/** A key as an older program sees it, and as it is stored. */
async function holding(kind: Kind, schema: unknown, value?: unknown, name: string = kind) {
  const old = kinds[kind](name, schema);
  const raw = kinds[kind](name);
  const key = `k${count++}`;
  const written = value === undefined ? undefined : await raw.put(key, value);
  return { old, raw, key, written, stored: async () => (await raw.get(key))?.value };
}
const after = ({ context, version }: any) => (version === undefined ? { context } : { ifVersion: version });
const REFUSED = { code: "bad-value", effect: "none" };

const cents = z
  .number()
  .max(50)
  .transform((n) => n * 100);
const todo = z.object({
  id: z.string().optional(),
  text: z.string(),
  done: z.boolean().default(false),
  price: cents.optional(),
});
const list = z.object({
  title: z.string().trim(),
  price: cents,
  at: z.iso.date().transform((text) => new Date(text)),
  size: z.coerce.number(),
  colour: z.enum(["red"]).catch("red"),
  tags: z.array(z.string()).default([]),
  todos: z.array(todo),
});
const full = {
  title: "a",
  price: 1,
  at: "2020-01-02",
  size: "5",
  colour: "teal",
  owner: "ada",
  todos: [{ text: "x", price: 2, by: 1 }],
};

describe.each(Object.keys(kinds) as Kind[])("%s keeps what the program has left alone", (kind) => {
  const random = list.extend({ seed: z.number().default(Math.random) });
  const retitled = (value: any) => ({ ...value, title: " b " });
  const ways: Record<string, (old: any, key: string) => Promise<unknown>> = {
    update: (old, key) => old.update(key, retitled),
    "an update in place": (old, key) => old.update(key, (value: any) => Object.assign(value, { title: "b" })),
    "shared updates": (old, key) => Promise.all([1, 2, 3].map(() => old.update(key, retitled))),
    "put and touch": async (old, key) => {
      const found = await old.get(key);
      await old.put(key, retitled(structuredClone(found.value)), after(found));
      await old.touch(key, 100);
    },
    putMany: async (old, key) => {
      const [{ found }] = await old.getMany([key]);
      await old.putMany([{ key, value: retitled(found.value), ...after(found) }]);
    },
    ...(kind === "consistent" && {
      "a transaction": (old, key) =>
        kv.transaction(async (tx) => {
          tx.put(old, key, retitled(await tx.get(old, key)));
          tx.put(old, key, retitled(await tx.get(old, key)));
        }),
    }),
  };
  test.each(Object.entries(ways))("in %s", async (_, write) => {
    for (const schema of [random, random.refine(async () => true)]) {
      const { old, key, stored } = await holding(kind, schema, full);
      await write(old, key);
      expect(await stored()).toEqual({ ...full, title: "b", seed: (await old.get(key)).value.seed });
    }
  });

  test("in puts after a read of another process, and after a write", async () => {
    const { old, key, written, stored } = await holding(kind, list, full);
    const form = retitled(list.parse(full));
    const putting = old.put(key, form, after(written));
    form.title = "c";
    const done = await putting;
    expect(await stored()).toEqual({ ...full, title: "b" });
    await old.put(key, form, after(done));
    expect(await stored()).toEqual({ ...full, title: "c" });
  });
});

describe("an edit", () => {
  async function storedAfter(schema: unknown, value: unknown, change: (value: any) => unknown) {
    const { old, key, stored } = await holding("bucket", schema, value);
    await old.update(key, change);
    return stored();
  }
  const done = (each: any) => ({ ...each, done: true });
  const added = { text: "new", done: false };

  test.each<[string, (all: any[]) => any[]]>([
    ["reversed", (all) => all.reverse()],
    ["filtered and appended to", (all) => [...all.slice(1), added]],
    ["marked, filtered and reversed", (all) => all.map(done).slice(1).reverse()],
    ["renamed in one element", (all) => all.with(1, { ...all[1], text: "other" })],
    ["renamed and appended to", (all) => [...all.with(2, { ...all[2], text: "other" }), added]],
    ["renamed throughout", (all) => all.map((each) => ({ ...each, text: `${each.text}!` }))],
    ["prepended to and marked", (all) => [added, ...all.map(done)]],
  ])("of a list that is %s gives what it would without a schema", async (_, change) => {
    for (const hasIds of [true, false]) {
      const all = ["a", "b", "c"].map((text, at) => ({ ...(hasIds && { id: text }), text, price: at + 1, by: at }));
      expect(await storedAfter(z.array(todo), all, change)).toEqual(change([...all]));
      expect(await storedAfter(z.array(todo), all, (value) => change(structuredClone(value)))).toEqual(
        change([...all]),
      );
    }
  });

  const a = { text: "a", by: 1 };
  const b = { text: "b", by: 2 };
  const card = { id: "1", price: 1, ...a };
  const board = z.record(z.string(), z.array(todo));
  const renamed = z
    .object({ full_name: z.string(), cost: cents })
    .transform((v) => ({ name: v.full_name, cost: v.cost }));
  const either = z
    .object({ old: z.string().optional(), name: z.string().optional() })
    .transform((v) => ({ name: v.old ?? v.name }));
  const sorted = z.array(todo).transform((all) => all.toSorted((x, y) => x.text.localeCompare(y.text)));
  const filtered = z.array(todo).transform((all) => all.filter(({ text }) => text !== "a"));
  const dated = z.object({ at: z.iso.datetime().transform((text) => new Date(text)) });
  const caught = z.object({ at: z.object({ x: z.number(), y: z.number() }).catch({ x: 0, y: 0 }), cost: cents });
  const derived = z.object({ n: z.number() }).transform(({ n }) => ({ n, twice: 2 * n }));
  // oxfmt-ignore
  test.each<[string, unknown, unknown, (value: any) => unknown, unknown]>([
    ["tells twins apart", z.array(todo), [a, { ...a, by: 2 }], (v) => v.slice(1), [{ ...a, by: 2 }]],
    ["moves an element", board, { x: [a], y: [b] }, (v) => ({ x: [], y: v.x }), { x: [], y: [a] }],
    ["moves a copy", board, { x: [card] }, (v) => ({ y: v.x.map(done) }), { y: [done(card)] }],
    ["replaces an element", z.array(todo), [card], () => [{ id: "2", text: "a", secret: 1 }], [{ id: "2", text: "a", done: false }]],
    ["cannot set a hidden field", todo, a, (v) => ({ ...v, text: "b", by: 9 }), { text: "b", by: 1 }],
    ["removes a field", todo, card, ({ price: _price, ...rest }) => rest, { id: "1", ...a }],
    ["reorders converted numbers", z.array(cents), [1, 2, 3], (v) => v.slice(1).reverse(), [3, 2]],
    ["changes a renamed field", renamed, { full_name: "a", cost: 1, nick: "a" }, (v) => ({ ...v, name: "b" }), { full_name: "b", cost: 1, nick: "a" }],
    ["is not hidden by an old name", either, { old: "a", by: 1 }, () => ({ name: "b" }), { old: "b", by: 1 }],
    ["follows a schema that sorts", sorted, [b, a], (v) => [done(v[0]), v[1]], [done(a), b]],
    ["keeps what a schema filters out", filtered, [a, b], (v) => v.map(done), [a, done(b)]],
    ["modifies a date", dated, { at: "2020-01-01T00:00:00Z" }, (v) => (v.at.setTime(0), v), { at: new Date(0).toJSON() }],
    ["changes what catch gave", caught, { at: { x: "?", y: 0 }, cost: 1, by: 1 }, (v) => ({ ...v, at: { x: 0, y: 1 } }), { at: { x: 0, y: 1 }, cost: 1, by: 1 }],
    ["renews a derived field", derived, { n: 1, twice: 2, by: 1 }, (v) => ({ ...v, n: 2 }), { n: 2, twice: 4, by: 1 }],
    ["modifies what the schema passes through", z.object({ x: z.any() }), { x: [1] }, (v) => (v.x.push(2), v), { x: [1, 2] }],
  ])("%s", async (_, schema, value, change, expected) => {
    expect(await storedAfter(schema, value, change)).toEqual(expected);
  });

  test.each(["bucket", "documents", "consistent"])(
    "I1739: does not change a converted field, in a %s",
    async (kind) => {
      const schema = z.object({ n: z.number().transform((n) => n * 100), text: z.string().optional() });
      const { old, key, stored } = await holding(kind, schema);
      await old.put(key, { n: 2 });
      const refused = { ...REFUSED, message: expect.stringMatching(/converts n .*patch/) };
      for (const _ of "12") {
        const read = await old.get(key);
        expect(await rejection(old.update(key, ({ n }: any) => ({ n: n + 1 })))).toMatchObject(refused);
        expect(await rejection(old.put(key, { n: read.value.n + 1 }, after(read)))).toMatchObject(refused);
      }
      await old.update(key, (value: any) => ({ ...value, text: "a" }));
      expect(await stored()).toEqual({ n: 2, text: "a" });
      expect((await old.patch(key, { n: 3 })).value.n).toBe(300);
    },
  );

  test.each([json, msgpack])("keeps the digits of an unknown number", async (format) => {
    const key = `k${count++}`;
    const big = 2n ** 62n + 77_777n;
    const raw = kv.bucket("bucket", { codec: format({ bigint: true }), resolve });
    await raw.put(key, { text: "a", big });
    await kv.bucket("bucket", { codec: format(todo), resolve }).update(key, done);
    expect((await raw.get(key))?.value).toEqual({ text: "a", big, done: true });
  });

  test("of a long list runs the schema three times, and twice more for the default that it changes", async () => {
    let runs = 0;
    const all = Array.from({ length: 1000 }, (_, by) => ({ text: `t${by}`, by }));
    const change = (value: any[]) => value.map(done).reverse();
    expect(
      await storedAfter(
        z.array(todo).refine(() => ++runs),
        all,
        change,
      ),
    ).toEqual(change(all));
    expect(runs).toBe(5);
  });

  test("of a forgotten read does not take an old converted value for a new one", async () => {
    const { old, key, raw } = await holding("bucket", z.object({ price: z.number().transform((n) => n * 100) }));
    const written = await kv.bucket("bucket", { codec: bytes() }).put(key, Buffer.from('{"price":1}'));
    await raw.patch(key, { price: 2 });
    expect(await rejection(old.put(key, { price: 100 }, after(written)))).toMatchObject(REFUSED);
  });

  test("of a forgotten read does not count a hidden sum twice", async () => {
    await kv.configure("sums", { merge: { "/n": "sum" } });
    const { old, key, raw, stored } = await holding("bucket", todo, undefined, "sums");
    const codec: Codec<Uint8Array> = bytes();
    const written = await kv.bucket("sums", { codec }).put(key, Buffer.from('{"text":"a","n":1}'));
    await raw.patch(key, { increment: { "/n": 1 } });
    expect(await rejection(old.put(key, added, after(written)))).toMatchObject({ code: "condition-failed" });
    expect(await stored()).toEqual({ text: "a", n: 2 });
  });
});

describe.each(["bucket", "msgpack"] as const)("the siblings of %s", (kind) => {
  test.each([
    ["threeWay", resolve],
    ["fields", resolvers.fields()],
    ["a program's resolver", (all: any[]) => Object.assign({}, ...all.map(({ value }) => value))],
  ])("keep their stored forms through %s", async (_, by) => {
    const schema = z.object({ a: cents.optional(), b: cents.optional(), c: z.number().default(0) });
    for (const isUpdate of [true, false]) {
      const { old, raw, key, stored } = await holding(kind, schema);
      await kv.injectConflict(raw, key, [
        { a: 1, x: 1 },
        { b: 2, y: 2 },
      ]);
      const { value } = await (isUpdate
        ? old.update(key, (v: any) => v, { resolve: by })
        : old.get(key, { resolve: by, writeBack: true }));
      expect(value).toEqual({ a: 100, b: 200, c: 0 });
      expect(await stored()).toEqual({ a: 1, b: 2, x: 1, y: 2 });
    }
  });
});

describe("a refusal writes nothing", () => {
  const stock = z.object({ n: z.number().min(0) });
  const take = { increment: { "/n": -1 } };
  beforeAll(async () => {
    for (const name of ["bucket", "documents"]) await kv.configure(name, { merge: { "/n": "sum" } });
  });

  test.each(["bucket", "consistent", "documents"] as const)("in a patch or an update of %s", async (kind) => {
    const { old, key, stored } = await holding(
      kind,
      stock.refine(async () => true),
      { n: 1, by: 1 },
    );
    for (const _ of [1, 2]) expect((await old.patch(key, take, { idempotencyKey: key })).value).toEqual({ n: 0 });
    expect(await rejection(old.patch(key, take))).toMatchObject(REFUSED);
    expect(await rejection(old.patch(key, { n: null }, { idempotencyKey: "other" }))).toMatchObject(REFUSED);
    expect(await rejection(old.update(key, () => ({ n: -1 })))).toMatchObject(REFUSED);
    expect(await rejection(old.patch("missing", { by: 1 }))).toMatchObject(REFUSED);
    expect([await stored(), await old.get("missing")]).toEqual([{ n: 0, by: 1 }, undefined]);
  });

  test.each(["consistent", "documents"] as const)("in patches of %s at the same time", async (kind) => {
    const { old, key, stored } = await holding(kind, stock, { n: 3, by: 1 });
    const all = await Promise.allSettled(Array.from({ length: 8 }, () => old.patch(key, take)));
    expect(all.filter(({ status }) => status === "fulfilled")).toHaveLength(3);
    expect(await stored()).toEqual({ n: 0, by: 1 });
  });

  test("in a put that no read would accept", async () => {
    const { old, key } = await holding("bucket", z.object({ at: z.instanceof(URL) }));
    expect(await rejection(old.put(key, { at: new URL("https://example.com") }))).toMatchObject(REFUSED);
    expect(await rejection(kinds.bucket("bucket", todo).put(key, { text: new Date(0) }))).toMatchObject(REFUSED);
  });

  test("in a decision, which also takes the value that is shown", async () => {
    const { old, raw, key, stored } = await holding("documents", todo, { text: "a", price: 1, by: 1 });
    await kv.injectConflict(
      kinds.bucket("documents"),
      key,
      [2, 3].map((price) => ({ text: "a", price, by: 1 })),
    );
    await old.update(key, (value: any) => ({ ...value, text: "b" }));
    const { value, context } = await old.get(key);
    expect(await rejection(old.decide(key, { "/price": "free" }, { context }))).toMatchObject(REFUSED);
    expect((await raw.get(key)).questions).toMatchObject([{ path: "/price" }]);
    expect(await old.decide(key, { "/price": value.price }, { context })).toMatchObject({ value, questions: [] });
    expect(await stored()).toEqual({ text: "b", price: value.price / 100, by: 1 });
  });
});

test("two patches that race to create a key with a default both apply", async () => {
  const schema = z.object({ credits: z.number().default(100) });
  await kv.configure("raced", { merge: { "/credits": "sum" } });
  const { old, key, stored } = await holding("bucket", schema, undefined, "raced");
  await Promise.all([1, 2].map(() => old.patch(key, { increment: { "/credits": -1 } })));
  expect(await stored()).toEqual({ credits: 98 });
});
