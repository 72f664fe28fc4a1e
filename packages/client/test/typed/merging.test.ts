/** Three-way merging as a program meets it: I286, I287, I288. */
import { describe, expect, test } from "vitest";
import { bytes, ConflictError, json, msgpack, resolvers, text, type Codec, type Resolver } from "@kvorum/client";
import { checkResolver, siblingsOf } from "@kvorum/client/testing";
import { z } from "zod";
import { mergeCases, typedEntrance } from "../../../../test/support/merge-cases.js";
import { collect, fake, rejection } from "./support.js";

type Fields = Record<string, unknown>;
const order = { status: "new", total: 30 };
const [paid, noted, cancelled] = [{ status: "paid" }, { note: "gift" }, { status: "cancelled" }].map((change) => ({
  ...order,
  ...change,
})) as [Fields, Fields, Fields];
const both = { status: "paid", total: 30, note: "gift" };

/** A bucket whose key `k` has `sides` as siblings, each made from `ancestor`. */
async function forked<T = Fields>(
  ancestor: T,
  sides: readonly T[],
  { codec = json<T>(), resolve = resolvers.threeWay() as Resolver<T>, settings = {} } = {},
) {
  const kv = await fake();
  const name = `b${forked.count++}`;
  await kv.configure(name, settings);
  const bucket = kv.bucket(name, { codec, resolve });
  await kv.injectConflict(bucket, "k", sides, { ancestor });
  const read = async (by?: Resolver<T>) => (await bucket.get("k", { resolve: by }))?.value;
  return { kv, bucket, read };
}
forked.count = 0;

test.each(mergeCases)("$name", async ({ play, result }) => {
  const kv = await fake();
  const typed = typedEntrance(kv, "b", "k");
  await play({ by: typed, typed });
  const reading = kv.bucket("b", { codec: json(), resolve: resolvers.threeWay() }).get("k");
  if (result === "deleted") expect(await reading).toBeUndefined();
  else if ("value" in result) expect((await reading)?.value).toEqual(result.value);
  else {
    const { paths } = (await rejection(reading)) as ConflictError;
    expect(Object.fromEntries(paths.map(({ path, kind }) => [path, kind]))).toEqual(result.open);
  }
});

test("each injected sibling is newer than the one before it, however fast the machine is", async () => {
  const kv = await fake();
  const bucket = kv.bucket("b", { codec: json<number>() });
  const values = Array.from({ length: 20 }, (_, at) => at);
  for (const key of ["a", "b", "c", "d", "e"]) {
    await kv.injectConflict(bucket, key, values, { ancestor: -1 });
    const { siblings } = (await bucket.getSiblings(key))!;
    expect(new Set(siblings.map(({ timestamp }) => timestamp)).size).toBe(values.length);
    expect(siblings.toSorted((a, b) => a.timestamp - b.timestamp).map(({ value }) => value)).toEqual(values);
  }
});

