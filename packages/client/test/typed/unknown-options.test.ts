/** Options that plain JavaScript passes, and that a call does not have: every call fails. */
// oxlint-disable typescript/no-explicit-any -- the calls are wrong on purpose
import { expect, test } from "vitest";
import { json, resolvers, text } from "@kvorum/client";
import { collect, fake, rejection } from "./support.js";

const strings = { codec: text(), resolve: resolvers.max<string>() };

async function lives(options: object) {
  const bucket = (await fake()).bucket("b", { ...strings, ...options });
  const secondsOf = async (key: string) => {
    const [{ expires, timestamp }] = (await bucket.getSiblings(key))!.siblings as [
      { expires?: number; timestamp: number },
    ];
    return expires && Math.round((expires - timestamp) / 60_000) * 60;
  };
  return { bucket, secondsOf };
}

test("a result serves as the options of a write, for its context", async () => {
  const kv = await fake();
  await kv.configure("b", { ordered: true });
  const bucket = kv.bucket("b", strings);
  const items = bucket.collection("k");
  const events = bucket.watch();
  await events.next();
  const results = [
    () => items.put("s", "v").then(async () => (await events.next()).value),
    () => items.get("s", { explain: true }),
    () => items.getSiblings("s"),
    () => items.update("s", () => "u"),
    () => items.touch("s", 600),
    async () => (await collect(items.range()))[0],
    async () => (await collect(bucket.entries()))[0],
    async () => (await bucket.putMany([{ ...(await items.get("s"))!, key: "k", sort: "s" }]))[0],
  ];
  for (const result of results)
    expect(await items.put("s", "w", (await result()) as object)).toMatchObject({ siblings: 1 });
  const [item] = await collect(items.range());
  await expect(bucket.put("k", "w", item)).rejects.toThrow("no option sort");
  await expect(items.delete("s", { ...(item as object), tll: 1 } as object)).rejects.toThrow("no option tll");
  await items.delete("s", item as object);
  expect(await items.get("s")).toBeUndefined();
});

test("a bucket's ttl is the default of what it writes", async () => {
  const { bucket, secondsOf } = await lives({ ttl: 600 });
  await bucket.put("put", "v");
  await bucket.update("new", () => "v");
  await bucket.put("stays", "v", { ttl: 0 });
  await bucket.update("stays", () => "w");
  await bucket.put("moment", "v", { expires: Date.now() + 6_000_000 });
  await bucket.putMany([
    { key: "many", value: "v" },
    { key: "own", value: "v", ttl: 1200 },
  ]);
  await bucket.delete("gone");
  const keys = ["put", "new", "stays", "moment", "many", "own"];
  expect(await Promise.all(keys.map(secondsOf))).toEqual([600, 600, undefined, 6000, 600, 1200]);
});

const refusal = (words: string) => ({ code: "bad-parameter", message: expect.stringContaining(words) });

test.each([
  [{ expiresIn: 60 }, "no option expiresIn; did you mean ttl, in seconds?"],
  [{ expireIn: 60 }, "no option expireIn; did you mean ttl, in seconds?"],
  [{ nx: true }, "nx"],
  [{ tiemout: 5 }, "no option tiemout; did you mean timeout?"],
  [{ colour: "red" }, "no option colour"],
])("I1735: every write refuses %o, and changes nothing", async (wrong: any, words) => {
  const kv: any = await fake();
  const plain = kv.bucket("plain", { codec: json(), resolve: resolvers.lww(), ordered: true });
  const docs = kv.documents("docs", { ordered: true });
  const strong = kv.consistentBucket("strong", { codec: json(), ordered: true });
  for (const place of [plain, docs, strong].flatMap((each) => [each, each.collection("c")])) {
    const named = "collection" in place ? { key: "k" } : { sort: "k" };
    await place.put("k", { n: 1 });
    const calls = [
      () => place.put("k", { n: 2 }, wrong),
      () => place.delete("k", wrong),
      () => place.update("k", () => ({ n: 2 }), wrong),
      () => place.patch("k", { n: 2 }, wrong),
      () => place.touch("k", 60, wrong),
      () => place.putMany([{ ...named, value: { n: 2 } }], wrong),
      () => place.putMany([{ ...named, value: { n: 2 }, ...wrong }]),
      () => place.batch([{ op: "put", ...named, value: { n: 2 } }], wrong),
      () => place.batch([{ op: "put", ...named, value: { n: 2 }, ...wrong }]),
      () => place.batch([{ op: "delete", ...named, ...wrong }]),
    ];
    for (const call of calls) {
      const error = await call().then(
        (outcomes: any) => outcomes?.[0]?.error,
        (thrown: unknown) => thrown,
      );
      expect(error, String(call)).toMatchObject(refusal(Object.keys(wrong)[0]!));
    }
    const found = await place.get("k");
    expect([found.value, found.expires]).toEqual([{ n: 1 }, undefined]);
  }
  await expect(plain.put("k", 2, wrong)).rejects.toMatchObject(refusal(words));
  const others = [
    () => kv.transaction((tx: any) => tx.put(strong, "k", 2, wrong)),
    () => kv.transaction((tx: any) => tx.delete(strong, "k", wrong)),
    () => kv.transaction((tx: any) => tx.delete(strong, "k"), wrong),
    () => kv.lock("l", wrong),
    () => kv.configure("plain", wrong),
    () => kv.deleteBucket("plain", wrong),
    () => kv.documents("docs", wrong),
    () => kv.bucket("plain", { codec: json(), ...wrong }),
    () => kv.consistentBucket("strong", { codec: json(), ...wrong }),
    () => docs.edit("k", wrong),
    () => kv.connect(wrong),
  ];
  for (const call of others)
    await expect((async () => call())(), String(call)).rejects.toMatchObject(refusal(Object.keys(wrong)[0]!));
  expect((await strong.get("k")).value).toEqual({ n: 1 });
});

