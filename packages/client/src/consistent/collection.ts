/** The items of one key in a bucket that is consistent and ordered. Each call is the bucket's own, for the item with that sort key. */
import type { MergePatch, Operations } from "../buckets/patch.js";
import { rangeOf, type Sorted } from "../buckets/value-lists.js";
import { itemOf } from "../key.js";
import type { ConsistentBucket } from "./consistent-bucket.js";
import type {
  ConsistentDeleteOptions,
  ConsistentPatchOptions,
  ConsistentPutOptions,
  ConsistentRangeOptions,
  ConsistentReadOptions,
  ConsistentUpdateOptions,
  Versioned,
  VersionWritten,
} from "./options.js";

/** Create it with `bucket.collection(key)`, which sends nothing. Each item has its own version and expiry. */
export class ConsistentCollection<T> {
  /** @internal */
  readonly bucket: ConsistentBucket<T>;

  /** @internal */
  constructor(
    bucket: ConsistentBucket<T>,
    readonly key: string,
  ) {
    this.bucket = bucket;
  }

  /** As {@link ConsistentBucket.get}. */
  async get(sort: string, options?: ConsistentReadOptions): Promise<Versioned<T> | undefined> {
    return await this.bucket.get(itemOf(this.key, sort), options);
  }

  /** As {@link ConsistentBucket.put}. */
  async put(sort: string, value: T, options?: ConsistentPutOptions): Promise<VersionWritten> {
    return await this.bucket.put(itemOf(this.key, sort), value, options);
  }

  /** As {@link ConsistentBucket.delete}. */
  async delete(sort: string, options?: ConsistentDeleteOptions): Promise<void> {
    return await this.bucket.delete(itemOf(this.key, sort), options);
  }

  /** As {@link ConsistentBucket.update}. */
  async update(
    sort: string,
    change: (current: T | undefined) => T | Promise<T>,
    options?: ConsistentUpdateOptions,
  ): Promise<Versioned<T>> {
    return await this.bucket.update(itemOf(this.key, sort), change, options);
  }

  /** As {@link ConsistentBucket.patch}. */
  async patch(
    sort: string,
    patch: Operations | MergePatch<T>,
    options?: ConsistentPatchOptions,
  ): Promise<Versioned<T>> {
    return await this.bucket.patch(itemOf(this.key, sort), patch, options);
  }

  /** As {@link ConsistentBucket.touch}. */
  async touch(
    sort: string,
    ttl: number,
    options?: Omit<ConsistentUpdateOptions, "ttl">,
  ): Promise<VersionWritten | undefined> {
    return await this.bucket.touch(itemOf(this.key, sort), ttl, options);
  }

  /**
   * Lists items in the order of their sort keys' UTF-8 bytes, each with what `get` would give. It shows every write that was answered before it began, but is
   * no snapshot: an item that is written meanwhile may or may not appear.
   */
  async *range(options: ConsistentRangeOptions = {}): AsyncGenerator<Sorted<Versioned<T>>, void> {
    const { registers } = this.bucket;
    const each = await registers.listing("consistent range", options, true);
    yield* rangeOf(registers.sourceFor(each), this.key, each);
  }
}
