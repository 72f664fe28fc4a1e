/** What a put without a context replaces, and which properties a value keeps when the client writes it back. */
import type { Clock } from "@kvorum/core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { bytes, json, resolvers, text, type Kvorum } from "../../src/index.js";
import { Kvorum as Client } from "../../src/handles/kvorum.js";
import { systemClock } from "../../src/base/system-clock.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import type { Transport } from "../../src/port/transport.js";

const HOUR_MS = 3_600_000;

let node: Transport;
let one: Kvorum;
let other: Kvorum;
const warnings = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
beforeAll(async () => {
  node = await startMemoryNode();
  one = Client.over(node, {});
  other = Client.over(node, {});
});
afterAll(() => {
  warnings.mockRestore();
  return node.close();
});

const told = (code: string): string[] =>
  warnings.mock.calls
    .filter(([, options]) => (options as { code?: string }).code === code)
    .map(([words]) => String(words));

const texts = (client: Kvorum | undefined, name = "texts") => (client as Kvorum).bucket(name, { codec: text() });

describe("a put without a context", () => {
  test("replaces the same client's earlier one, also if many are sent at once: one version remains", async () => {
    for (let i = 0; i < 1_000; i++) await texts(one).put("loop", String(i));
    expect((await texts(one).get("loop"))?.siblings.map(({ value }) => value)).toEqual(["999"]);
    await Promise.all(Array.from({ length: 100 }, (_, i) => texts(one).put("loop", String(i))));
    expect((await texts(one).get("loop"))?.siblings.map(({ value }) => value)).toEqual(["99"]);
  });

  test("keeps another client's version, and both clients get the number of siblings", async () => {
    expect((await texts(one).put("two", "a")).siblings).toBe(1);
    expect((await texts(other).put("two", "b")).siblings).toBe(2);
    expect((await texts(one).put("two", "c")).siblings).toBe(2);
    expect((await texts(other).get("two"))?.siblings.map(({ value }) => value).toSorted()).toEqual(["b", "c"]);
  });

  test("replaces the same client's earlier deletes, updates and writes with an idempotency key", async () => {
    const numbers = (one as Kvorum).bucket("numbers", { codec: json<number>(), resolve: resolvers.max() });
    await numbers.put("n", 1, { idempotencyKey: "first" });
    expect((await numbers.put("n", 1, { idempotencyKey: "first" })).siblings).toBe(1);
    expect((await numbers.put("n", 2, { idempotencyKey: "second" })).siblings).toBe(1);
    await numbers.update("n", (n = 0) => n + 1);
    expect((await numbers.put("n", 0)).siblings).toBe(1);
    await numbers.delete("n");
    expect((await numbers.put("n", 5)).siblings).toBe(1);
    expect(await numbers.get("n")).toMatchObject({ value: 5, siblings: 1 });
  });

  test("replaces nothing if its context is null", async () => {
    await texts(one).put("blind", "a");
    expect((await texts(one).put("blind", "b", { context: null })).siblings).toBe(2);
  });
});

describe("I2601: a put without a context that follows a read", () => {
  const carts = () => one.bucket("carts", { codec: json<string[]>(), resolve: resolvers.union<string>() });
  const itemsOf = async (key: string) => (await carts().get(key))?.value ?? [];
  const itemsLater = (key: string) => Promise.resolve().then(() => itemsOf(key));

  test.each([
    ["in its own flow", itemsOf],
    ["in a function that awaits first", itemsLater],
  ])("keeps what other requests have written since, if it has read %s", async (name, read) => {
    for (const before of [[], ["old"]]) {
      const key = `${name} ${before.length}`;
      if (before.length > 0) await carts().put(key, before);
      const items = Array.from({ length: 20 }, (_, at) => `item ${at}`);
      await Promise.all(items.map(async (item) => carts().put(key, [...(await read(key)), item])));
      expect((await carts().get(key))?.value.toSorted()).toEqual([...before, ...items].toSorted());
      expect((await carts().put(key, await read(key))).siblings).toBe(1);
    }
  });

  test("keeps both changes if one function reads twice and then writes twice", async () => {
    const first = await itemsOf("twice");
    const second = await itemsOf("twice");
    await carts().put("twice", [...first, "a"]);
    await carts().put("twice", [...second, "b"]);
    expect((await itemsOf("twice")).toSorted()).toEqual(["a", "b"]);
  });

  test("keeps the writes and updates of requests that begin and end while it is slow", async () => {
    const request = async (item: string, slow?: Promise<void>) => {
      const items = await itemsOf("slow");
      await slow;
      await carts().put("slow", [...items, item]);
      await itemsOf("slow");
    };
    const { promise, resolve } = Promise.withResolvers<void>();
    const slow = request("a", promise);
    await request("b");
    await request("c");
    await carts().update("slow", (items = []) => [...items, "d"]);
    resolve();
    await slow;
    expect((await itemsOf("slow")).toSorted()).toEqual(["a", "b", "c", "d"]);
  });

  test.each(["rw", "rrw", "rwr", "rrwrww", "rdw", "cw"])("leaves one version in a loop of %s", async (key) => {
    const steps = {
      r: () => carts().get(key),
      w: () => carts().put(key, ["w"]),
      d: () => carts().delete(key),
      c: async () => carts().put(key, ["c"], { context: (await carts().get(key))?.context }),
    };
    for (let round = 0; round < 30; round++) {
      for (const step of key) await steps[step]();
      expect((await other.bucket("carts", { codec: json() }).get(key))?.siblings).toHaveLength(1);
    }
  });
});