test("I1735: a write refuses a number or a context in place of its options, and a condition that is no flag", async () => {
  const bucket: any = (await fake()).bucket("b", strings);
  const { context } = await bucket.put("k", "v");
  for (const wrong of [60, "EX", context, true])
    await expect(bucket.put("k", "w", wrong)).rejects.toMatchObject(refusal("takes its options as an object"));
  const [outcome] = await bucket.putMany([{ key: "k", value: "w", ifAbsent: "yes" }]);
  expect(outcome.error).toMatchObject(refusal("ifAbsent is true or false"));
  expect((await bucket.get("k")).value).toBe("v");
});

test("I1735: options that would have no effect on a bucket's writes are refused", async () => {
  const kv: any = await fake();
  const cases: [() => unknown, string][] = [
    [() => json({ bigInt: true } as object), "did you mean bigint?"],
    [() => kv.bucket("b", { codec: json(), resolver: 1 }), "did you mean resolve?"],
    [() => kv.bucket("b", { codec: json(), bigint: true }), "give it to the codec"],
    [() => kv.bucket("b", { codec: json(), merge: () => 1 }), "did you mean resolve?"],
    [() => kv.documents("b", { indexes: "byDue" }), "indexes is an object"],
    [() => kv.documents("b", { ordered: "yes" }), "ordered is true or false"],
    [() => resolvers.threeWay({ rule: {} } as object), "did you mean rules?"],
    [() => kv.injectFailure({ operation: "write", how: "timeout" }), "get, put, delete"],
  ];
  for (const [call, words] of cases) expect(call, String(call)).toThrow(words);
  const settings = await kv.configure("b", await kv.configuration("b"));
  await expect(kv.configure("b", { n: settings.n + 1, ttl: 60 })).rejects.toMatchObject(refusal("replicas"));
  expect(await kv.configuration("b")).toEqual(settings);
});

test("limit ends a list, also across pages", async () => {
  const kv = await fake();
  const bucket = kv.bucket("b", strings);
  for (const key of "abcdefg") await kv.injectConflict(bucket, key, ["1", "2"]);
  const count = async (options: object) => (await collect(bucket.keys(options))).length;
  expect([await count({ limit: 5, pageSize: 2 }), await count({ limit: 0 }), await count({ limit: 99 })]).toEqual([
    5, 0, 7,
  ]);
  expect(await collect(kv.conflicts({ limit: 3 }))).toHaveLength(3);
  await expect(count({ limit: "few" })).rejects.toMatchObject(refusal("limit is a number"));
});

