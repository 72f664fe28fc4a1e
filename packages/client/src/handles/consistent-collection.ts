/**
 * The type of a consistent bucket's collections: the items of one key in an ordered bucket. calls/items.ts implements
 * it.
 */
import type { WithCursor } from "../calls/cursors.js";
import type { Duration } from "../base/durations.js";
import type { ItemChanges, OfItem } from "../calls/items.js";
import type { BatchOutcomes, GetOutcome } from "../calls/many.js";
import type { CallOptions } from "../options/buckets.js";
import type { MergePatch, Operations } from "../kinds/plain/patch.js";
import type { Listing, Sorted } from "../calls/value-lists.js";
import type {
  ConsistentBatchOperation,
  ConsistentDeleteOptions,
  ConsistentEntry,
  ConsistentPatchOptions,
  ConsistentPutOptions,
  ConsistentPutOutcome,
  ConsistentRangeOptions,
  ConsistentReadOptions,
  ConsistentUpdateOptions,
  Versioned,
  VersionWritten,
} from "../options/consistent.js";
import type { ItemKey } from "../base/key.js";
import type { SortRange } from "../queries/options.js";
import type { QueryCalls } from "../queries/queries.js";
import type { Registers } from "../kinds/registers/registers.js";

/**
 * The calls on one item of a collection. Each works like the method of `ConsistentBucket` with the same name, but takes
 * a sort key, which identifies the item among all those that are stored under the collection's key.
 */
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

/**
 * What `tx.get`, `tx.put` and `tx.delete` of a transaction accept as a collection (the items under one key of an
 * ordered bucket). It has fewer members than `ConsistentCollection`, so that a wrapper of a collection need not declare
 * methods such as `find`. Such a wrapper must copy or inherit the collection's own fields, as `{ ...collection }` does,
 * because the transaction finds the bucket through them.
 */
export interface ConsistentItems<T, In = never> extends ConsistentItemCalls<string, T, In> {
  readonly key: string;
  /**
   * Lists items in the order of their sort keys' UTF-8 bytes, each with what `get` would return. The list shows every
   * write that was acknowledged before the list began, but it is not a snapshot: an item that is written meanwhile may
   * or may not appear. Values that the codec or the schema rejects are skipped. They are passed to the option
   * `onUnreadable`, or without that option, reported by an error at the end of the list.
   */
  range(options?: ConsistentRangeOptions): AsyncGenerator<Sorted<Versioned<T>> & WithCursor, void>;
}

/**
 * A collection: the items that an ordered, strongly consistent bucket stores under one key, each with a different sort
 * key. Get a collection with `bucket.collection(key)`, which sends no request. Each item has its own version and
 * expiry.
 */
export interface ConsistentCollection<T, In = never, Index extends string = string>
  extends
    ConsistentItems<T, In>,
    ItemChanges<Versioned<T>>,
    QueryCalls<T, Index, { found: Versioned<T>; names: Sorted<ItemKey>; options: object; range: SortRange }> {
  range(options?: ConsistentRangeOptions): Listing<Sorted<Versioned<T>> & WithCursor>;
  getMany(sorts: Iterable<string>, options?: ConsistentReadOptions): Promise<GetOutcome<Versioned<T>>[]>;
  putMany(
    entries: Iterable<OfItem<ConsistentEntry<T | In>>>,
    options?: Omit<ConsistentPutOptions, "ifVersion">,
  ): Promise<ConsistentPutOutcome[]>;
  batch<const O extends readonly OfItem<ConsistentBatchOperation<T | In>>[]>(
    operations: O,
    options?: CallOptions,
  ): Promise<
    BatchOutcomes<O, { get: { readonly found: Versioned<T> | undefined }; put: VersionWritten; delete: unknown }>
  >;
}
