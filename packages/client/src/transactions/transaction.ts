/** What the function of `kv.transaction` works with. */
import type { Duration } from "../buckets/durations.js";
import type { CallOptions } from "../buckets/options.js";
import type { ConsistentItems } from "../consistent/collection.js";
import type { ConsistentBucket } from "../consistent/consistent-bucket.js";
import type { Key } from "../base/key.js";

/** Reads and writes of up to 100 keys in consistent buckets, or of items in their collections. It is valid until the function has ended. */
export interface Transaction {
  /**
   * The key's value, or undefined. All reads of one run show the same moment, and the transaction's own writes. Reads that begin together,
   * as in `Promise.all`, share one request.
   */
  get<T>(bucket: ConsistentBucket<T>, key: Key): Promise<T | undefined>;
  get<T>(collection: ConsistentItems<T>, sort: string): Promise<T | undefined>;
  /**
   * Writes the value when the function has ended. Without `ttl` and `expires`, a value that the function has read or written keeps its
   * expiry, as in `update`, and any other gets the bucket's.
   */
  put<T, In = never>(
    bucket: ConsistentBucket<T, In>,
    key: Key,
    value: NoInfer<T | In>,
    options?: TransactionPutOptions,
  ): void;
  put<T, In = never>(
    collection: ConsistentItems<T, In>,
    sort: string,
    value: NoInfer<T | In>,
    options?: TransactionPutOptions,
  ): void;
  /** Deletes the key when the function has ended. */
  delete<T>(bucket: ConsistentBucket<T>, key: Key): void;
  delete<T>(collection: ConsistentItems<T>, sort: string): void;
}

export interface TransactionPutOptions {
  /** Seconds until the value expires; 0: never. */
  readonly ttl?: Duration | undefined;
  /** In place of `ttl`: milliseconds since the epoch. */
  readonly expires?: number | undefined;
}

/** `timeout` covers all runs of the function, and is 30,000 ms by default. Each request in it has at most the client's timeout, but is repeated if other transactions have held its keys, or if its outcome is unknown. */
export interface TransactionOptions extends CallOptions {}