test("I1735: every read refuses an unknown option", async () => {
  const kv: any = await fake();
  const wrong = { tenant: "zeta" };
  const model = { ordered: true, indexes: { all: { paths: ["/n"] }, own: { paths: ["/n"], local: true } } };
  const plain = kv.bucket("plain", { codec: json(), ordered: true });
  const calls = [
    () => kv.configuration("plain", wrong),
    () => kv.conflicts(wrong),
    () => kv.transaction((tx: any) => tx.get(kv.consistentBucket("strong", { codec: json(), ...model }), "k", wrong)),
    () => kv.injectFailure({ how: "timeout", ...wrong }),
    () => kv.injectConflict(plain, "k", [1], wrong),
  ];
  for (const bucket of [
    plain,
    kv.documents("docs", model),
    kv.consistentBucket("strong", { codec: json(), ...model }),
  ]) {
    const items = bucket.collection("c");
    for (const place of [bucket, items]) {
      const index = place === items ? "own" : "all";
      const reads = {
        get: ["k"],
        getSiblings: ["k"],
        getMany: [["k"]],
        keys: [],
        entries: [],
        range: [],
        conflicts: [],
        watch: [],
        live: [() => 1],
        find: [index],
        count: bucket === plain ? [] : [index],
      };
      for (const [name, given] of Object.entries(reads))
        if (name in place) calls.push(Object.assign(() => place[name](...given, wrong), { toString: () => name }));
    }
    calls.push(() => items.count(wrong));
    await expect((async () => items.watch({ key: "other" }).next())()).rejects.toMatchObject(refusal("option key"));
  }
  for (const call of calls) {
    const first = async () => {
      const result = await call();
      return result?.next ? result.next() : result;
    };
    const error = await first().then(
      (outcomes) => outcomes?.[0]?.error,
      (thrown: unknown) => thrown,
    );
    expect(error, String(call)).toMatchObject(refusal("tenant"));
  }
});

test("the refusal of a read suggests what was meant, and an undefined option is none", async () => {
  const bucket = (await fake()).bucket("b", strings);
  await bucket.put("a", "v", { nothing: undefined } as object);
  expect(await bucket.get("a", { nothing: undefined } as object)).toBeDefined();
  await expect(bucket.get("a", { tiemout: 5 } as object)).rejects.toMatchObject(refusal("did you mean timeout?"));
  await expect(collect(bucket.keys({ startsWith: "b" } as object))).rejects.toMatchObject(refusal("mean prefix?"));
  await expect(collect(bucket.keys({ start: "b" } as object))).rejects.toMatchObject(refusal("give it to range()"));
  await expect(bucket.get("a", { consistent: true } as object)).rejects.toMatchObject(refusal("did you mean r?"));
});

test("a merge refuses JSON above the limit of nesting, and names the key", async () => {
  const kv = await fake();
  const deep = (leaf: number) => `${'{"a":'.repeat(3000)}${leaf}${"}".repeat(3000)}`;
  await kv.injectConflict(kv.bucket("b", strings), "deep", [deep(1), deep(2)]);
  const error = await rejection(kv.bucket("b", { codec: json<object>(), resolve: resolvers.fields() }).get("deep"));
  expect(String(error)).toMatch(/b\/deep.*nested more than 256 levels/);
});

test("null stands for nothing where it did in 0.1.0", async () => {
  const kv = await fake();
  const none = null as never;
  const bucket = kv.bucket("b", {
    codec: json<never, never>(undefined as never, none),
    resolve: resolvers.max<never>(),
  });
  const entries = [{ key: "k", value: 1 as never, ttl: none, expires: none }];
  expect(await bucket.putMany(entries, none)).toMatchObject([{ ok: true }]);
  await kv.injectConflict(bucket, "k", [2 as never], none);
  expect(await bucket.get("k")).toMatchObject({ value: 2, siblings: 2 });
});

test("a prefix that is longer than any key lists no keys, as in 0.1.0", async () => {
  const kv = await fake();
  await kv.configure("b", { ordered: true });
  const bucket = kv.bucket("b", strings);
  const longest = "k".repeat(4096);
  await bucket.put(longest, "v");
  expect(await collect(bucket.keys({ prefix: longest }))).toEqual([longest]);
  for (const prefix of [`${longest}k`, longest.repeat(1000)])
    expect(await collect(bucket.keys({ prefix }))).toEqual([]);
});

test("an entry's sort that is no string is refused (I436)", async () => {
  const kv = await fake();
  const rows = [3, null, "s"].map((sort) => ({ key: String(sort), value: "v", sort: sort as never }));
  expect((await kv.bucket("b", { ...strings, ordered: true }).putMany(rows)).map(({ ok }) => ok)).toEqual([
    false,
    false,
    true,
  ]);
});

test("the expiry of a read that is spread into a write yields to the program's ttl", async () => {
  const { bucket, secondsOf } = await lives({});
  const read = async (key: string) => {
    await bucket.put(key, "old", { ttl: 120 });
    return (await bucket.get(key))!;
  };
  await bucket.put("put", "new", { ...(await read("put")), ttl: 6000 });
  await bucket.putMany([{ ...(await read("many")), key: "many" }], { ttl: 6000 });
  await bucket.put("null", "new", { ttl: 6000, expires: null as never });
  await bucket.putMany([{ ...(await read("kept")), key: "kept" }]);
  expect(await Promise.all(["put", "many", "null", "kept"].map(secondsOf))).toEqual([6000, 6000, 6000, 120]);
});
