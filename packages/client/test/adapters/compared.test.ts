// tier: more
/** Each adapter and its library's own store get the same random options and calls, and must answer alike (I531). */
import { promisify } from "node:util";
import { KvorumStore } from "@kvorum/client/express-session";
import { KeyvKvorum, type AdapterOptions } from "@kvorum/client/keyv";
import { kvorumDriver } from "@kvorum/client/unstorage";
import { Rng } from "@kvorum/core";
import session from "express-session";
import { Keyv } from "keyv";
import { createStorage, prefixStorage, restoreSnapshot, snapshot } from "unstorage";
import memoryDriver from "unstorage/drivers/memory";
import { expect, onTestFinished, test, type TestContext } from "vitest";
import { count } from "../../../core/test/counts.js";
import { Kvorum } from "../../src/handles/kvorum.js";
import { systemClock } from "../../src/base/system-clock.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import { collect } from "../typed/support.js";
import { loadKeyv6 } from "./keyv6.js";

type Pick = <T>(...choices: T[]) => T;
/** Sets a library up, with its own store if there are no `options`, and returns its calls. They draw their arguments with `pick`. */
type Library = (pick: Pick, options?: AdapterOptions) => Record<string, () => Promise<unknown>>;

const some = <T>(pick: Pick, draw: () => T): T[] => Array.from({ length: pick(0, 1, 3, 6) }, draw);
const VALUES = ["", "text", ":x", "ü😀", "1", 0, -1.5, false, null, [1, [2]], { a: 1, expires: 1 }];
/** Time moves in steps of 500 ms, so no call falls on the very end of a value. */
const TIMES = [undefined, undefined, 250, 750.5, 1_750, 3_600_250, -250, Infinity, 5e15];
const reversed = (text: string): string => Array.from(text).reverse().join("");
const stringify = (data: unknown) => ` ${JSON.stringify(data)}`;
const parse = JSON.parse;

const keyv =
  (version: 5 | 6, Cache: typeof Keyv): Library =>
  (pick, options) => {
    const form =
      version === 5
        ? pick({}, {}, { serialize: stringify, deserialize: parse }, { serialize: undefined, deserialize: undefined })
        : pick(
            {},
            { serialization: false },
            { serialization: { stringify, parse } },
            { compression: { compress: reversed, decompress: reversed } },
            { encryption: { encrypt: reversed, decrypt: reversed } },
          );
    const flags = { useKeyPrefix: pick(true, false), checkExpired: pick(true, false), throwOnErrors: true };
    const settings = { ...form, ...flags, namespace: pick(undefined, "n", "a:b"), ttl: pick(...TIMES) };
    const map = new Map();
    const open = () => new Cache({ ...settings, store: options ? new KeyvKvorum(options) : map });
    let cache = open();
    const key = () => pick("a", "b", "a:c", ":d", "é /?%", "__proto__");
    const value = () => pick(...VALUES, undefined, Buffer.of(0, 255));
    const ttl = () => pick(...TIMES, 0, NaN);
    const raw = () => ({ value: value(), expires: pick(undefined, 1, Date.now() + 750) });
    /** The Map of Keyv 5 counts an expired value as deleted, unless a read has removed it. */
    const swept = async <K>(keys: K): Promise<K> => cache.get(keys).then(() => keys);
    // Without serialization, Keyv 5 keeps an expiry of NaN, on which its own `get` and `has` disagree.
    const time = version === 5 && "serialize" in form ? () => pick(...TIMES, 0) : ttl;
    return {
      hook: async () => version === 5 && cache.hooks.addHandler("preSet", (data) => (data.ttl = 1_750)),
      restart: async () => void (cache = open()),
      set: () => cache.set(key(), value(), time()),
      setMany: () => cache.setMany(some(pick, () => ({ key: key(), value: value(), ttl: time() }))),
      get: () => cache[pick("get", "getRaw", "has")](key()),
      getMany: () => cache[pick("get", "getMany", "getManyRaw", "has", "hasMany")](some(pick, key)),
      delete: async () => cache.delete(await swept(key())),
      deleteMany: async () => cache.deleteMany(await swept(some(pick, key))),
      iterator: async () => new Map(await collect(cache.iterator())),
      end: () => cache[pick("clear", "disconnect")](),
      ...(version === 6 && {
        setRaw: () => cache.setRaw(key(), raw()),
        setManyRaw: () => cache.setManyRaw(some(pick, () => ({ key: key(), value: raw() }))),
      }),
    };
  };

