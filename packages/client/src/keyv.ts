/** `@kvorum/client/keyv`: a store for Keyv 5 and 6 (docs/guide/adapters.md). */
import { EventEmitter } from "node:events";
import { PlainStore } from "@kvorum/client/internal";
import type { Stored } from "./adapters/changes.js";
import type { AdapterOptions } from "./adapters/client-source.js";
import { isForeign, markOf, Refusals } from "./adapters/keyv-namespaces.js";
import { draftOf, valueIn } from "./adapters/keyv-values.js";

export type { AdapterOptions };

export interface KeyvKvorumOptions extends AdapterOptions {
  /**
   * For Keyv 6: the text between the namespace and the key. Default: `::`. With `:`, the store finds the keys that Keyv
   * 5 has written.
   */
  readonly namespaceSeparator?: string | undefined;
}

/**
 * A type for the parameters and results that Keyv 5 and Keyv 6 declare so differently that no single type satisfies
 * both.
 */
// oxlint-disable-next-line typescript/no-explicit-any
type OfEither = any;

interface KeyvEntry {
  readonly key: string;
  readonly value: unknown;
  /** From Keyv 5: the time to live, in milliseconds. */
  readonly ttl?: number | undefined;
  /** From Keyv 6: the expiry, in milliseconds since the epoch. */
  readonly expires?: number | undefined;
}

/**
 * A store for Keyv. Use it as `new Keyv(new KeyvKvorum({ client }))`. Each Keyv instance needs a store of its own,
 * because it sets the store's namespace. If several share one, the store rejects the calls whose namespace it cannot
 * determine.
 *
 * Keyv 5 and 6 call the same methods with different meanings, and a project may have both. The store detects the
 * version by the property that Keyv reads when it is given the store: Keyv 5 reads `opts`, and Keyv 6 reads
 * `capabilities`.
 */
export class KeyvKvorum extends EventEmitter {
  readonly #refusals = new Refusals();
  readonly #store: PlainStore;
  readonly #separator: string;
  /**
   * Keyv 5 offers `iterator()` only for stores whose `opts.dialect` it knows by name, so this store claims to be etcd.
   */
  readonly #opts = { dialect: "etcd", url: "" };
  #version: 5 | 6 | undefined;
  /**
   * Whether Keyv has passed any key that lacks its namespace's prefix, as with `useKeyPrefix: false` of Keyv 5.
   * Undefined before the first key. Unless it is false, listing a namespace for Keyv 5 must scan the whole bucket.
   */
  #hasBareKeys: boolean | undefined;
  #namespace: string | undefined;
  /**
   * Helps to count the Keyv 5 instances that use this store. When Keyv 5 is given a store, it assigns `namespace`,
   * which sets this field, and then reads `opts`, which counts a new instance if the field is set, and clears it. An
   * assignment alone may only mean that the existing instance has changed its namespace. `from` is the namespace before
   * the assignment.
   */
  #change: { readonly from: string | undefined } | undefined;
  /** How many Keyv instances use this store. */
  #users = 0;
  /**
   * The namespaces of the Keyv instances that share this store. Keyv does not say which instance is calling, so for
   * Keyv 5 the store finds the namespace by matching these against the key's prefix. The set is empty while there is
   * only one instance.
   */
  readonly #shared = new Set<string | undefined>();

  constructor(options: KeyvKvorumOptions) {
    super();
    this.#store = new PlainStore(options, "keyv", ["namespaceSeparator"]);
    this.#separator = options.namespaceSeparator ?? "::";
  }

  get namespace(): string | undefined {
    return this.#namespace;
  }

  /**
   * Keyv calls this setter with its namespace.
   * @throws ValidationError if the namespace changes while several Keyv 6 instances use this store, because the other
   * instances would then read and write in the new namespace too.
   */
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
    // Hide `setMany` from Keyv 5. If a store has that method, Keyv 5 skips its own hooks, and up to 5.5.0 also omits
    // the namespace from the keys. Without the method, Keyv calls `set` for each key, and this store limits how many of
    // those writes run at once, as it does for `setMany`.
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
      // Emit the error here, because by default Keyv 5 treats a rejected `get` as a cache miss, and reports it to no
      // listener.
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

  /** Stores a value. `time` is a time to live for Keyv 5, and an expiration time for Keyv 6, both in milliseconds. */
  async set(key: string, value: unknown, time?: number): Promise<OfEither> {
    return this.#set(this.#version === 6 ? { key, value, expires: time } : { key, value, ttl: time });
  }

  /** Stores all entries. It rejects if any of them could not be stored. */
  async setMany(entries: readonly KeyvEntry[]): Promise<OfEither> {
    return this.#store.each(entries, this.#set);
  }

  /** Deletes a key, and returns whether it had a value. */
  async delete(key: string): Promise<boolean> {
    return this.#delete(key);
  }

  /**
   * Deletes the keys. For Keyv 5 it returns whether all of them had a value. For Keyv 6 it returns one boolean for each
   * key.
   */
  async deleteMany(keys: readonly string[]): Promise<OfEither> {
    const had = await this.#store.each(keys, this.#delete);
    return this.#version === 6 ? had : had.every(Boolean);
  }

  /**
   * Deletes the keys of the namespace, or all keys of the bucket if Keyv has no namespace.
   * @throws ValidationError if Keyv instances with different namespaces share this store.
   */
  async clear(): Promise<void> {
    if (this.#shared.size > 1) throw this.#refusals.of("KVORUM_KEYV_SHARED");
    await this.#store.deleteAll(keysIn(this.#entries(this.namespace)));
  }

  /**
   * Lists the entries of a namespace. Keyv 5 reads this property once, when it is given the store, so each instance has
   * a function of its own. But all of them pass the namespace that was set last, and filter the result by it. So in a
   * shared store, the function throws for instances with another namespace.
   */
  get iterator(): (namespace?: string) => AsyncGenerator<OfEither[], void> {
    const own = this.namespace;
    return (namespace = this.namespace) => this.#iterate(namespace, own);
  }

  async *#iterate(namespace: string | undefined, own: string | undefined): AsyncGenerator<OfEither[], void> {
    if (this.#shared.size > 1 && own !== this.namespace) throw this.#refusals.of("KVORUM_KEYV_SHARED");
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
    // The keys of the namespace `a:b` begin with the prefix of the namespace `a`, so a key alone does not always say
    // which namespace it belongs to. The values of such a nested namespace therefore carry a hash of the namespace's
    // name in their content type. So do values whose key has no namespace prefix (`isBare`).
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

  /**
   * Whether a stored value belongs to a namespace other than `namespace`. This is never so for a Keyv without a
   * namespace, which covers the whole bucket.
   */
  #isForeign(name: string, stored: Stored | undefined, namespace: string | undefined): boolean {
    return stored !== undefined && !!namespace && isForeign(name, stored, namespace, this.#prefixOf(namespace));
  }

  /**
   * Returns the key under which a Keyv key is stored (`name`), and its namespace. Keyv 5 adds the namespace prefix
   * itself, unless it has `useKeyPrefix: false`. `isBare` means that the stored key lacks the prefix.
   */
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
