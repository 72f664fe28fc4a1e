/** The items of one key in a bucket that is consistent and ordered. Each call is the bucket's own, for the item with that sort key. */
import type { WithCursor } from "../buckets/cursors.js";
import type { Duration } from "../buckets/durations.js";
import { findOf } from "../buckets/find.js";
import type { MergePatch, Operations } from "../buckets/patch.js";
import { rangeOf, type Listed, type Sorted } from "../buckets/value-lists.js";
import { itemOf, type ItemKey } from "../base/key.js";
import type {
  ConsistentDeleteOptions,
  ConsistentFindOptions,
  ConsistentPatchOptions,
  ConsistentPutOptions,
  ConsistentRangeOptions,
  ConsistentReadOptions,
  ConsistentUpdateOptions,
  Versioned,
  VersionWritten,
} from "./options.js";
import type { Registers } from "./registers.js";

/** The calls on one item, as a `ConsistentBucket` describes them for one key. `Sort` names the item. */
export interface ConsistentItemCalls<Sort, T, In = never> {
  /** @internal */
  readonly registers: Registers<T>;
  get(sort: Sort, options?: ConsistentReadOptions): Promise<Versioned<T> | undefined>;
  put(sort: Sort, value: T | In, options?: ConsistentPutOptions): Promise<VersionWritten>;
  delete(sort: Sort, options?: ConsistentDeleteOptions): Promise<void>;
  update(
    sort: Sort,
    change: (current: T | undefined) => T | In | Promise<T | In>,
    options?: ConsistentUpdateOptions,
  ): Promise<Versioned<T>>;
  patch(sort: Sort, patch: Operations | MergePatch<T>, options?: ConsistentPatchOptions): Promise<Versioned<T>>;
  touch(
    sort: Sort,
    ttl: Duration,
    options?: Omit<ConsistentUpdateOptions, "ttl" | "ifExists">,
  ): Promise<VersionWritten | undefined>;
}

/** What a transaction needs of a collection. It does not search, so a collection that a program has wrapped needs no `find`. */
export interface ConsistentItems<T, In = never> extends ConsistentItemCalls<string, T, In> {
  readonly key: string;
  /**
   * Lists items in the order of their sort keys' UTF-8 bytes, each with what `get` would give. It shows every write that was answered before it began, but is
   * no snapshot: an item that is written meanwhile may or may not appear.
   */
  range(options?: ConsistentRangeOptions): AsyncGenerator<Sorted<Versioned<T>> & WithCursor, void>;
}

/** `bucket.collection(key)` gives it, and sends nothing. Each item has its own version and expiry. */
export interface ConsistentCollection<T, In = never> extends ConsistentItems<T, In> {
  /** As `ConsistentBucket.find`, for an index with `local: true`. It lists only this key's items, and asks only its owners. */
  find(index: string, options?: ConsistentFindOptions): AsyncGenerator<Sorted<Listed<Versioned<T>>> & WithCursor, void>;
}

export function consistentCollectionOf<T, In>(
  bucket: ConsistentItemCalls<ItemKey, T, In>,
  key: string,
): ConsistentCollection<T, In> {
  const { registers } = bucket;
  return {
    key,
    registers,
    get: async (sort, options) => await bucket.get(itemOf(key, sort), options),
    put: async (sort, value, options) => await bucket.put(itemOf(key, sort), value, options),
    delete: async (sort, options) => await bucket.delete(itemOf(key, sort), options),
    update: async (sort, change, options) => await bucket.update(itemOf(key, sort), change, options),
    patch: async (sort, patch, options) => await bucket.patch(itemOf(key, sort), patch, options),
    touch: async (sort, ttl, options) => await bucket.touch(itemOf(key, sort), ttl, options),
    async *range(options = {}) {
      const each = await registers.listing("consistent range", options, true);
      yield* rangeOf(registers.sourceFor(each), key, each);
    },
    async *find(index, options = {}) {
      const each = await registers.listing("consistent find", options, true);
      // A key that is undefined by mistake must not turn this into a search of the whole bucket.
      yield* findOf<Versioned<T>, Sorted<ItemKey>>(registers.sourceFor(each), index, key ?? "", each);
    },
  };
}
