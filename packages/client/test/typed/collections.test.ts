/** Collections, ranges, entries and batches, in both kinds of bucket, on a real node in memory. */
import { expect, expectTypeOf, test } from "vitest";
import { json, resolvers, text, union, type DocumentCollection, type Kvorum, type Transaction } from "@kvorum/client";
import { collect, fake, rejection } from "./support.js";

const sortsOf = async (items: AsyncIterable<{ sort: string }>): Promise<string[]> =>
  (await collect(items)).map(({ sort }) => sort);

async function both() {
  const kv = await fake();
  await kv.configure("available", { ordered: true });
  return {
    kv,
    available: kv.bucket("available", { codec: json<number>(), resolve: resolvers.custom(() => -1) }),
    consistent: kv.consistentBucket("consistent", { codec: json<number>() }),
  };
}

test.each(["available", "consistent"] as const)("%s: a range follows UTF-8 bytes, across pages", async (kind) => {
  const bucket = (await both())[kind];
  // UTF-16 has the last two in the other order.
  const sorts = ["", "10", "9", "a", "a\0", "a/b", "b", "\uff5e", "😀"];
  const items = bucket.collection("k");
  for (const [at, sort] of sorts.toReversed().entries()) await items.put(sort, at);
  await bucket.collection("k2").put("a", 0);
  await items.put("gone", 0);
  await items.delete("gone");
  expect(await sortsOf(items.range({ pageSize: 2 }))).toEqual(sorts);
  expect(await sortsOf(items.range({ reverse: true, limit: 3, pageSize: 2 }))).toEqual(["😀", "\uff5e", "b"]);
  expect(await sortsOf(items.range({ start: "9", end: "a/b", reverse: true }))).toEqual(["a\0", "a", "9"]);
  expect(await sortsOf(items.range({ prefix: "a", start: "a\0" }))).toEqual(["a\0", "a/b"]);
  expect(await collect<object>(items.range({ prefix: "b" }))).toEqual([{ sort: "b", ...(await items.get("b")) }]);
  expect(await bucket.get("k")).toEqual(await items.get(""));
  expect((await collect(bucket.keys())).toSorted()).toEqual(["k", "k2"]);
  expect(await collect<object>(bucket.entries({ prefix: "k2" }))).toMatchObject([{ key: "k2", sort: "a", value: 0 }]);
});

test.each(["available", "consistent"] as const)("%s: calls at the same time keep items apart (I435)", async (kind) => {
  const bucket = (await both())[kind];
  const names = [
    { key: "a", sort: "b/c" },
    { key: "a/b", sort: "c" },
    { key: "a", sort: "b" },
    { key: "ab", sort: "" },
  ];
  const updates = names.flatMap(({ key, sort }, at) =>
    Array.from({ length: at + 2 }, () => bucket.collection(key).update(sort, (count = 0) => count + 1)),
  );
  await Promise.all(updates);
  expect(await bucket.getMany(names)).toMatchObject(names.map((name, at) => ({ ...name, found: { value: at + 2 } })));
});

test.each(["available", "consistent"] as const)("%s: one key object may serve many waiting calls", async (kind) => {
  const { kv } = await both();
  const numbers = json<{ n: number }>();
  const codec = { ...numbers, encode: async (value: { n: number }) => await numbers.encode(value) };
  const bucket =
    kind === "available"
      ? kv.bucket(kind, { codec, resolve: resolvers.lww() })
      : kv.consistentBucket(kind, { codec, ordered: true });
  const key = { key: "k", sort: "" };
  const forEach = <R>(sorts: string[], call: (at: number) => Promise<R>): Promise<R[]> =>
    Promise.all(sorts.map((sort, at) => ((key.sort = sort), call(at))));
  await forEach(["a", "b", "c", "d"], (n) => bucket.put(key, { n }));
  await forEach(["a", "b"], () => bucket.update(key, (value) => ({ n: value!.n + 10 })));
  await forEach(["a", "d"], () => bucket.touch(key, 600));
  await forEach(["c", "none"], () => bucket.delete(key));
  const found = await forEach(["a", "b", "c", "d"], () => bucket.get(key));
  expect(found.map((each) => each && [each.value.n, "expires" in each])).toEqual([
    [10, true],
    [11, false],
    undefined,
    [3, true],
  ]);
});

test.each(["available", "consistent"] as const)(
  "%s: updates with an empty sort key count only if it is ordered",
  async (kind) => {
    const { kv, [kind]: ordered } = await both();
    const options = { codec: json<number>() };
    const plain = kind === "consistent" ? kv.consistentBucket("plain", options) : kv.bucket("plain", options);
    await plain.put("k", 0);
    const item = { key: "k", sort: "" };
    const counted = (bucket: typeof plain, keys: readonly (string | typeof item)[]) =>
      Promise.all(
        keys.map((key) =>
          bucket
            .update(key, (n = 0) => n + 1)
            .then(
              ({ value }) => value,
              ({ code }) => code,
            ),
        ),
      );
    expect(await counted(plain, [item])).toEqual(["kind-fixed"]);
    expect(await counted(plain, ["k", "k", item, "k"])).toEqual([1, 2, "kind-fixed", 3]);
    expect(await counted(plain, [item, "k", "k", item])).toEqual(["kind-fixed", 4, 5, "kind-fixed"]);
    expect(await counted(ordered, [item, "k", "k", item, item, "k"])).toEqual([1, 2, 3, 4, 5, 6]);
  },
);

