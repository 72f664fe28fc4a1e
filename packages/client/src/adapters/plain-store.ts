/** A bucket of either kind as other libraries expect a store: a key has one value, and the last write wins. */
import type { Bucket } from "../buckets/bucket.js";
import { bytes } from "../codecs/codecs.js";
import type { ConsistentBucket } from "../consistent/consistent-bucket.js";
import { ValidationError } from "../errors.js";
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
  readonly #watches = new Set<AbortController>();

  constructor(
    readonly options: AdapterOptions,
    readonly defaults: { readonly bucket: string; readonly contentType: string },
  ) {
    if (typeof options?.client !== "object")
      throw new TypeError("the adapter needs a client, such as { client: await connect(seeds) }");
    // The calls report a failed connection. Until the first one, it must not end the process as an unhandled rejection.
    Promise.resolve(options.client).catch(() => {});
  }

  get(key: string): Promise<Stored | undefined> {
    return this.#use<Stored | undefined>(({ bucket }) => bucket.get(key));
  }

  /** `ttl` in seconds, rounded up. Without one, the bucket's applies. */
  async set(key: string, value: Uint8Array, ttl: number | undefined): Promise<void> {
    await this.#use<unknown>((opened) => {
      const options = { ttl: Math.ceil(ttl ?? opened.ttl) };
      // A put would leave a sibling beside each value that another process has written.
      return opened.isConsistent
        ? opened.bucket.put(key, value, options)
        : opened.bucket.update(key, () => value, options);
    });
  }

  /** Like {@link set}, but only if the key has a value. Without `ttl`, the key keeps its expiry. */
  async replace(key: string, value: Uint8Array, ttl: number | undefined): Promise<void> {
    const change = (old: Uint8Array | undefined): Uint8Array => {
      if (old === undefined) throw IS_GONE;
      return value;
    };
    const options = { ttl: ttl && Math.ceil(ttl) };
    await this.#use<unknown>(({ bucket }) => bucket.update(key, change, options)).catch((error: unknown) => {
      if (error !== IS_GONE) throw error;
    });
  }

  /** Changes only the expiry. A delete at the same time wins. */
  async touch(key: string, ttl: number): Promise<void> {
    await this.#use<unknown>(({ bucket }) => bucket.touch(key, Math.ceil(ttl)));
  }

  async delete(key: string): Promise<void> {
    await this.#use<unknown>(({ bucket }) => bucket.delete(key));
  }

  async *keys(prefix: string): AsyncGenerator<string> {
    yield* (await this.#open()).bucket.keys({ prefix });
  }

  async *entries(prefix: string): AsyncGenerator<readonly [string, Uint8Array]> {
    // A list cannot be repeated once it has begun, so it asks for the bucket's kind first.
    const { bucket } = await this.#reopen();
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
  watch(prefix: string, onChange: (key: string, isDeleted: boolean) => void): Promise<() => void> {
    const ending = new AbortController();
    const { signal } = ending;
    const end = (): void => ending.abort();
    const reportAll = async (): Promise<void> => {
      for await (const key of this.keys(prefix)) if (!signal.aborted) onChange(key, false);
    };
    return new Promise((resolve, reject) => {
      let hasBegun = false;
      const follow = async ({ bucket }: Opened): Promise<void> => {
        for await (const event of bucket.watch({ prefix, signal })) {
          if (event.type === "change") onChange(event.key, event.deleted);
          // A reset often follows an outage, which the list may still meet. A second `ready` follows a change of the bucket's kind.
          else if (hasBegun) await untilAnswered(reportAll, { closed: signal });
          hasBegun = true;
          resolve(end);
        }
      };
      this.#watches.add(ending);
      void this.#use(follow)
        .catch((error: unknown) => {
          if (!hasBegun) reject(error);
          else if (!signal.aborted) warn("KVORUM_WATCH_ENDED", `a storage's watch has ended: ${String(error)}`);
        })
        .finally(() => {
          this.#watches.delete(ending);
          resolve(end);
        });
    });
  }

  endWatches(): void {
    for (const ending of this.#watches) ending.abort();
  }

  /** An empty bucket can be made consistent after this store has opened it. It then refuses `work`, which is repeated for the new kind. */
  async #use<T>(work: (opened: Opened) => Promise<T>): Promise<T> {
    const opened = await this.#open();
    try {
      return await work(opened);
    } catch (error) {
      if (opened.isConsistent || !(error instanceof ValidationError) || error.effect !== "none") throw error;
      const now = await this.#reopen();
      if (!now.isConsistent) throw error;
      return work(now);
    }
  }

  #reopen(): Promise<Opened> {
    this.#opening = undefined;
    return this.#open();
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
