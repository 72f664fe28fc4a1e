/** The types of the `tx` object that `kv.transaction` passes to its function, and of its options. */
import type { Duration } from "../../base/durations.js";
import type { CallOptions } from "../../options/buckets.js";
import type { ConsistentItems } from "../consistent-collection.js";
import type { ConsistentBucket } from "../consistent-bucket.js";
import type { Key } from "../../base/key.js";

/**
 * Reads and writes up to 100 keys in strongly consistent buckets, or items in their collections. It is valid until the
 * transaction's function has ended.
 */
export interface Transaction {
  /**
   * Returns the key's value, or undefined if it has none. All reads in one run of the function see the same snapshot,
   * plus the transaction's own writes. Reads that begin together, as in `Promise.all`, share one request.
   */
  get<T>(bucket: ConsistentBucket<T>, key: Key): Promise<T | undefined>;
  // `T` is inferred from `get` alone, because the collection's `put` would suggest a schema's input type.
  get<T>(
    collection: Pick<ConsistentItems<T>, "get"> & NoInfer<ConsistentItems<T>>,
    sort: string,
  ): Promise<T | undefined>;
  /**
   * Writes the value when the transaction commits. Without `ttl` and `expires`, a value that the function has already
   * read or written passes its expiry on to the new one, as in `update`. Any other key, including one that the function
   * has deleted or found missing, gets the bucket's time to live.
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
  /** Deletes the key when the transaction commits. */
  delete<T>(bucket: ConsistentBucket<T>, key: Key): void;
  delete<T>(collection: ConsistentItems<T>, sort: string): void;
}

export interface TransactionPutOptions {
  /** Seconds until the value expires; 0: never. */
  readonly ttl?: Duration | undefined;
  /** When the value expires, in milliseconds since the epoch. Use it in place of `ttl`. */
  readonly expires?: number | undefined;
}

/**
 * The options of `kv.transaction`. `timeout` covers all runs of the function, and is by default 30,000 ms, or the
 * client's timeout if that is longer. Each single request is limited by the client's timeout, but is retried if other
 * transactions were holding its keys, or if it is a commit whose outcome is unknown.
 */
export interface TransactionOptions extends CallOptions {}
