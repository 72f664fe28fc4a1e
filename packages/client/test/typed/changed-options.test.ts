/** A call keeps the options that it was given, also if the program changes their object while the call waits. */
import { expect, onTestFinished, test, vi } from "vitest";
import { json, Kvorum, resolvers, UnreachableError, type Codec } from "@kvorum/client";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import { fake, rejection } from "./support.js";

const numbers = { codec: json<number>(), resolve: resolvers.max<number>(), timeout: 60_000 };

async function bucketOf(kind: string, codec: Codec<number> = numbers.codec) {
  const kv = await fake();
  return kind === "available"
    ? kv.bucket("n", { ...numbers, codec })
    : kv.consistentBucket("n", { codec, timeout: 60_000 });
}

test.each(["available", "consistent"])("updates of a bucket that is %s", async (kind) => {
  const bucket = await bucketOf(kind);
  const options = { ttl: 0 };
  const updating = bucket.update("k", () => 1, options);
  options.ttl = 3_600;
  await updating;
  expect((await bucket.get("k"))?.expires).toBeUndefined();
});

test.each(["available", "consistent"])(
  "options that a class gives still count in a bucket that is %s",
  async (kind) => {
    const bucket = await bucketOf(kind);
    class Settings {
      readonly #ttl = 3_600;
      get ttl(): number {
        return this.#ttl;
      }
    }
    await bucket.update("k", () => 1, new Settings());
    expect((await bucket.get("k"))?.expires).toBeDefined();
  },
);

test.each(["available", "consistent"])("touch, getMany and putMany of a bucket that is %s", async (kind) => {
  const bucket = await bucketOf(kind);
  await bucket.put("k", 1);
  const keys = Array.from({ length: 300 }, (_, at) => `k${at}`);
  const entries = keys.map((key) => ({ key, value: 1 }));
  const options: { signal?: AbortSignal } = {};
  const calls = [bucket.putMany(entries, options), bucket.getMany(keys, options)] as const;
  const touching = bucket.touch("k", 3_600, options);
  options.signal = AbortSignal.abort();
  expect(await touching).toBeDefined();
  expect((await Promise.all(calls)).flat().filter(({ ok }) => !ok).length).toBe(0);
});

test("a read keeps its resolver, and its trace goes to the function that has asked for it", async () => {
  const kv = await fake();
  const bucket = kv.bucket("n", numbers);
  await kv.injectConflict(bucket, "k", [1, 2]);
  const options = { resolve: () => 3 };
  const traced = { explain: vi.fn() };
  const { explain } = traced;
  const reading = Promise.all([bucket.get("k", options), bucket.get("k", traced)]);
  options.resolve = () => 4;
  traced.explain = vi.fn();
  expect((await reading)[0]?.value).toBe(3);
  expect(explain).toHaveBeenCalledOnce();
});

test("a put keeps its condition while an asynchronous codec runs", async () => {
  const bucket = await bucketOf("consistent", { ...numbers.codec, encode: async (value) => Buffer.from(`${value}`) });
  await bucket.put("k", 1);
  const options = { ifAbsent: true };
  const writing = bucket.put("k", 2, options);
  options.ifAbsent = false;
  expect(await rejection(writing)).toMatchObject({ code: "condition-failed" });
});

test("a list keeps its prefix while its bucket is made consistent", async () => {
  const bucket = await bucketOf("consistent");
  await bucket.put("a", 1);
  const options = { prefix: "a" };
  const first = bucket.keys(options).next();
  options.prefix = "b";
  expect((await first).value).toBe("a");
});

test("a retry of configure keeps its change, and the rules in it", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const kv = Kvorum.over(node, { timeout: 60_000 });
  vi.spyOn(node, "setBucketConfig").mockRejectedValueOnce(new UnreachableError("lost", { effect: "none" }));
  const change = { ttl: 60, merge: { "/n": "sum" } as Record<string, "sum"> };
  const configuring = kv.configure("a", change);
  change.ttl = 3_600;
  change.merge["/m"] = "sum";
  const { ttl, merge } = await configuring;
  expect({ ttl, merge }).toEqual({ ttl: 60, merge: { "/n": "sum" } });
});
