// tier: more
/** What the libraries' own stores never meet: a cluster that is far away, refuses, starts late, or changes its settings (I532). */
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { bytes, connect, json, KvorumError, UnreachableError } from "@kvorum/client";
import { KvorumStore } from "@kvorum/client/express-session";
import { RawClient } from "@kvorum/client/internal";
import { KeyvKvorum } from "@kvorum/client/keyv";
import { kvorumDriver } from "@kvorum/client/unstorage";
import { Keyv } from "keyv";
import { createStorage } from "unstorage";
import { expect, onTestFinished, test, vi } from "vitest";
import { Kvorum } from "../../src/handles/kvorum.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import { linked } from "../linked.js";
import { collect, fake } from "../typed/support.js";
import { loadKeyv6 } from "./keyv6.js";

const storageOn = (client, more = {}) => createStorage({ driver: kvorumDriver({ client, bucket: "b", ...more }) });
const keyvOn = (client, settings = {}) => new Keyv({ store: new KeyvKvorum({ client, bucket: "b" }), ...settings });
const callsOf = (store: KvorumStore) => ["get", "set", "touch"].map((call) => promisify(store[call].bind(store)));
const items = (length: number) => Array.from({ length }, (_, value) => ({ key: `k${value}`, value }));

test.each([
  ["setMany", (client) => keyvOn(client).setMany(items(5_000))],
  ["setItems", (client) => storageOn(client).setItems(items(5_000))],
])("%s stores thousands over a slow link", async (_, store) => {
  const client = await linked(() => delay(50));
  await store(client);
  expect(await collect(client.bucket("b", { codec: bytes() }).keys({ pageSize: 1_000 }))).toHaveLength(5_000);
});

test("a refusal is neither a miss nor a success, and ends a long list of keys", async (context) => {
  const Keyv6 = await loadKeyv6(context);
  let requests = 0;
  const client = await linked(() => Promise.reject(new KvorumError("forbidden", `refusal ${++requests}`)));
  const five = keyvOn(client);
  const six = new Keyv6(new KeyvKvorum({ client }));
  const storage = storageOn(client);
  for (const cache of [five, six]) {
    for (const call of ["getMany", "getManyRaw", "hasMany"])
      await expect(cache[call](["k"])).rejects.toThrow("refusal");
    await expect(cache.has("k")).rejects.toThrow("refusal");
  }
  const heard = vi.fn();
  five.on("error", heard);
  expect([await five.get("k"), await five.setMany(items(1)), await five.deleteMany(["k"])]).toEqual([
    undefined,
    [false],
    false,
  ]);
  expect(heard).toHaveBeenCalledTimes(3);
  await expect(storage.getItems(["k"])).rejects.toThrow("refusal");
  await expect(storage.setItems(items(5_000))).rejects.toThrow("refusal");
  expect(requests).toBeLessThan(500);
});

test("a value that is too large fails alone, also if a later write replaces it", async () => {
  const storage = storageOn(await fake());
  const large = "x".repeat(2 ** 21);
  const ends = await Promise.allSettled([large, 1, large].map((value) => storage.setItem("k", value)));
  expect(ends.map(({ status }) => status)).toEqual(["rejected", "fulfilled", "rejected"]);
  await expect(storage.setItems([{ key: "k", value: large }, ...items(300)])).rejects.toMatchObject({
    code: "too-large",
  });
  expect([await storage.getItem("k"), await storage.getItem("k299")]).toEqual([1, 299]);
});

test.each([false, true])("a write gets the bucket's TTL of that moment (consistent: %s)", async (consistent) => {
  const client = await fake();
  const storage = storageOn(client, { consistent });
  const cache = keyvOn(client);
  await storage.setItem("k", 0);
  for (const ttl of [7_200, 0, 3_600]) {
    await client.configure("b", { ttl });
    await Promise.all([storage.setItem("k", 1), cache.set("k", 1), cache.set("ever", 1, Infinity)]);
    for (const key of ["k", "keyv:k"]) expect((await storage.getMeta(key)).ttl ?? 0).toBeCloseTo(ttl, -3);
    expect(Object.keys(await storage.getMeta("keyv:ever"))).toEqual(["size"]);
  }
});

test("follows a consistent bucket that is deleted, and comes back as an available one", async () => {
  const client = await fake();
  await client.configure("b", { consistency: "consistent" });
  const storage = storageOn(client);
  await storage.setItem("k", 1);
  await client.deleteBucket("b");
  await storageOn(client, { consistent: false }).setItem("k", 2);
  expect(await storage.getItem("k")).toBe(2);
});