test("a value that is refreshed 1,000 times has one version, and expires on time without showing an earlier one", async () => {
  let aheadMs = 0;
  const clock: Clock = {
    wallMs: () => systemClock.wallMs() + aheadMs,
    monotonicMs: () => systemClock.monotonicMs() + aheadMs,
    after: (delayMs, run) => systemClock.after(delayMs, run),
  };
  const own = await startMemoryNode(clock);
  onTestFinished(() => own.close());
  const sessions = texts(Client.over(own, {}), "sessions");
  await sessions.put("s", "admin");
  for (let i = 0; i < 1_000; i++) expect((await sessions.put("s", `guest ${i}`, { ttl: 3_600 })).siblings).toBe(1);
  aheadMs = HOUR_MS / 2;
  expect((await sessions.get("s"))?.siblings.map(({ value }) => value)).toEqual(["guest 999"]);
  aheadMs = HOUR_MS + 1;
  expect(await sessions.get("s")).toBeUndefined();
});

describe("a value that is written back", () => {
  const soon = (): number => Date.now() + HOUR_MS;

  test("keeps its expiry time and content type, after `update` and after a read with `writeBack`", async () => {
    const carts = (one as Kvorum).bucket("kept", { codec: json<string[]>(), resolve: resolvers.union() });
    const expires = soon();
    const bytes = new TextEncoder().encode('["a"]');
    const contentType = "application/vnd.cart+json";
    await node.put("kept", "k", bytes, { contentType, expires });
    expect(await carts.update("k", (items = []) => [...items, "b"])).toMatchObject({ value: ["a", "b"], expires });
    expect(await carts.get("k")).toMatchObject({ value: ["a", "b"], expires });
    await node.put("kept", "k", bytes, { contentType, expires: expires + 5 });
    expect(await carts.get("k", { writeBack: true })).toMatchObject({ siblings: 2, expires: expires + 5 });
    const [sibling, none] = (await carts.getSiblings("k"))?.siblings ?? [];
    expect([sibling, none]).toEqual([expect.objectContaining({ contentType, expires: expires + 5 }), undefined]);
  });

  test("stays if it was merged with a value that stays; if the resolver picked one value, it has that one's expiry time", async () => {
    const merged = resolvers.union<string>();
    const picked = resolvers.lww();
    const expires = soon();
    for (const [key, resolve, left] of [
      ["merged", merged, undefined],
      ["picked", picked, expires],
    ] as const) {
      const bucket = (one as Kvorum).bucket("mixed", { codec: json<string[]>(), resolve });
      await bucket.put(key, ["stays"], { context: null });
      // The resolver picks the newest by time, so the times must differ.
      const writtenMs = Date.now();
      await vi.waitUntil(() => Date.now() > writtenMs + 1, { interval: 1, timeout: 60_000 });
      await bucket.put(key, ["ends"], { context: null, expires });
      await bucket.get(key, { writeBack: true });
      expect((await bucket.get(key))?.expires).toBe(left);
    }
  });

  test("gets a new expiry time only from `touch` or a TTL", async () => {
    const sessions = (one as Kvorum).bucket("sessions", { codec: text(), resolve: resolvers.lww() });
    expect(await sessions.touch("s", 60)).toBeUndefined();
    await sessions.put("s", "token", { ttl: 60 });
    expect(await sessions.touch("s", 7_200)).toMatchObject({ siblings: 1 });
    const touched = await sessions.get("s");
    expect(touched).toMatchObject({ value: "token", siblings: 1 });
    expect(touched?.expires).toBeGreaterThan(soon());
    await sessions.touch("s", 0);
    expect(await sessions.get("s")).not.toHaveProperty("expires");
    await sessions.update("s", (token = "") => token, { ttl: 60 });
    expect((await sessions.get("s"))?.expires).toBeLessThan(soon());
    await expect(sessions.put("s", "x", { ttl: 5, expires: soon() })).rejects.toThrow("pass only one");
  });
});

