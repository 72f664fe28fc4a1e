/** `@kvorum/client/keyv`: a store for Keyv 5 and 6 (docs/guide/adapters.md). */
import { createHash } from "node:crypto";
import { EventEmitter } from "node:events";
import { PlainStore } from "@kvorum/client/internal";
import type { Stored } from "./adapters/changes.js";
import type { AdapterOptions } from "./adapters/client-source.js";
import { draftOf, valueIn } from "./adapters/keyv-values.js";

export type { AdapterOptions };

export interface KeyvKvorumOptions extends AdapterOptions {
  /** For Keyv 6: stands between namespace and key. Default: `::`, as in its own store. With `:` it finds the keys of Keyv 5. */
  readonly namespaceSeparator?: string | undefined;
}

/** Where the two versions declare types that no other one satisfies together. */
// oxlint-disable-next-line typescript/no-explicit-any
type OfEither = any;

interface Entry {
  readonly key: string;
  readonly value: unknown;
  /** Keyv 5: milliseconds from now. */
  readonly ttl?: number | undefined;
  /** Keyv 6: milliseconds since the epoch. */
  readonly expires?: number | undefined;
}

/**
 * `new Keyv(new KeyvKvorum({ client }))`. Each Keyv needs a store of its own, because it sets the store's namespace.
 *
 * The versions call the same methods with other meanings, and a project may have both. The store tells them apart by what a Keyv reads when it gets its
 * store: 5 reads `opts`, and 6 `capabilities`.
 */
export class KeyvKvorum extends EventEmitter {
  namespace: string | undefined;
  readonly #store: PlainStore;
  readonly #separator: string;
  /** Keyv 5 offers `iterator()` only for the dialects that it knows by name. */
  readonly #opts = { dialect: "etcd", url: "" };
  #version: 5 | 6 | undefined;
  /** Whether keys have come without their namespace, as with `useKeyPrefix: false` of Keyv 5. Undefined before the first key. */
  #hasBareKeys: boolean | undefined;

  constructor(options: KeyvKvorumOptions) {
    super();
    this.#store = new PlainStore(options, "keyv");
    this.#separator = options.namespaceSeparator ?? "::";
  }

  get opts(): Record<string, unknown> {
    this.#version ??= 5;
    // Keyv 5 skips its hooks for a store with this method, and up to 5.5.0 also the namespace. Its single calls are paced just the same.
    if (this.#version === 5) Object.assign(this, { setMany: undefined });
    return this.#opts;
  }

  get capabilities(): OfEither {
    this.#version ??= 6;
    return { compatible: true, store: "keyvStorage", expires: this.#version === 6 };
  }

  async get<_Value>(key: string): Promise<OfEither> {
    try {
      return await this.#get(key);
    } catch (error) {
      // Keyv 5 would take it for a miss, and tell no listener.
      if (this.#version !== 6) this.emit("error", error);
      throw error;
    }
  }

  async getMany(keys: readonly string[]): Promise<OfEither[]> {
    return this.#store.each(keys, this.#get);
  }

  async has(key: string): Promise<boolean> {
    return (await this.#get(key)) !== undefined;
  }

  async hasMany(keys: readonly string[]): Promise<boolean[]> {
    return this.#store.each(keys, async (key) => (await this.#get(key)) !== undefined);
  }

  /** `time`: the `ttl` of Keyv 5, or the `expires` of Keyv 6. */
  async set(key: string, value: unknown, time?: number): Promise<OfEither> {
    return this.#set(this.#version === 6 ? { key, value, expires: time } : { key, value, ttl: time });
  }

  /** Rejects unless all are stored. */
  async setMany(entries: readonly Entry[]): Promise<OfEither> {
    return this.#store.each(entries, this.#set);
  }

  /** Whether the key had a value. */
  async delete(key: string): Promise<boolean> {
    return this.#delete(key);
  }

  /** For Keyv 5, whether all had a value; for Keyv 6, whether each had. */
  async deleteMany(keys: readonly string[]): Promise<OfEither> {
    const had = await this.#store.each(keys, this.#delete);
    return this.#version === 6 ? had : had.every(Boolean);
  }

  /** Deletes the keys of the namespace. */
  async clear(): Promise<void> {
    const { namespace } = this;
    const keys = this.#mayHaveBareKeys ? keysIn(this.#entries(namespace)) : this.#store.keys(this.#prefixOf(namespace));
    await this.#store.deleteAll(keys);
  }

  async *iterator(namespace = this.namespace): AsyncGenerator<OfEither[], void> {
    const hidden = this.#version === 6 ? this.#prefixOf(namespace).length : 0;
    for await (const [key, stored] of this.#entries(namespace)) {
      const value = valueIn(stored);
      if (value !== undefined) yield [key.slice(hidden), value];
    }
  }

  /** Waits for the writes that have begun. The client stays open. */
  async disconnect(): Promise<void> {
    await this.#store.finish();
  }

  readonly #get = async (key: string): Promise<unknown> => valueIn(await this.#store.get(this.#keyOf(key)));

  readonly #set = async ({ key, value, ttl, expires }: Entry): Promise<true> => {
    const ttlMs = typeof expires === "number" ? expires - Date.now() : Number(ttl) || undefined;
    const name = this.#keyOf(key);
    await this.#store.write(name, draftOf(value, ttlMs, this.#isBare(name) ? markOf(this.namespace) : ""));
    return true;
  };

  readonly #delete = async (key: string): Promise<boolean> => {
    let last: Stored | undefined;
    await this.#store.write(this.#keyOf(key), (old) => void (last = old));
    return valueIn(last) !== undefined;
  };

  async *#entries(namespace: string | undefined): AsyncGenerator<readonly [string, Stored]> {
    const [prefix, mark] = [this.#prefixOf(namespace), markOf(namespace)];
    for await (const [key, stored] of this.#store.entries(this.#mayHaveBareKeys ? "" : prefix))
      if (key.startsWith(prefix) || stored.contentType.endsWith(mark)) yield [key, stored];
  }

  get #mayHaveBareKeys(): boolean {
    return this.#version !== 6 && this.#hasBareKeys !== false;
  }

  /** Keyv 5 adds the namespace itself. */
  #keyOf(key: string): string {
    const name = (this.#version === 6 ? this.#prefixOf(this.namespace) : "") + key;
    this.#hasBareKeys ||= this.#isBare(name);
    return name;
  }

  #isBare(name: string): boolean {
    return !name.startsWith(this.#prefixOf(this.namespace));
  }

  #prefixOf(namespace: string | undefined): string {
    return namespace ? namespace + (this.#version === 6 ? this.#separator : ":") : "";
  }
}

/** A key that does not name its namespace has it in its content type, so that `clear` finds it, and spares those of others. */
function markOf(namespace: string | undefined): string {
  return `; namespace=${createHash("sha256").update(String(namespace)).digest("hex").slice(0, 16)}`;
}

async function* keysIn(entries: AsyncIterable<readonly [string, Stored]>): AsyncGenerator<string> {
  for await (const [key] of entries) yield key;
}