test.each(["promise", "function"])("connects when the cluster has come, once for all adapters: a %s", async (kind) => {
  const dial = vi.spyOn(RawClient, "connect").mockImplementation(() => Promise.reject(new UnreachableError("away")));
  onTestFinished(() => dial.mockRestore());
  const client = kind === "promise" ? connect("seed.invalid:1") : () => connect("seed.invalid:1");
  const storage = storageOn(client);
  const cache = keyvOn(client);
  const seen = vi.fn();
  const watching = storage.watch(seen);
  await expect(storage.getItem("k")).rejects.toThrow("away");
  const node = await startMemoryNode();
  onTestFinished(() => storage.dispose().then(() => node.close()));
  dial.mockClear().mockResolvedValue(node as never);
  await watching;
  await cache.set("k", 1);
  await expect.poll(() => seen.mock.lastCall, { timeout: 60_000 }).toEqual(["update", "keyv:k"]);
  expect(dial).toHaveBeenCalledOnce();
});

test("a listener that throws does not end the watch", async () => {
  const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warned.mockRestore());
  const storage = storageOn(await fake());
  onTestFinished(await storage.watch((_, key) => expect.fail(key)));
  for (const key of ["first", "second"]) {
    await storage.setItem(key, 1);
    await expect.poll(() => warned.mock.lastCall?.[0], { timeout: 60_000 }).toContain(key);
  }
});

test("Keyv: clear spares other namespaces, also without key prefixes, and version 6 can read the keys of 5", async (context) => {
  const Keyv6 = await loadKeyv6(context);
  const client = await fake();
  const bare = (namespace: string) => keyvOn(client, { namespace, useKeyPrefix: false });
  await Promise.all([bare("one").set("a", 1), bare("two").set("b", 2), keyvOn(client).set("c", 3)]);
  await bare("one").clear();
  expect((await storageOn(client).getKeys()).sort()).toEqual(["b", "keyv:c"]);
  const store = new KeyvKvorum({ client, bucket: "b", namespaceSeparator: ":" });
  expect(await new Keyv6({ store, namespace: "keyv" }).get("c")).toBe(3);
});

test("express-session: a live key whose stored cookie has expired stays when it is read and written back", async () => {
  const client = await fake();
  const [get, set, touch] = callsOf(new KvorumStore({ client, bucket: "b", consistent: false }));
  for (const [id, write] of Object.entries({ set, touch })) {
    const data = { cookie: { expires: new Date(Date.now() - 1_000).toISOString() }, user: "ann" };
    await client.bucket("b", { codec: json() }).put(`sess:${id}`, data, { ttl: 3_600 });
    await write(id, await get(id));
    expect(await get(id)).toMatchObject({ user: "ann" });
  }
});

test.each([false, true])(
  "express-session: a touch undoes no write of another process (consistent: %s)",
  async (consistent) => {
    const between: (() => unknown)[] = [];
    const client = await linked(() => between.pop()?.());
    const [own, other] = [1, 2].map(() => new KvorumStore({ client, consistent }));
    const [get, , touch] = callsOf(own);
    const [, set] = callsOf(other);
    await set("s", { cookie: {}, user: "ann" });
    between.push(() => set("s", { cookie: {}, user: "bob" }));
    await touch("s", { cookie: { path: "/a" } });
    expect(await get("s")).toMatchObject({ user: "bob" });
    between.push(() => promisify(other.destroy.bind(other))("s"));
    await touch("s", { cookie: { path: "/b" } });
    expect(await get("s")).toBeNull();
  },
);

test("express-session: a logout wins over a concurrent save of another process", async () => {
  const between: (() => unknown)[] = [];
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const get = node.get.bind(node);
  node.get = (...given) => get(...given).finally(() => between.pop()?.());
  const [own, other] = [1, 2].map(
    () => new KvorumStore({ client: Kvorum.over(node, { timeout: 60_000 }), consistent: false }),
  );
  const [read, set] = callsOf(own);
  await set("s", { cookie: {}, user: "ann" });
  between.push(() => promisify(other.destroy.bind(other))("s"));
  await set("s", { cookie: {}, user: "ann", views: 2 });
  expect([between, await read("s")]).toEqual([[], null]);
  await set("s", { cookie: {}, user: "bob" });
  expect(await read("s")).toMatchObject({ user: "bob" });
});

test("express-session: a missing file does not look like a missing session", async () => {
  const client = Promise.reject(Object.assign(new Error("no ca.pem"), { code: "ENOENT" }));
  const [get] = callsOf(new KvorumStore({ client }));
  await expect(get("s")).rejects.not.toHaveProperty("code");
});
