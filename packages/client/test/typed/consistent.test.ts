/** `consistentBucket` on a real node in memory: conditions, the kind of the bucket, and expiry. */
import { describe, expect, expectTypeOf, test, vi } from "vitest";
import { ConditionFailedError, json, resolvers, text, KvorumError, TimeoutError, type Versioned } from "@kvorum/client";
import { ConsistentKinds } from "../../src/kinds/registers/kinds.js";
import type { Transport } from "../../src/port/transport.js";
import { Deadline } from "../../src/base/waits/deadline.js";
import { collect, fake, rejection } from "./support.js";

const codec = text();

test("of many creators one wins, and a version holds for one write", async () => {
  const names = (await fake()).consistentBucket("names", { codec });
  const outcomes = await names.putMany(["a", "b", "c"].map((value) => ({ key: "ada", value, ifAbsent: true })));
  expect(outcomes).toMatchObject([{ ok: true }, { error: expect.any(ConditionFailedError) }, { ok: false }]);
  const first = await names.get("ada");
  expectTypeOf(first).toEqualTypeOf<Versioned<string> | undefined>();
  expect(outcomes[0]).toEqual({ key: "ada", ok: true, version: first?.version });

  const ifVersion = first?.version;
  const { version } = await names.put("ada", "d", { ifVersion });
  const refusal = { name: "ConditionFailedError", code: "condition-failed", effect: "none" };
  expect(await rejection(names.put("ada", "e", { ifVersion }))).toMatchObject(refusal);
  expect(await rejection(names.put("ada", "e", { ifVersion: "" }))).toMatchObject(refusal);
  expect(await rejection(names.delete("ada", { ifVersion }))).toMatchObject(refusal);
  expect(await names.getMany(["ada", "bob"])).toEqual([
    { key: "ada", ok: true, found: { value: "d", version } },
    { key: "bob", ok: true, found: undefined },
  ]);
  expect(await collect(names.keys())).toEqual(["ada"]);
  await names.delete("ada", { ifVersion: version });
  expect(await rejection(names.delete("ada", { ifVersion: version }))).toMatchObject(refusal);
  expect(await rejection(names.put("ada", "e", { ifVersion: "*" }))).toMatchObject(refusal);
  await names.put("ada", "f", { ifAbsent: true });
  await names.put("ada", "g", { ifVersion: "*" });
});

test("a write whose answer was lost does not fail for itself, and a patch counts once", async () => {
  const kv = await fake();
  const seats = kv.session().consistentBucket("seats", { codec: json<{ taken: number }>() });
  kv.injectFailure({ operation: "put", how: "lost-answer" });
  const { version } = await seats.put("k", { taken: 1 }, { ifAbsent: true });
  kv.injectFailure({ operation: "put", how: "lost-answer" });
  const patched = await seats.patch("k", { increment: { "/taken": 2 } }, { ifVersion: version });
  expect(patched.value).toEqual({ taken: 3 });
  expect(await seats.get("k")).toEqual(patched);
});

test("update and patch keep an expiry, touch changes it, and only a new value gets the bucket's", async () => {
  const kv = await fake();
  const sessions = kv.consistentBucket("sessions", { codec: json<{ n: number }>(), ttl: 3_600 });
  const { expires } = await sessions.update("k", () => ({ n: 1 }));
  expect(expires).toBeGreaterThan(Date.now());
  expect(await sessions.update("k", () => ({ n: 2 }))).toMatchObject({ expires });
  expect(await kv.consistentBucket("sessions", { codec: json() }).patch("k", { n: 3 })).toMatchObject({ expires });
  const touched = await sessions.touch("k", 0);
  expect(await sessions.get("k")).toEqual({ value: { n: 3 }, version: touched?.version });
  expect(await sessions.update("k", () => ({ n: 4 }))).not.toHaveProperty("expires");
  expect(await sessions.touch("none", 60)).toBeUndefined();
});

