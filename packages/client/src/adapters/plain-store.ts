/** A bucket of either kind as other libraries expect a store: a key has one value, and the last write wins. */
import type { Bucket } from "../buckets/bucket.js";
import { bytes } from "../codecs/codecs.js";
import type { ConsistentBucket } from "../consistent/consistent-bucket.js";
import type { Kvorum } from "../kvorum.js";
import { untilAnswered } from "../passing.js";
import { warn } from "../warnings.js";

export interface AdapterOptions {
  /** Connected, embedded or fake. It stays open until your program closes it. */
  readonly client: Kvorum<boolean> | Promise<Kvorum<boolean>>;
  /** Default: the name of the library. */
  readonly bucket?: string | undefined;
  /** `true` makes the bucket consistent if it is empty, as `kv.consistentBucket` does. Default: the bucket is used as it is. */
  readonly consistent?: boolean | undefined;
}

export interface Stored {
  readonly value: Uint8Array;
  /** Milliseconds since the epoch. */
  readonly expires?: number;
}

interface Opened {
  readonly bucket: Bucket<Uint8Array> | ConsistentBucket<Uint8Array>;
  readonly isConsistent: boolean;
  /** The bucket's own time to live in seconds; 0 for none. */
  readonly ttl: number;
}

/** How many keys of a list are deleted at once. */
const PAGE_KEYS = 64;
/** Ends an update without a write. */
const IS_GONE = new Error("the key has no value");

export class PlainStore {
  #opening: Promise<Opened> | undefined;

  constructor(
    readonly options: AdapterOptions,
    readonly defaults: { readonly bucket: string; readonly contentType: string },
  ) {
    if (typeof options?.client !== "object")
      throw new TypeError("the adapter needs a client, such as { client: await connect(seeds) }");
    // The calls report a failed connection. Until the first one, it must not end the process as an unhandled rejection.
    Promise.resolve(options.client).catch(() => {});
  }

  async get(key: string): Promise<Stored | undefined> {
    return (await this.#open()).bucket.get(key);
  }

  /** `ttl` in seconds, rounded up. Without one, the bucket's applies. */
  async set(key: string, value: Uint8Array, ttl: number | undefined): Promise<void> {
    const opened = await this.#open();
    const options = { ttl: Math.ceil(ttl ?? opened.ttl) };
    // A put would leave a sibling beside each value that another process has written.
    if (opened.isConsistent) await opened.bucket.put(key, value, options);
    else await opened.bucket.update(key, () => value, options);
  }

  /** Like {@link set}, but only if the key has a value. */
  async replace(key: string, value: Uint8Array, ttl: number): Promise<void> {
    const { bucket } = await this.#open();
    const change = (old: Uint8Array | undefined): Uint8Array => {
      if (old === undefined) throw IS_GONE;
      return value;
    };
    await bucket.update(key, change, { ttl: Math.ceil(ttl) }).catch((error: unknown) => {
      if (error !== IS_GONE) throw error;
    });
  }

  /** Changes only the expiry. A delete at the same time wins. */
  async touch(key: string, ttl: number): Promise<void> {
    await (await this.#open()).bucket.touch(key, Math.ceil(ttl));
  }

  async delete(key: string): Promise<void> {
    await (await this.#open()).bucket.delete(key);
  }

  async *keys(prefix: string): AsyncGenerator<string> {
    yield* (await this.#open()).bucket.keys({ prefix });
  }

  async *entries(prefix: string): AsyncGenerator<readonly [string, Uint8Array]> {
    const { bucket } = await this.#open();
    // The adapters write no sort keys.
    for await (const { key, sort, value } of bucket.entries({ prefix })) if (!sort) yield [key, value];
  }

  async clear(prefix: string): Promise<void> {
    const page: string[] = [];
    const deletePage = (): Promise<unknown> => Promise.all(page.splice(0).map((key) => this.delete(key)));
    for await (const key of this.keys(prefix)) if (page.push(key) === PAGE_KEYS) await deletePage();
    await deletePage();
  }

  /** Resolves when the watch has begun, with the function that ends it. After a reset, each key counts as changed. */
  async watch(prefix: string, onChange: (key: string, isDeleted: boolean) => void): Promise<() => void> {
    const ending = new AbortController();
    const events = (await this.#open()).bucket.watch({ prefix, signal: ending.signal });
    await events.next();
    const reportAll = async (): Promise<void> => {
      for await (const key of this.keys(prefix)) if (!ending.signal.aborted) onChange(key, false);
    };
    const follow = async (): Promise<void> => {
      for await (const event of events) {
        if (event.type === "change") onChange(event.key, event.deleted);
        // A reset often follows an outage, which the list may still meet.
        else if (event.type === "reset") await untilAnswered(reportAll, { closed: ending.signal });
      }
    };
    follow().catch((error: unknown) => {
      if (!ending.signal.aborted) warn("KVORUM_WATCH_ENDED", `a storage's watch has ended: ${String(error)}`);
    });
    return () => ending.abort();
  }

  /** Asks for the bucket's kind once, and again after a failure. */
  #open(): Promise<Opened> {
    return (this.#opening ??= this.#ask().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    }));
  }

  async #ask(): Promise<Opened> {
    const { bucket: name = this.defaults.bucket, consistent } = this.options;
    const client = await this.options.client;
    const { consistency, ttl = 0 } = await client.configuration(name);
    const isConsistent = consistent === true || consistency === "consistent";
    const codec = bytes(this.defaults.contentType);
    const bucket = isConsistent ? client.consistentBucket(name, { codec }) : client.lastWriteBucket(name, codec);
    return { bucket, isConsistent, ttl };
  }
}