describe("threeWay()", () => {
  test("rejects with the open paths and the rest, from which a program can decide", async () => {
    const { bucket, read } = await forked<Fields>(order, [paid, { ...cancelled, note: "gift" }]);
    const error = (await rejection(bucket.update("k", (old) => old!))) as ConflictError<Fields>;
    expect(error).toBeInstanceOf(ConflictError);
    expect(error.message).toMatch(/\/k: several writers changed \/status$/);
    expect(error.merged).toEqual({ total: 30, note: "gift" });
    expect(error.paths).toMatchObject([
      {
        path: "/status",
        kind: "conflict",
        ancestor: { value: "new" },
        candidates: [{ value: "paid" }, { value: "cancelled" }],
      },
    ]);
    const [place = -1] = error.paths[0]!.candidates[0]!.siblings;
    expect(error.siblings[place]?.value).toEqual(paid);
    await bucket.put("k", { ...(error.merged as Fields), status: "paid" }, { context: error.context });
    expect(await read()).toEqual(both);
  });

  test("puts its own rules before the bucket's, and refuses a wrong one at once", async () => {
    const settings = { merge: { "/a": "max", "/b": "max" } };
    const { read } = await forked(
      { a: 5, b: 5 },
      [
        { a: 1, b: 1 },
        { a: 2, b: 2 },
      ],
      { settings },
    );
    expect(await read(resolvers.threeWay({ rules: { "/b": "min" } }))).toEqual({ a: 2, b: 1 });
    expect(() => resolvers.threeWay({ rules: { b: "min" } })).toThrow("JSON Pointer");
  });

  test("counts with a sum that only the resolver knows", async () => {
    const resolve = resolvers.threeWay({ rules: { "/n": "sum" } });
    const { bucket, read } = await forked({ n: 10 }, [{ n: 9 }, { n: 9 }], { resolve });
    const old = (await bucket.get("k"))!;
    for (let n = 0; n < 5; n++) await bucket.update("k", (stock) => ({ n: stock!.n - 1 }));
    await bucket.put("k", { n: old.value.n + 100 }, { context: old.context });
    expect(await read()).toEqual({ n: 103 });
  });

  test("merges text by lines, and JSON that is read as bytes", async () => {
    const lines = await forked("a\nb\nc\n", ["A\nb\nc\n", "a\nb\nC\n"], { codec: text() });
    expect(await lines.read()).toBe("A\nb\nC\n");
    const { kv, bucket } = await forked<Fields>(order, [paid, noted]);
    const found = await kv.bucket(bucket.name, { codec: bytes(), resolve: resolvers.threeWay() }).get("k");
    expect(JSON.parse(Buffer.from(found!.value).toString())).toEqual(both);
  });

  test("keeps long integers: in the result, in the error, and when a program that rounds them writes the merge back", async () => {
    const id = 1234567890123456789n;
    const codec = json<Fields>({ bigint: true });
    const open = await forked<Fields>(
      { id, n: id },
      [
        { id, n: id + 1n },
        { id, n: id + 2n },
      ],
      { codec },
    );
    expect(await rejection(open.read())).toMatchObject({
      merged: { id },
      paths: [{ candidates: [{ value: id + 1n }, { value: id + 2n }] }],
    });
    const { kv, bucket } = await forked<Fields>({ id }, [{ id: id + 1n }, { id, note: "gift" }], { codec });
    await kv.bucket(bucket.name, { codec: json(), resolve: resolvers.threeWay() }).get("k", { writeBack: true });
    expect(await bucket.get("k")).toMatchObject({ value: { id: id + 1n, note: "gift" }, siblings: 1 });
  });

  const range = z.object({ from: z.number(), to: z.number() });
  const isOrdered = ({ from, to }: z.output<typeof range>): boolean => from <= to;
  test.each([
    ["a schema", range.refine(isOrdered, "it ends before it begins")],
    ["an asynchronous schema", range.refine(async (value) => isOrdered(value), "it ends before it begins")],
  ])("has the merged value checked by %s", async (_, schema) => {
    const codec = json(schema);
    const good = await forked(
      { from: 1, to: 9 },
      [
        { from: 2, to: 9 },
        { from: 1, to: 8 },
      ],
      { codec },
    );
    const wrapped: Resolver<z.output<typeof range>> = (siblings, { ancestor }) => ({
      ...resolvers.threeWay()(siblings),
      old: ancestor?.value.to,
    });
    expect(await good.read(wrapped)).toEqual({ from: 2, to: 8, old: 9 });
    const bad = await forked(
      { from: 1, to: 9 },
      [
        { from: 7, to: 9 },
        { from: 1, to: 3 },
      ],
      { codec },
    );
    const error = await rejection(bad.read());
    expect(error).toMatchObject({
      code: "conflict",
      message: expect.stringContaining("it ends before it begins"),
      merged: { from: 7, to: 3 },
    });
  });

  test("does not guess for MessagePack, and keeps its dates and bytes where the merge is certain", async () => {
    const { kv, bucket, read } = await forked<Fields>(order, [paid, noted], { codec: msgpack() });
    expect(await rejection(read())).toMatchObject({
      paths: [{ kind: "unknown" }, { kind: "unknown" }],
      merged: { total: 30 },
    });
    const at = new Date(5);
    const photo = Uint8Array.of(1);
    await kv.injectConflict(bucket, "new", [{ a: { at } }, { a: { photo } }]);
    expect((await bucket.get("new"))?.value).toEqual({ a: { at, photo } });
  });

  test("can be called with made-up siblings, and obeys the laws", async () => {
    expect(resolvers.threeWay()(siblingsOf<Fields>({ a: 1 }, { b: 2 }))).toEqual({ a: 1, b: 2 });
    await checkResolver<Fields>(resolvers.threeWay(), [{ a: 1 }, { a: 2 }, { b: { c: 3 } }]);
  });
});