describe("the kind of a bucket (I383)", () => {
  test("is set by the first call, and again after the bucket was deleted", async () => {
    const kv = await fake();
    const names = kv.consistentBucket("names", { codec });
    expect(await names.get("ada")).toBeUndefined();
    expect(await kv.configuration("names")).toMatchObject({ consistency: "consistent" });
    await kv.deleteBucket("names");
    await names.put("ada", "1");
    expect(await kv.configuration("names")).toMatchObject({ consistency: "consistent" });
  });

  test.each([false, true])("is not set again by any read (I552); ordered: %s", async (ordered) => {
    const kv = await fake();
    const names = kv.consistentBucket("names", { codec, ordered });
    const other = kv.consistentBucket("other", { codec });
    await Promise.all([names.put("ada", "1"), other.put("k", "2")]);
    await kv.deleteBucket("names");
    expect(await names.get("ada")).toBeUndefined();
    expect(await names.getMany(["ada"])).toMatchObject([{ ok: true, found: undefined }]);
    expect(await names.batch([{ op: "get", key: "ada" }])).toMatchObject([{ ok: true, found: undefined }]);
    expect(await names.collection("ada").get("s")).toBeUndefined();
    for (const list of [names.keys(), names.entries(), names.collection("ada").range()])
      expect(await collect<unknown>(list)).toEqual([]);
    expect(await kv.transaction(async (tx) => [await tx.get(names, "ada"), await tx.get(other, "k")])).toEqual([
      undefined,
      "2",
    ]);
    const events = names.watch();
    await events.next();
    expect(await kv.configuration("names")).toEqual(await kv.configuration("never"));

    await kv.transaction(async (tx) => tx.put(names, "ada", (await tx.get(names, "ada")) ?? "new"));
    expect(await names.get("ada")).toMatchObject({ value: "new" });
    expect((await events.next()).value?.type).toMatch(/change|reset/);
  });

  test("is not taken for deleted on the word of one member, nor if the key has a value of the other kind", async () => {
    const kv = await fake();
    const names = kv.consistentBucket("names", { codec });
    await names.put("ada", "1");
    const get = vi.spyOn(names.registers.transport, "get");
    const unknown = () => new KvorumError("kind-fixed", "not consistent, as far as this node knows");
    get.mockRejectedValueOnce(unknown());
    expect(await names.get("ada")).toMatchObject({ value: "1" });
    get.mockRejectedValueOnce(unknown()).mockRejectedValueOnce(new KvorumError("quorum-not-met", "cut off"));
    expect(await rejection(names.get("ada"))).toMatchObject({ code: "quorum-not-met" });
    await kv.deleteBucket("names");
    await kv.bucket("names", { codec }).put("ada", "2");
    expect(await rejection(names.get("ada"))).toMatchObject({ code: "kind-fixed" });
  });

  test("is asked for again by a call that has more time than the one whose question it shared", async () => {
    let questions = 0;
    const bucketConfig = async (): Promise<object> => {
      if (questions++ === 0) throw new TimeoutError("read", 60_000);
      return { consistency: "consistent" };
    };
    const kinds = new ConsistentKinds({ bucketConfig } as unknown as Transport);
    const closed = new AbortController().signal;
    const calls = [60_000, 120_000, 120_000].map((ms) => kinds.ensure("names", false, new Deadline(ms, { closed })));
    const outcomes = await Promise.allSettled(calls);
    expect(outcomes).toMatchObject([
      { reason: { timeoutMs: 60_000 } },
      { status: "fulfilled" },
      { status: "fulfilled" },
    ]);
    expect(questions).toBe(2);
  });

  test("keeps `bucket` away from registers, and `consistentBucket` from other keys", async () => {
    const kv = await fake();
    await kv.configure("names", { consistency: "consistent" });
    const plain = kv.bucket("names", { codec, resolve: resolvers.lww() });
    for (const call of [() => plain.get("k"), () => plain.put("k", "v"), () => plain.update("k", () => "v")])
      expect(await rejection(call())).toMatchObject({ message: expect.stringContaining("consistentBucket") });

    await kv.bucket("carts", { codec }).put("k", "v");
    const carts = kv.consistentBucket("carts", { codec });
    for (const call of [() => carts.get("k"), () => carts.update("k", () => "w"), () => collect(carts.keys())])
      expect(await rejection(call())).toMatchObject({ code: "kind-fixed", effect: "none" });
  });

  test.each(["keys", "entries", "watch"] as const)("is checked by %s, also if it has changed since", async (call) => {
    const kv = await fake();
    const names = kv.consistentBucket("names", { codec });
    await names.put("ada", "1");
    await kv.deleteBucket("names");
    await kv.bucket("names", { codec }).put("bob", "2");
    expect(await rejection(names[call]().next())).toMatchObject({ code: "kind-fixed", effect: "none" });
  });
});