test("a range resolves siblings as get does, and its context replaces them", async () => {
  const kv = await fake();
  await kv.configure("tags", { ordered: true });
  const plain = kv.bucket("tags", { codec: json<string[]>() });
  await kv.injectConflict(plain, { key: "k", sort: "s" }, [["a"], ["b"]]);
  const items = plain.collection("k");
  const [unresolved] = await collect(items.range());
  expect(unresolved?.siblings).toHaveLength(2);
  expectTypeOf(unresolved).not.toHaveProperty("value");
  expect(await rejection(collect(items.range({ resolve: resolvers.manual() })))).toMatchObject({
    name: "ConflictError",
    key: "k",
    sort: "s",
    message: expect.stringContaining('tags/k at "s"'),
  });
  const [merged] = await collect(items.range({ resolve: resolvers.merge((a, b) => union(a, b)) }));
  expect([merged?.value.toSorted(), merged?.siblings]).toEqual([["a", "b"], 2]);
  await items.put("s", ["c"], { context: merged?.context });
  expect((await items.get("s"))?.siblings).toMatchObject([{ value: ["c"] }]);
});

test("a transaction reads and writes items, and creates its bucket ordered", async () => {
  const { kv, consistent } = await both();
  const items = consistent.collection("k");
  const add = (): Promise<void> =>
    kv.transaction(async (tx) => {
      const count = ((await tx.get(items, "count")) ?? 0) + 1;
      tx.put(items, "count", count);
      tx.put(consistent, { key: "k", sort: `entry ${count}` }, count);
      tx.delete(items, `entry ${count - 2}`);
    });
  await Promise.all([add(), add(), add()]);
  expect(await sortsOf(items.range())).toEqual(["count", "entry 2", "entry 3"]);
});

test("a sort key is never ignored (I436)", async () => {
  const { kv, available } = await both();
  const plain = kv.bucket("plain", { codec: text() });
  const registers = kv.consistentBucket("registers", { codec: text() });
  await Promise.all([plain.put("k", "v"), registers.put("k", "v")]);
  const refused = [
    ...[plain, registers].flatMap((bucket) => {
      const items = bucket.collection("k");
      return [items.put("s", "w"), items.get(""), items.delete("s"), collect<object>(items.range())];
    }),
    kv.transaction((tx) => tx.put(registers.collection("k"), "s", "w")),
  ];
  for (const error of await Promise.all(refused.map((each) => rejection(each))))
    expect(String(error)).toContain("is not ordered");
  const items = available.collection("k");
  expect(String(await rejection(available.put("k", 1, { sort: "s" } as object)))).toContain("use collection(key)");
  expect(String(await rejection(items.put(undefined as never, 1)))).toContain("a sort key is a string");
  expect(String(await rejection(items.put(7 as never, 1)))).toContain("a sort key is a string");
  expect(String(await rejection(items.put("x".repeat(2049), 1)))).toContain("the limit is 2048");
  expect(await collect(available.entries())).toEqual([]);
});

test("a transaction takes a key for its empty sort key only in an ordered bucket (I435, I436)", async () => {
  const { kv, consistent } = await both();
  const plain = kv.consistentBucket("plain", { codec: json<number>() });
  const item = { key: "k", sort: "" };
  await Promise.all([plain.put("k", 1), consistent.put(item, 1)]);
  const uses: ((tx: Transaction, bucket: typeof plain) => Promise<number | undefined>)[] = [
    async (tx, bucket) => (await tx.get(bucket, "k")) && tx.get(bucket, item),
    async (tx, bucket) => (await Promise.all([tx.get(bucket, item), tx.get(bucket, "k")]))[0],
    async (tx, bucket) => (tx.put(bucket, item, 3), tx.put(bucket, "k", 4), tx.get(bucket, item)),
    async (tx, bucket) => (tx.put(bucket, "k", 5), tx.get(bucket, item)),
  ];
  const found = [];
  for (const use of uses) {
    found.push(await kv.transaction((tx) => use(tx, consistent)));
    await expect(kv.transaction((tx) => use(tx, plain))).rejects.toThrow(
      'plain/k at "": the bucket plain is not ordered',
    );
  }
  expect(found).toEqual([1, 1, 4, 5]);
  expect([await consistent.get(item), await plain.get("k")]).toMatchObject([{ value: 5 }, { value: 1 }]);
});