describe("fields()", () => {
  const resolve = resolvers.fields<Fields>();

  test("keeps a change beside an unchanged value, and a removal, also after the next update", async () => {
    const { bucket } = await forked<Fields>({ ...order, coupon: "X1" }, [paid, { ...noted, coupon: "X1" }], {
      resolve,
    });
    expect(await bucket.update("k", (old) => old!)).toEqual({ value: both, siblings: 2, context: expect.any(String) });
  });

  test("calls a rule only with the values of those who changed the field", async () => {
    const { read } = await forked<Fields>({ a: 9, b: 9 }, [
      { a: 1, b: 1 },
      { a: 9, b: 2 },
      { a: 9, b: 9, c: 0 },
    ]);
    const rules = { a: Math.max, b: Math.max };
    expect(await read(resolvers.fields({ rules }) as Resolver<Fields>)).toEqual({ a: 1, b: 2, c: 0 });
  });

  // prettier-ignore
  test.each([
    ["one has all changes of the other", [["a", "b"], ["a"]], ["a", "b"]],
    ["a third has not changed it", [["x", "a", "b"], ["a", "b", "y"], ["a", "b", "c"]], ["x", "a", "b", "y"]],
  ])("gives a plain list to its rule, although it would merge, if %s", async (_, lists, united) => {
    const sides = lists.map((list, side) => ({ list, side: side === 2 }));
    const { bucket, read } = await forked<Fields>({ list: ["a", "b", "c"], side: false }, sides);
    const rules = { list: (a: string[], b: string[]) => [...new Set([...a, ...b])] };
    const ruled = resolvers.fields({ rules, otherwise: "refuse" }) as Resolver<Fields>;
    expect((await bucket.update("k", (old) => old!, { resolve: ruled })).value.list).toEqual(united);
    expect((await read())?.list).toEqual(united);
  });

  test("merges a plain list without a rule, and takes the newest of two points", async () => {
    const { read } = await forked<Fields>({ list: ["a"], at: [3, 4] }, [
      { list: ["a", "x"], at: [5, 4] },
      { list: ["a", "y"], at: [3, 6] },
    ]);
    expect(await read(resolve)).toEqual({ list: ["a", "x", "y"], at: [3, 6] });
  });

  test("takes the newest of two changes, or refuses with the paths", async () => {
    const { read } = await forked<Fields>(order, [paid, cancelled, noted]);
    expect(await read(resolve)).toEqual({ ...both, status: "cancelled" });
    const error = await rejection(read(resolvers.fields({ otherwise: "refuse" })));
    expect(error).toMatchObject({ code: "conflict", paths: [{ path: "/status" }], merged: { note: "gift" } });
  });

  test.each([
    ["without records", { settings: { changes: "off" } }],
    ["in MessagePack", { codec: msgpack<Fields>() }],
  ])("does not guess %s, and names the remedy", async (_, options) => {
    const { bucket } = await forked<Fields>(order, [paid, noted], { ...options, resolve });
    const refusal = { code: "conflict", message: expect.stringContaining("a function for each such field") };
    expect(await rejection(bucket.get("k"))).toMatchObject(refusal);
    expect(await rejection(bucket.update("k", (old) => old!))).toMatchObject(refusal);
  });

  test("merges the program's fields, and not those of an envelope that its codec stores", async () => {
    const inner = json<{ sealed: string }>();
    const codec: Codec<Fields> = {
      contentType: inner.contentType,
      encode: (value) => inner.encode({ sealed: JSON.stringify(value) }),
      decode: async (stored, form) => JSON.parse((await inner.decode(stored, form)).sealed) as Fields,
    };
    const { read } = await forked<Fields>(
      {},
      [
        { a: 3, b: 2 },
        { a: 1, b: 2 },
      ],
      { codec, resolve },
    );
    const larger = resolvers.fields<Fields>({ rules: { a: (x, y) => Math.max(Number(x), Number(y)) } });
    expect(await read(larger)).toEqual({ a: 3, b: 2 });
  });
});

