/** `@kvorum/client/keyv`: a store for Keyv (docs/guide/adapters.md). */
import { EventEmitter } from "node:events";
import type { KeyvStoreAdapter, StoredData } from "keyv";
import { PlainStore, type AdapterOptions } from "./adapters/plain-store.js";
import { strictText, utf8 } from "./codecs/utf8.js";

export type { AdapterOptions };

/** `new Keyv(new KeyvKvorum({ client }))`. Each Keyv needs a store of its own, because it sets the store's namespace. */
export class KeyvKvorum extends EventEmitter implements KeyvStoreAdapter {
  /** Keyv offers `iterator()` only for the dialects that it knows by name. */
  readonly opts: Record<string, unknown> = { dialect: "etcd", url: "" };
  namespace: string | undefined;
  readonly #store: PlainStore;

  constructor(options: AdapterOptions) {
    super();
    this.#store = new PlainStore(options, { bucket: "keyv", contentType: "text/plain; charset=utf-8" });
  }

  async get<Value>(key: string): Promise<StoredData<Value> | undefined> {
    const found = await this.#store.get(key);
    return found && (strictText.decode(found.value) as StoredData<Value>);
  }

  /** Keyv hides the value after `ttlMs`, and the cluster removes it at the next whole second. */
  async set(key: string, value: unknown, ttlMs?: number): Promise<void> {
    if (typeof value !== "string") throw new TypeError("KeyvKvorum stores text: Keyv's `serialize` must give a string");
    await this.#store.set(key, utf8(value), ttlMs === undefined ? undefined : Math.max(1, ttlMs / 1000));
  }

  /** Whether the key had a value. */
  async delete(key: string): Promise<boolean> {
    if ((await this.#store.get(key)) === undefined) return false;
    await this.#store.delete(key);
    return true;
  }

  /** Deletes the keys of the namespace. */
  clear(): Promise<void> {
    return this.#store.clear(prefixOf(this.namespace));
  }

  async *iterator(namespace?: string): AsyncGenerator<string[], void> {
    for await (const [key, value] of this.#store.entries(prefixOf(namespace))) yield [key, strictText.decode(value)];
  }
}

function prefixOf(namespace: string | undefined): string {
  return namespace ? `${namespace}:` : "";
}