const unstorage: Library = (pick, options) => {
  // The memory driver has no expiry, so no time here ends during a run.
  const ttl = () => ({ ttl: pick(undefined, 0, 86_400.5, Infinity, 1e12) });
  const own = { base: pick(undefined, "site", "a:b:"), ...ttl() };
  const mounted = createStorage().mount(pick("", "a"), options ? kvorumDriver({ ...options, ...own }) : memoryDriver());
  const storage = prefixStorage(mounted, pick("", "a"));
  const key = () => pick("a", "a:b", "/a/b/c", "a\\d?x=1", "ab", "a:é %");
  const base = () => pick(undefined, "a", "a:b", "z");
  const ofKey = {
    setItem: () => storage.setItem(key(), pick(...VALUES, undefined, new Date(0)), ttl()),
    removeItem: () => storage.removeItem(key()),
  };
  return {
    ...ofKey,
    unawaited: () => Promise.all([...some(pick, () => pick(...Object.values(ofKey))()), storage.getItem(key())]),
    get: () => storage[pick("getItem", "hasItem")](key()),
    setItems: () =>
      storage.setItems(
        some(pick, () => ({ key: key(), value: pick(...VALUES), options: ttl() })),
        ttl(),
      ),
    getItems: () => storage.getItems(some(pick, () => pick(key(), { key: key() }))),
    setItemRaw: () =>
      storage.setItemRaw("a:raw$", pick(Buffer.of(), Buffer.of(1, 0, 255).subarray(1), undefined), ttl()),
    getItemRaw: () => storage.getItemRaw("a:raw$"),
    setMeta: () => storage.setMeta(key(), { note: pick(...VALUES), mtime: new Date(1) }),
    getMeta: async () => ({ ...(await storage.getMeta(key(), pick(true, false))), size: 0, ttl: 0 }),
    removeMeta: () => storage[pick("removeMeta", "removeItem")](key(), { removeMeta: true }),
    getKeys: async () => (await storage.getKeys(base(), { maxDepth: pick(undefined, 0, 1) })).sort(),
    snapshot: () => snapshot(storage, base()),
    restore: () => restoreSnapshot(storage, { b: pick(...VALUES), e: 1 }, base()),
    clear: () => storage.clear(base()),
  };
};

const sessions: Library = (pick, options) => {
  const own = { prefix: pick(undefined, "", "app/"), ttl: pick(undefined, 0, 3_600.5, Infinity) };
  const store = options ? new KvorumStore({ ...options, ...own }) : new session.MemoryStore();
  const call = async (method: string, ...given: unknown[]) =>
    (await promisify(store[method]).call(store, ...given)) ?? null;
  const id = () => pick("a", "b", "é:/ ");
  const cookie = () => new session.Cookie({ maxAge: pick(...TIMES, 0), secure: pick(undefined, true) });
  const writes = {
    set: () => call("set", id(), { cookie: cookie(), user: pick(...VALUES) }),
    touch: () => call("touch", id(), { cookie: cookie(), user: "not stored" }),
    destroy: () => call("destroy", id()),
  };
  return {
    ...writes,
    unawaited: () => Promise.all([...some(pick, () => pick(...Object.values(writes))()), call("get", id())]),
    get: () => call("get", id()),
    whole: () => call(pick("all", "all", "length", "clear")),
    /** As a request, or the program by itself, reads a session and writes it back. */
    async rewrite() {
      const name = id();
      const data = await call(pick("get", "load"), name);
      if (pick(true, false)) data?.touch?.();
      if (data) await call(pick("set", "touch"), name, Object.assign(data, { user: pick(...VALUES) }));
      return call("get", name);
    },
  };
};

function picker(seed: number): Pick {
  const rng = new Rng(seed);
  return (...choices) => choices[rng.pick([...choices.keys()])];
}

const libraries = {
  "Keyv 5": async () => keyv(5, Keyv),
  "Keyv 6": async (context: TestContext) => keyv(6, await loadKeyv6(context)),
  unstorage: async () => unstorage,
  "express-session": async () => sessions,
};

test.for(Object.entries(libraries))("%s", async ([, load], context) => {
  const library = await load(context);
  let nowMs = Date.now();
  const now = Date.now;
  Date.now = () => nowMs;
  onTestFinished(() => void (Date.now = now));
  const node = await startMemoryNode({ ...systemClock, wallMs: () => nowMs, monotonicMs: () => nowMs });
  onTestFinished(() => node.close());
  const client = Kvorum.over(node, { timeout: 120_000 });
  for (let seed = 1; seed <= count(12, 300); seed++) {
    const pick = picker(seed + 1_000_000);
    const bucket = `seed-${seed}`;
    const kind = pick({ conflicts: "siblings" }, { conflicts: "lww" }, { consistency: "consistent" });
    await client.configure(bucket, { ...kind, ...pick({}, {}, { ordered: true }) });
    const ours = library(picker(seed), { client, bucket });
    const theirs = library(picker(seed));
    for (let step = 1; step <= 60; step++) {
      nowMs += pick(0, 0, 0, 500);
      const name = pick(...Object.keys(ours));
      expect(await ours[name](), `seed ${seed}, step ${step}: ${name}`).toEqual(await theirs[name]());
    }
  }
});