test("a condition that a call cannot honour is refused (I382)", async () => {
  const kv = await fake();
  const plain = kv.bucket("carts", { codec });
  const names = kv.consistentBucket("names", { codec });
  const calls = [
    () => plain.put("k", "v", { ifVersion: "1" } as object),
    () => plain.delete("k", { ifVersion: "1" } as object),
    () => names.put("k", "v", { context: "AA" } as object),
    () => names.put("k", "v", { ifMatch: "1" } as object),
    () => names.put("k", "v", { ifVersion: "1", ifAbsent: true }),
    () => names.update("k", () => "v", { ifVersion: "1" } as object),
  ];
  for (const call of calls) expect(await rejection(call())).toMatchObject({ code: "bad-parameter", effect: "none" });
  expect(await plain.putMany([{ key: "k", value: "v", ifVersion: "1" } as never])).toMatchObject([{ ok: false }]);
  expect([await plain.get("k"), await names.get("k")]).toEqual([undefined, undefined]);
});

test("patches, batches and transactions refuse the conditions that they lack (I382)", async () => {
  const kv = await fake();
  const carts = kv.bucket("carts", { codec: json<object>(), resolve: resolvers.threeWay() });
  const names = kv.consistentBucket("names", { codec });
  const { context } = await carts.put("k", { a: 1 });
  const put = { op: "put", key: "k", value: { a: 2 } } as const;
  const refusal = { code: "bad-parameter", effect: "none", message: expect.stringContaining("cannot honor") };
  for (const condition of [{ ifAbsent: true }, { ifMatch: "1" }, { context }] as object[]) {
    expect(await rejection(carts.patch("k", { a: 2 }, condition))).toMatchObject(refusal);
    expect(await rejection(carts.batch([put], condition))).toMatchObject(refusal);
    expect(await rejection(kv.transaction((tx) => tx.put(names, "k", "v"), condition))).toMatchObject(refusal);
  }
  const operations = [
    { ...put, ifMatch: "1" },
    { op: "delete", key: "k", ifMatch: "1" },
    { op: "get", key: "k", ifVersion: "1" },
  ] as const;
  expect(await carts.batch(operations)).toMatchObject(operations.map(() => ({ ok: false, error: refusal })));
  expect([(await carts.get("k"))?.value, await names.get("k")]).toEqual([{ a: 1 }, undefined]);
});

test.each<object>([{ w: "all" }, { r: 1 }, { sloppy: true }])("%j is refused, as over HTTP (I352)", async (quorum) => {
  const kv = await fake();
  const names = kv.consistentBucket("names", { codec });
  const calls = [
    async () => kv.consistentBucket("names", { codec, ...quorum }),
    () => names.get("k", quorum),
    () => names.put("k", "v", quorum),
    () => names.update("k", () => "v", quorum),
    () => names.batch([{ op: "put", key: "k", value: "v" }], quorum),
    () => kv.transaction((tx) => tx.put(names, "k", "v"), quorum),
  ];
  for (const call of calls) expect(await rejection(call())).toMatchObject({ code: "bad-parameter", effect: "none" });
  expect(await names.get("k", { r: "quorum", sloppy: false } as object)).toBeUndefined();
});

test("ifAbsent of an entry of putMany counts in an available bucket too (I382)", async () => {
  const carts = (await fake()).bucket("carts", { codec, resolve: resolvers.max<string>() });
  await carts.put("ada", "first");
  // So many that they share their messages.
  const keys = ["ada", ...Array.from({ length: 20 }, (_, at) => `new-${at}`)];
  const [taken, ...free] = await carts.putMany(keys.map((key) => ({ key, value: "second", ifAbsent: true })));
  expect(taken).toMatchObject({ ok: false, error: { code: "exists", effect: "none" } });
  expect(free.filter(({ ok }) => !ok)).toEqual([]);
  expect(await carts.get("ada")).toMatchObject({ value: "first", siblings: 1 });
});

test("ifVersion takes an ETag with its quotes, as HTTP and the command line do", async () => {
  const texts = (await fake()).consistentBucket("texts", { codec: text() });
  const etag = `"${(await texts.put("k", "a")).version}"`;
  await texts.put("k", "b", { ifVersion: etag });
  await expect(texts.put("k", "c", { ifVersion: etag })).rejects.toMatchObject({ code: "condition-failed" });
  await texts.put("k", "d", { ifVersion: `W/"${(await texts.put("k", "c")).version}"` });
  expect(await texts.get("k")).toMatchObject({ value: "d" });
});
