/** `@kvorum/client/unstorage`: a driver for unstorage (docs/guide/adapters.md). */
import { PlainStore } from "@kvorum/client/internal";
import type { Driver } from "unstorage";
import { utf8 } from "#platform";
import { lasting } from "./adapters/changes.js";
import type { AdapterOptions } from "./adapters/client-source.js";

export interface KvorumDriverOptions extends AdapterOptions {
  /** Keys are stored as `base:key`, so that several storages can share a bucket. */
  readonly base?: string | undefined;
  /**
   * Seconds until an item expires, unless `setItem` has a `ttl`. With 0, it never expires. Default: the bucket's
   * configuration.
   */
  readonly ttl?: number | undefined;
}

interface Item {
  readonly key: string;
  readonly value?: unknown;
  readonly options?: { readonly ttl?: number } | undefined;
}

const contentType = "application/octet-stream";

/** Creates a driver for unstorage. Use it as `createStorage({ driver: kvorumDriver({ client }) })`. */
export function kvorumDriver(options: KvorumDriverOptions): Driver<KvorumDriverOptions> {
  const store = new PlainStore(options, "unstorage", ["base", "ttl"]);
  const prefix = options.base ? `${options.base.replace(/:$/, "")}:` : "";
  // `base` is the key prefix that unstorage asks to list or clear. For all keys of this driver, unstorage passes
  // undefined, although its types say that it passes a string.
  const under = (base: string | undefined): string => prefix + (base ?? "");
  const get = async (key: string): Promise<Buffer | null> => {
    const found = await store.get(prefix + key);
    return found === undefined ? null : Buffer.from(found.value);
  };
  const getText = async (key: string): Promise<string | null> => (await get(key))?.toString() ?? null;
  const set = async ({ key, value, options: own }: Item): Promise<void> =>
    store.write(prefix + key, { value: bytesOf(value), contentType, ...lasting(own?.ttl ?? options.ttl) });
  return {
    name: "kvorum",
    flags: { ttl: true },
    options,
    hasItem: async (key) => (await store.get(prefix + key)) !== undefined,
    getItem: getText,
    getItems: (items) => store.each(items, async ({ key }) => ({ key, value: await getText(key) })),
    getItemRaw: get,
    setItem: (key, value, own) => set({ key, value, options: own }),
    setItems: async (items) => void (await store.each(items, set)),
    setItemRaw: (key, value: unknown, own) => set({ key, value, options: own }),
    removeItem: (key) => store.write(prefix + key, undefined),
    async getMeta(key) {
      const found = await store.get(prefix + key);
      if (found === undefined) return null;
      const { value, expires } = found;
      return {
        size: value.length,
        ...(expires !== undefined && { ttl: Math.max(1, Math.ceil((expires - Date.now()) / 1000)) }),
      };
    },
    async getKeys(base) {
      const keys: string[] = [];
      for await (const key of store.keys(under(base))) keys.push(key.slice(prefix.length));
      return keys;
    },
    clear: (base) => store.deleteAll(store.keys(under(base))),
    dispose: () => store.finish(),
    watch: (callback) =>
      store.watch(prefix, (key, isDeleted) => callback(isDeleted ? "remove" : "update", key.slice(prefix.length))),
  };
}

/**
 * Converts a value to bytes. They are always a copy, because the program may reuse its buffer while the write is still
 * waiting.
 */
function bytesOf(value: unknown): Uint8Array {
  if (typeof value === "string") return utf8(value);
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
  if (value instanceof ArrayBuffer) return new Uint8Array(value).slice();
  throw new TypeError("a raw item is a string or bytes; use setItem for other values");
}