test("lists refuse the other kind of bucket (I383), and a huge prefix", async () => {
  const { kv, consistent } = await both();
  await consistent.collection("k").put("s", 1);
  const mistaken = kv.bucket("consistent", { codec: json<number>() });
  for (const list of [mistaken.entries(), mistaken.collection("k").range()])
    expect(String(await rejection(collect<object>(list)))).toContain("open it with consistentBucket");
  expect(String(await rejection(collect(consistent.entries({ prefix: "x".repeat(50_000) }))))).toContain(
    "longer than any key can be",
  );
});

test("entries of a bucket that is not ordered have no sort key", async () => {
  const kv = await fake();
  const bucket = kv.bucket("plain", { codec: text(), resolve: () => "siblings" });
  await bucket.putMany(["a1", "a2", "a3", "b"].map((key) => ({ key, value: key })));
  await bucket.delete("a2");
  const entries = await collect(bucket.entries({ prefix: "a", pageSize: 1 }));
  expect(entries.toSorted((a, b) => a.key.localeCompare(b.key))).toStrictEqual([
    { key: "a1", ...(await bucket.get("a1")) },
    { key: "a3", ...(await bucket.get("a3")) },
  ]);
});

test.each(["available", "consistent"] as const)("%s: a batch has a result for each operation (I437)", async (kind) => {
  const bucket = (await both())[kind];
  const item = { key: "k", sort: "s" };
  const results = await bucket.batch([
    { op: "put", ...item, value: 1 },
    { op: "put", ...item, value: 2, ifAbsent: true },
    { op: "get", ...item },
    { op: "get", key: "" },
    { op: "set" as "get", ...item },
    { op: "delete", ...item },
    { op: "get", ...item },
  ]);
  expect(results.map(({ ok }) => ok)).toEqual([true, false, true, false, false, true, true]);
  expect([results[2], results[6]]).toMatchObject([{ ...item, found: { value: 1 } }, { found: undefined }]);
});

test("a range of a consistent bucket that was deleted is empty", async () => {
  const { kv, consistent } = await both();
  const items = consistent.collection("k");
  await items.put("s", 1);
  await kv.deleteBucket("consistent");
  expect(await sortsOf(items.range())).toEqual([]);
});

const kinds: [string, (kv: Kvorum, key: string) => unknown][] = [
  ["documents", (kv, key) => kv.documents("b", { ordered: true }).collection(key)],
  ["a bucket", (kv, key) => kv.bucket("b", { codec: json(), resolve: resolvers.lww(), ordered: true }).collection(key)],
  ["a consistent bucket", (kv, key) => kv.consistentBucket("b", { codec: json() }).collection(key)],
];

test.each(kinds)("%s: a collection reads and writes many items, and only its own (I436)", async (_, open) => {
  const kv = await fake();
  // oxlint-disable-next-line typescript/unbound-method -- Programs take the methods out of a collection.
  const { getMany, putMany, batch, range } = open(kv, "ada") as DocumentCollection<number>;
  const entries = Array.from({ length: 20 }, (_, value) => ({ sort: `s${value}`, value }));
  expect(await putMany(entries)).toMatchObject(entries.map(({ sort }) => ({ key: "ada", sort, ok: true })));
  expect(await getMany(new Set(["s3", "none"]))).toMatchObject([{ found: { value: 3 } }, { found: undefined }]);
  const [removed, refused, read] = await batch([
    { op: "delete", sort: "s0" },
    { op: "put", sort: "s1", value: 9, ifAbsent: true },
    { op: "get", sort: "s1" },
  ]);
  expect([removed.ok, refused.ok, read.ok && read.found?.value]).toEqual([true, false, 1]);

  for (const wrong of [{ key: "s1" }, { sort: 1 }, { key: "bob", sort: "s1" }, null] as never[]) {
    await expect(putMany([{ sort: "first", value: 1 }, wrong])).rejects.toMatchObject({ code: "bad-parameter" });
    await expect(batch([wrong])).rejects.toMatchObject({ code: "bad-parameter" });
  }
  await expect(getMany([undefined as never])).rejects.toThrow("sort key");
  expect(await range().toArray()).toHaveLength(19);
});

test.each(kinds)("%s: a collection follows its own items, also before its bucket exists", async (_, open) => {
  const kv = await fake();
  const [ada, bob, nameless] = ["ada", "bob", undefined as never].map(
    (key) => open(kv, key) as DocumentCollection<number>,
  );
  const events = ada!.watch();
  expect((await events.next()).value).toMatchObject({ type: "ready" });
  const results = ada!.live(() => sortsOf(ada!.range()), { prefix: "a" });
  expect((await results.next()).value).toEqual({ value: [], error: undefined });
  await bob!.put("a", 1);
  await ada!.put("a", 2);
  expect((await events.next()).value).toMatchObject({ type: "change", key: "ada", sort: "a", value: 2 });
  expect((await results.next()).value).toEqual({ value: ["a"], error: undefined });
  await expect(nameless!.watch().next()).rejects.toMatchObject({ code: "bad-parameter" });
});