describe("a program's own resolver", () => {
  const adding: Resolver<number> = (siblings, { ancestor }) =>
    ancestor === undefined
      ? Math.max(...siblings.map(({ value }) => value))
      : siblings.reduce((sum, { value }) => sum + value - ancestor.value, ancestor.value);

  test("gets the ancestor where it is known, and can be called without", async () => {
    const known = await forked(10, [9, 7, 9]);
    expect([await known.read(adding), await known.read(resolvers.custom(adding))]).toEqual([5, 5]);
    expect(await (await forked(10, [9, 7], { settings: { changes: "off" } })).read(adding)).toBe(9);
    expect(resolvers.custom(adding)(siblingsOf(9, 7))).toBe(9);
  });

  test("is checked with and without an ancestor", async () => {
    await checkResolver(adding, [1, 2, 4]);
    const first: Resolver<number> = (siblings, history) =>
      history.ancestor ? siblings[0]!.value : adding(siblings, history);
    expect(await rejection(checkResolver(first, [1, 2]))).toMatchObject({
      law: "commutative",
      message: expect.stringContaining("with the ancestor"),
    });
  });
});

describe("a write says what it changed", () => {
  /** Coordinators make no records for values of this size, so only the client can. */
  const big = { ...order, padding: "x".repeat(100_000) };

  test("if it is an update, also one that shares its write, or a put with the context of a read", async () => {
    const { bucket, read } = await forked<Fields>(big, []);
    const old = (await bucket.get("k"))!;
    await Promise.all(["a", "b", "c", "d"].map((name) => bucket.update("k", (value) => ({ ...value, [name]: 1 }))));
    await bucket.put("k", { ...big, status: "paid" }, { context: old.context });
    expect(await read()).toEqual({ ...big, status: "paid", a: 1, b: 1, c: 1, d: 1 });
  });

  test("and a touch hides no change", async () => {
    const { bucket, read } = await forked<Fields>(big, []);
    const old = (await bucket.get("k"))!;
    await bucket.update("k", (value) => ({ ...value, note: "gift" }));
    await bucket.touch("k", 3_600);
    await bucket.put("k", { ...big, status: "paid" }, { context: old.context });
    expect(await read()).toEqual({ ...big, ...both });
  });
});

