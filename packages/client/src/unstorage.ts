/** `@kvorum/client/unstorage`: a driver for unstorage (docs/guide/adapters.md). */
import type { Driver } from "unstorage";
import { PlainStore, type AdapterOptions } from "./adapters/plain-store.js";
import { utf8 } from "./codecs/utf8.js";

export interface KvorumDriverOptions extends AdapterOptions {
  /** Keys are stored as `base:key`, so that several storages can share a bucket. */
  readonly base?: string | undefined;
  /** Seconds until an item expires, unless `setItem` has a `ttl`. Default: the bucket's configuration. */
  readonly ttl?: number | undefined;
}

/** `createStorage({ driver: kvorumDriver({ client }) })`. */
export function kvorumDriver(options: KvorumDriverOptions): Driver<KvorumDriverOptions> {
  const store = new PlainStore(options, { bucket: "unstorage", contentType: "application/octet-stream" });
  const prefix = options.base ? `${options.base.replace(/:$/, "")}:` : "";
  // Against its types, unstorage passes no base for a whole mount.
  const under = (base: string | undefined): string => prefix + (base ?? "");
  const get = async (key: string): Promise<Buffer | null> => {
    const found = await store.get(prefix + key);
    return found === undefined ? null : Buffer.from(found.value);
  };
  const set = (key: string, value: unknown, each?: { readonly ttl?: number }): Promise<void> =>
    store.set(prefix + key, bytesOf(value), each?.ttl ?? options.ttl);
  return {
    name: "kvorum",
    flags: { ttl: true },
    options,
    hasItem: async (key) => (await store.get(prefix + key)) !== undefined,
    getItem: async (key) => (await get(key))?.toString() ?? null,
    getItemRaw: get,
    setItem: set,
    setItemRaw: set,
    removeItem: (key) => store.delete(prefix + key),
    async getMeta(key) {
      const found = await store.get(prefix + key);
      if (found === undefined) return null;
      const { value, expires } = found;
      return { size: value.length, ...(expires !== undefined && { ttl: Math.ceil((expires - Date.now()) / 1000) }) };
    },
    async getKeys(base) {
      const keys: string[] = [];
      for await (const key of store.keys(under(base))) keys.push(key.slice(prefix.length));
      return keys;
    },
    clear: (base) => store.clear(under(base)),
    dispose: () => store.endWatches(),
    watch: (callback) =>
      store.watch(prefix, (key, isDeleted) => callback(isDeleted ? "remove" : "update", key.slice(prefix.length))),
  };
}

function bytesOf(value: unknown): Uint8Array {
  if (typeof value === "string") return utf8(value);
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  throw new TypeError("a raw item is a string or bytes; use setItem for other values");
}