test("a warning appears once for a bucket that is read with resolvers.lww() while the cluster keeps siblings", async () => {
  await (one as Kvorum).configure("newest", { conflicts: "lww" });
  for (const name of ["newest", "older", "older"]) {
    const bucket = (one as Kvorum).bucket(name, { codec: text(), resolve: resolvers.lww() });
    await bucket.put("k", "v");
    await bucket.get("k");
  }
  await vi.waitFor(
    () => expect(told("KVORUM_LWW_IN_CLIENT").filter((words) => words.includes("older"))).toHaveLength(1),
    60_000,
  );
  expect(told("KVORUM_LWW_IN_CLIENT").join()).not.toContain("bucket newest");
});

test("a call with `explain` returns the path of its request, also if there is no value", async () => {
  const path = { coordinator: "memory", preferenceList: ["memory"] };
  expect(await texts(one).put("explained", "v", { explain: true })).toMatchObject({ trace: path });
  expect(await texts(one).get("explained", { explain: true })).toMatchObject({ trace: path });
  expect(await texts(one).delete("explained", { explain: true })).toMatchObject({ trace: path });
  const seen: unknown[] = [];
  expect(await texts(one).get("explained", { explain: (trace) => seen.push(trace) })).toBeUndefined();
  expect(seen).toEqual([expect.objectContaining(path)]);
  expect(await texts(one).put("explained", "v")).not.toHaveProperty("trace");
});

describe("a version that a resolver chooses", () => {
  const TYPE = "application/price+json";
  const lww = () => (one as Kvorum).bucket("chosen", { codec: json<unknown>(), resolve: resolvers.lww() });

  /** The first version stays, and the second, newer one expires. Returns that one as it is stored. */
  async function conflict(key: string, first: string, second: string) {
    const raw = (contentType: string) => (other as Kvorum).bucket("chosen", { codec: { ...bytes(), contentType } });
    await raw("application/json").put(key, Buffer.from(first), { context: null });
    const writtenAt = Date.now();
    await vi.waitUntil(() => Date.now() > writtenAt + 1, { interval: 1, timeout: 60_000 });
    await raw(TYPE).put(key, Buffer.from(second), { context: null, ttl: 3_600 });
    const stored = async () =>
      ((await raw(TYPE).getSiblings(key))?.siblings ?? []).map(({ value, contentType, expires }) => ({
        text: Buffer.from(value).toString(),
        contentType,
        expires,
      }));
    return { stored, newer: (await stored()).find(({ expires }) => expires !== undefined) };
  }

  test.each([
    ["another value", "1", '{ "price": 2.50 }\r\n'],
    ["the same value as an older one", "7", "7"],
  ])("keeps its bytes, type and expiry when it is written back: %s", async (key, first, second) => {
    const { stored, newer } = await conflict(key, first, second);
    await lww().get(key, { writeBack: true });
    expect(await stored()).toEqual([newer]);
  });

  test("keeps its type and expiry in an update", async () => {
    const { stored, newer } = await conflict("updated", "7", "7");
    await lww().update("updated", () => 8);
    expect(await stored()).toEqual([{ ...newer, text: "8" }]);
  });

  test("is written as the resolver left it, if that has merged into it", async () => {
    const { stored } = await conflict("merged", '{"a":1}', '{"b":2}');
    await lww().get("merged", { writeBack: true, resolve: resolvers.merge((a, b) => Object.assign(a as object, b)) });
    expect((await stored()).map(({ text: each }) => JSON.parse(each) as unknown)).toEqual([{ a: 1, b: 2 }]);
  });
});
