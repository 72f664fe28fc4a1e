/** Options that plain JavaScript passes: those with one meaning work, and the others give one warning. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { json, resolvers, text } from "@kvorum/client";
import { collect, fake, rejection } from "./support.js";

let warnings: string[];
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, "emitWarning").mockImplementation((warning, about) => {
    if ((about as { code?: string }).code === "KVORUM_UNKNOWN_OPTION") warnings.push(String(warning));
  });
});
afterEach(() => void vi.restoreAllMocks());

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
  await items.delete("s", { ...(item as object), tll: 1 } as object);
  expect([await items.get("s"), warnings]).toEqual([undefined, [expect.stringContaining("ignores tll")]]);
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
  expect(warnings).toEqual([]);
});

test("expireIn is milliseconds, as in Deno KV; its look-alikes are not guessed at", async () => {
  const { bucket, secondsOf } = await lives({});
  await bucket.put("deno", "v", { expireIn: 600_000 } as object);
  await bucket.put("other", "v", { expiresIn: 600 } as object);
  expect([await secondsOf("deno"), await secondsOf("other")]).toEqual([600, undefined]);
  expect(warnings).toEqual([
    "put() takes expireIn as milliseconds, like Deno KV; did you mean ttl, in seconds?",
    "put() ignores expiresIn; did you mean ttl, in seconds?",
  ]);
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
  expect([await count({ limit: "few" }), warnings.length]).toEqual([7, 1]);
});

test("an unknown option gives one warning, and the call goes on", async () => {
  const kv = await fake();
  const bucket = kv.bucket("b", { codec: json<number>({ bigInt: true } as object), resolver: 1 } as never);
  for (const key of "ab") await bucket.put(key, 1, { tiemout: 5, nothing: undefined } as object);
  expect(await bucket.get("a", { prefix: "a" } as object)).toBeDefined();
  expect(warnings).toEqual([
    "the codec ignores bigInt; did you mean bigint?",
    "bucket() ignores resolver; did you mean resolve?",
    "put() ignores tiemout; did you mean timeout?",
    "get() ignores prefix; did you mean to give it to keys() or entries() or range() or watch() or live()?",
  ]);
});

test("a setting or an injected failure that would have no effect gives a warning", async () => {
  const kv = await fake();
  const { n } = await kv.configure("b", await kv.configuration("b"));
  await kv.configure("b", { n: n + 1 } as object);
  await rejection(kv.configure("b", { consistent: true } as object));
  kv.injectFailure({ operation: "write" as "put", how: "timeout" });
  expect(warnings).toEqual([
    `configure() ignores n; every bucket of this cluster has ${n} replicas`,
    "configure() ignores consistent; did you mean consistency?",
    "injectFailure() ignores the operation write; use one of get, put, delete, list, commit, watch",
  ]);
});

test("a merge refuses JSON above the limit of nesting, and names the key", async () => {
  const kv = await fake();
  const deep = (leaf: number) => `${'{"a":'.repeat(3000)}${leaf}${"}".repeat(3000)}`;
  await kv.injectConflict(kv.bucket("b", strings), "deep", [deep(1), deep(2)]);
  const error = await rejection(kv.bucket("b", { codec: json<object>(), resolve: resolvers.fields() }).get("deep"));
  expect(String(error)).toMatch(/b\/deep.*nested more than 256 levels/);
});

test.each(["start", "end", "reverse", "ordered", "mergePatch"])(
  "%s is checked only by the calls that have it",
  async (name) => {
    const kv = await fake();
    const options = { [name]: 0 } as object;
    const bucket = kv.bucket("b", { ...strings, ...options });
    await bucket.put("k", "v", options);
    expect(await collect(bucket.keys(options))).toEqual(["k"]);
    expect(warnings).toContainEqual(expect.stringContaining(`keys() ignores ${name}`));
    const own = async () => {
      if (name === "ordered") return kv.consistentBucket("c", { codec: text(), ...options });
      return name === "mergePatch" ? bucket.patch("k", [], options) : collect(bucket.collection("k").range(options));
    };
    expect(String(await rejection(own()))).toMatch(new RegExp(`${name} is .*, not 0`));
  },
);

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
  await bucket.put(longest, "v", { prefix: `${longest}k` } as object);
  expect(await collect(bucket.keys({ prefix: longest }))).toEqual([longest]);
  for (const prefix of [`${longest}k`, longest.repeat(1000)])
    expect(await collect(bucket.keys({ prefix }))).toEqual([]);
});

test("an entry's sort that is no string is ignored as in 0.1.0, unless the bucket is ordered (I436)", async () => {
  const kv = await fake();
  await kv.configure("ordered", { ordered: true });
  const rows = [3, null, "s"].map((sort) => ({ key: String(sort), value: "v", sort: sort as never }));
  const plain = kv.bucket("plain", strings);
  const ordered = kv.bucket("ordered", strings);
  expect((await plain.putMany(rows)).map(({ ok }) => ok)).toEqual([true, true, false]);
  expect((await collect(plain.keys())).toSorted()).toEqual(["3", "null"]);
  expect((await ordered.putMany(rows)).map(({ ok }) => ok)).toEqual([false, false, true]);
});

test("a program's own name, token, expires and explain stop no call that lacks such an option", async () => {
  const kv = await fake();
  const own = { name: 5, token: "abc" } as object;
  const all = { ...own, expires: "soon", explain: "why" } as object;
  const bucket = kv.bucket("b", { ...strings, ...all });
  await bucket.put("k", "v", own);
  await bucket.update("k", (value) => `${value}!`, { ...own, expires: "soon" } as object);
  expect(await bucket.get("k", { ...own, expires: "soon" } as object)).toMatchObject({ value: "v!" });
  expect(await collect(bucket.keys(all))).toEqual(["k"]);
  expect(String(await rejection(bucket.put("k", "v", all)))).toContain("b/k: an expiry is");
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