describe("patch", () => {
  const settings = { merge: { "/stock": "sum", "/tags": "set" } };

  test("merges the siblings, and sets and removes fields", async () => {
    const { bucket } = await forked<Fields>(order, [paid, noted]);
    const { value, context } = await bucket.patch("k", { total: null, to: { city: "Oslo" } });
    expect(value).toEqual({ status: "paid", note: "gift", to: { city: "Oslo" } });
    expect(await bucket.get("k")).toEqual({ value, context, siblings: 1 });
    expect((await bucket.patch("new", { add: { a: 1 } }, { mergePatch: true })).value).toEqual({ add: { a: 1 } });
  });

  test("counts once if its answer is lost, or if it is sent again under its key", async () => {
    const { kv, bucket } = await forked<Fields>({ stock: 10, tags: ["a"] }, [], { settings });
    const patch = { increment: { "/stock": -3 }, add: { "/tags": ["b"] }, remove: { "/tags": ["a"] } };
    kv.injectFailure({ operation: "put", how: "lost-answer", times: 2 });
    expect((await bucket.patch("k", patch)).value).toEqual({ stock: 7, tags: ["b"] });
    for (const _ of [1, 2])
      expect((await bucket.patch("k", patch, { idempotencyKey: "order 17" })).value.stock).toBe(4);
  });

  test("is replaced by a later put, which spares what others wrote before a retry was answered", async () => {
    const { kv, bucket } = await forked<Fields>(order, []);
    await bucket.patch("k", { total: 1 });
    expect((await bucket.put("k", paid)).siblings).toBe(1);
    await bucket.patch("k", { total: 2 }, { idempotencyKey: "once" });
    // This stands for another client: a patch with an idempotency key is not noted as one's own.
    await kv.bucket(bucket.name, { codec: json() }).patch("k", { by: "other" }, { idempotencyKey: "other" });
    await bucket.patch("k", { total: 2 }, { idempotencyKey: "once" });
    expect((await bucket.put("k", noted)).siblings).toBe(2);
  });

  test("says why it is refused", async () => {
    const { kv, bucket } = await forked<Fields>(order, [paid, cancelled], { settings });
    expect(await rejection(bucket.patch("k", { total: 1 }))).toMatchObject({
      name: "ConflictError",
      paths: [{ path: "/status" }],
    });
    await expect(bucket.patch("new", { increment: { "/other": 1 } })).rejects.toThrow('needs the merge rule "sum"');
    await expect(bucket.patch("new", { total: Number.NaN })).rejects.toThrow("NaN at total");
    await expect(kv.bucket("m", { codec: msgpack() }).patch("k", {})).rejects.toThrow("only JSON can be patched");
    const checked = kv.bucket("c", { codec: json(z.object({ name: z.string() })) });
    expect(await rejection(checked.patch("k", { name: null }))).toMatchObject({ code: "bad-value", effect: "none" });
  });
});

describe("lww()", () => {
  const resolve = resolvers.lww();

  test("prefers an update to a later touch of the value before it", async () => {
    const { kv, bucket, read } = await forked<Fields>(order, [], { resolve });
    const { context } = (await bucket.get("k"))!;
    await typedEntrance(kv, bucket.name, "k").touch(() => bucket.put("k", paid, { context }));
    expect([await read(), await read(resolvers.custom<Fields>(resolve))]).toEqual([paid, paid]);
  });

  test("does not bring an older sibling back when the newer one has expired", async () => {
    const { bucket, read } = await forked<Fields>(order, [], { resolve });
    await bucket.put("k", paid, { context: null, expires: Date.now() - 1_000 });
    expect([await read(), await bucket.touch("k", 60)]).toEqual([undefined, undefined]);
    await bucket.update("k", (old) => ({ had: old ?? "nothing" }));
    expect(await bucket.get("k")).toMatchObject({ value: { had: "nothing" }, siblings: 1 });
  });

  test("finds nothing when the newer edit has expired, although a document still has it", async () => {
    const { kv, bucket, read } = await forked<Fields>(order, [], { resolve });
    const documents = kv.documents<Fields>(bucket.name);
    const { context } = (await bucket.get("k"))!;
    await bucket.put("k", { ...order, note: "x" }, { context, idempotencyKey: "stays" });
    await bucket.put("k", paid, { context, idempotencyKey: "ends", expires: Date.now() + 1 });
    await expect.poll(() => read()).toBeUndefined();
    expect((await documents.get("k"))?.value).toEqual({ ...paid, note: "x" });
  });
});

test("a touch tells that a delete has come between its read and its write", async () => {
  const { kv, bucket } = await forked<Fields>(order, []);
  expect(await typedEntrance(kv, bucket.name, "k").touch(() => bucket.delete("k"))).toBeUndefined();
  expect(await collect(bucket.keys())).toEqual([]);
});
