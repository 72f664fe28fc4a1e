/** `@kvorum/client/keyv`: a store for Keyv 5 and 6 (docs/guide/adapters.md). */
import { EventEmitter } from "node:events";
import { PlainStore } from "@kvorum/client/internal";
import type { Stored } from "./adapters/changes.js";
import type { AdapterOptions } from "./adapters/client-source.js";
import { isForeign, markOf, Refusals } from "./adapters/keyv-namespaces.js";
import { draftOf, valueIn } from "./adapters/keyv-values.js";

export type { AdapterOptions };

export interface KeyvKvorumOptions extends AdapterOptions {
  /** For Keyv 6: stands between namespace and key. Default: `::`, as in its own store. With `:` it finds the keys of Keyv 5. */
  readonly namespaceSeparator?: string | undefined;
}

/** Where the two versions declare types that no other one satisfies together. */
// oxlint-disable-next-line typescript/no-explicit-any
type OfEither = any;

interface KeyvEntry {
  readonly key: string;
  readonly value: unknown;
  /** Keyv 5: milliseconds from now. */
  readonly ttl?: number | undefined;
  /** Keyv 6: milliseconds since the epoch. */
  readonly expires?: number | undefined;
}

/**
 * `new Keyv(new KeyvKvorum({ client }))`. Each Keyv needs a store of its own, because it sets the store's namespace. If several
 * share one, the store refuses the writes whose namespace it cannot tell.
 *
 * The versions call the same methods with other meanings, and a project may have both. The store tells them apart by what a Keyv reads when it gets its
 * store: 5 reads `opts`, and 6 `capabilities`.
 */
export class KeyvKvorum extends EventEmitter {
  readonly #refusals = new Refusals();
  readonly #store: PlainStore;
  readonly #separator: string;
  /** Keyv 5 offers `iterator()` only for the dialects that it knows by name. */
  readonly #opts = { dialect: "etcd", url: "" };
  #version: 5 | 6 | undefined;
  /** Whether keys have come without their namespace, as with `useKeyPrefix: false` of Keyv 5. Undefined before the first key. */
  #hasBareKeys: boolean | undefined;
  #namespace: string | undefined;
  /** Keyv 5 sets the namespace and then reads `opts`. Until that read, the change may be the first Keyv's own. */
  #change: { readonly from: string | undefined } | undefined;
  /** How many Keyv have taken this store. */
  #users = 0;
  /** Their namespaces, if there is more than one Keyv. */
  readonly #shared = new Set<string | undefined>();

  constructor(options: KeyvKvorumOptions) {
    super();
    this.#store = new PlainStore(options, "keyv");
    this.#separator = options.namespaceSeparator ?? "::";
  }

  get namespace(): string | undefined {
    return this.#namespace;
  }

  /** @throws ValidationError if another Keyv 6 uses the store, whose keys would move to the new namespace */
  set namespace(namespace: string | undefined) {
    if (this.#users > 1 && namespace !== this.#namespace) {
      if (this.#version === 6) throw this.#refusals.of("KVORUM_KEYV_SHARED");
      this.#shared.add(this.#namespace).add(namespace);
    }
    this.#change = { from: this.#namespace };
    this.#namespace = namespace;
  }

  get opts(): Record<string, unknown> {
    this.#version ??= 5;
    if (this.#change && ++this.#users > 1) this.#shared.add(this.#change.from).add(this.#namespace);
    this.#change = undefined;
    // Keyv 5 skips its hooks for a store with this method, and up to 5.5.0 also the namespace. Its single calls are paced just the same.
    if (this.#version === 5) Object.assign(this, { setMany: undefined });
    return this.#opts;
  }

  get capabilities(): OfEither {
    this.#version ??= 6;
    this.#users++;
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
  async setMany(entries: readonly KeyvEntry[]): Promise<OfEither> {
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
    if (this.#shared.size > 1) throw this.#refusals.of("KVORUM_KEYV_SHARED");
    await this.#store.deleteAll(keysIn(this.#entries(this.namespace)));
  }

  async *iterator(namespace = this.namespace): AsyncGenerator<OfEither[], void> {
    // Keyv's own test suite lists a shared store through its newest Keyv, whose namespace this is.
    if (this.#shared.size > 1) this.#refusals.warn("KVORUM_KEYV_SHARED");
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

  readonly #get = async (key: string): Promise<unknown> => {
    const { name, namespace } = this.#placeOf(key);
    const stored = await this.#store.get(name);
    return this.#isForeign(name, stored, namespace) ? undefined : valueIn(stored);
  };

  readonly #set = async ({ key, value, ttl, expires }: KeyvEntry): Promise<true> => {
    const ttlMs = typeof expires === "number" ? expires - Date.now() : Number(ttl) || undefined;
    const { name, namespace, isBare } = this.#placeOf(key);
    // The keys of the namespace `a:b` begin like those of `a`.
    const isNested = namespace?.includes(this.#ownSeparator) === true;
    const draft = draftOf(value, ttlMs, isBare || isNested ? markOf(namespace) : "");
    const unlessTaken = (old: Stored | undefined): typeof draft => {
      if (this.#isForeign(name, old, namespace) && valueIn(old) !== undefined)
        throw this.#refusals.of("KVORUM_KEYV_TAKEN");
      return draft;
    };
    await this.#store.write(name, isBare ? unlessTaken : draft);
    return true;
  };

  readonly #delete = async (key: string): Promise<boolean> => {
    const { name, namespace } = this.#placeOf(key);
    let last: Stored | undefined;
    await this.#store.write(name, (old) => {
      const isSpared = this.#isForeign(name, old, namespace);
      last = isSpared ? undefined : old;
      return isSpared ? old : undefined;
    });
    return valueIn(last) !== undefined;
  };

  async *#entries(namespace: string | undefined): AsyncGenerator<readonly [string, Stored]> {
    const prefix = this.#prefixOf(namespace);
    const mark = markOf(namespace);
    const mayHaveBareKeys = this.#version !== 6 && this.#hasBareKeys !== false;
    for await (const [key, stored] of this.#store.entries(mayHaveBareKeys ? "" : prefix))
      if (key.startsWith(prefix) ? !this.#isForeign(key, stored, namespace) : stored.contentType.endsWith(mark))
        yield [key, stored];
  }

  /** A Keyv without a namespace covers the whole bucket. */
  #isForeign(name: string, stored: Stored | undefined, namespace: string | undefined): boolean {
    return stored !== undefined && !!namespace && isForeign(name, stored, namespace, this.#prefixOf(namespace));
  }

  /** The stored key and its namespace. Keyv 5 adds the namespace itself, unless it has `useKeyPrefix: false`. */
  #placeOf(key: string): { name: string; namespace: string | undefined; isBare: boolean } {
    if (this.#shared.size > 1) {
      const fitting = [...this.#shared].filter((each) => key.startsWith(this.#prefixOf(each)));
      if (fitting.length === 0 || this.#version === 6) throw this.#refusals.of("KVORUM_KEYV_SHARED");
      const namespace = fitting.reduce((a = "", b = "") => (a.length > b.length ? a : b));
      return { name: key, namespace, isBare: false };
    }
    const prefix = this.#prefixOf(this.namespace);
    const name = this.#version === 6 ? prefix + key : key;
    const isBare = !name.startsWith(prefix);
    this.#hasBareKeys ||= isBare;
    return { name, namespace: this.namespace, isBare };
  }

  get #ownSeparator(): string {
    return this.#version === 6 ? this.#separator : ":";
  }

  #prefixOf(namespace: string | undefined): string {
    return namespace ? namespace + this.#ownSeparator : "";
  }
}

async function* keysIn(entries: AsyncIterable<readonly [string, Stored]>): AsyncGenerator<string> {
  for await (const [key] of entries) yield key;
}
