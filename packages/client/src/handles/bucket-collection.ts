/** The type of a `Bucket`'s collections: the items of one key in an ordered bucket. calls/items.ts builds them. */
import type { Resolver } from "../values/resolvers/resolver.js";
import type { CountOptions } from "../calls/count.js";
import type { WithCursor } from "../calls/cursors.js";
import type { Duration } from "../base/durations.js";
import type { Resolved, Siblings, Written } from "../calls/found.js";
import type { ItemChanges, OfItem } from "../calls/items.js";
import type { BatchOperation, BatchOutcomes, Entry, GetOutcome, PutOutcome } from "../calls/many.js";
import type {
  BatchOptions,
  PatchOptions,
  PutOptions,
  RangeOptions,
  ReadOptions,
  ResolveOptions,
  UpdateOptions,
  DeleteOptions,
} from "../options/buckets.js";
import type { MergePatch, Operations } from "../kinds/plain/patch.js";
import type { Listing, Sorted } from "../calls/value-lists.js";
import type { WatchEvent, WatchOptions } from "../calls/watch.js";

/**
 * The calls on one item of a collection. Each works like the method of `Bucket` with the same name, but takes a sort
 * key, which identifies the item among all those that are stored under the collection's key.
 */
export interface ItemCalls<Sort, T, Found, In = never> {
  get(sort: Sort, options: ResolveOptions<T> & { readonly resolve: Resolver<T> }): Promise<Resolved<T> | undefined>;
  get(sort: Sort, options?: ResolveOptions<T>): Promise<Found | undefined>;
  getSiblings(sort: Sort, options?: ReadOptions): Promise<Siblings<T> | undefined>;
  put(sort: Sort, value: T | In, options?: PutOptions): Promise<Written>;
  delete(sort: Sort, options?: DeleteOptions | PutOptions): Promise<Written>;
  update(
    sort: Sort,
    change: (current: T | undefined) => T | In | Promise<T | In>,
    options?: UpdateOptions<T>,
  ): Promise<Resolved<T>>;
  patch(sort: Sort, patch: Operations | MergePatch<T>, options?: PatchOptions): Promise<Resolved<T>>;
  touch(sort: Sort, ttl: Duration, options?: Omit<UpdateOptions<T>, "ttl" | "ifExists">): Promise<Written | undefined>;
}

/**
 * A collection: the items that an ordered bucket stores under one key, each with a different sort key. Get a collection
 * with `bucket.collection(key)`, which sends no request. Each item has its own versions, context and expiry.
 */
export interface Collection<T, Found = Resolved<T>, In = never>
  extends ItemCalls<string, T, Found, In>, ItemChanges<Found> {
  readonly key: string;
  /**
   * Lists items in the order of their sort keys' UTF-8 bytes, each with what `get` would return. The list is not a
   * snapshot: an item that is written meanwhile may or may not appear. Items on which the codec or the resolver fails
   * are skipped. They are passed to the option `onUnreadable`, or without that option, reported by an error at the end
   * of the list.
   */
  range(options: RangeOptions<T> & { readonly resolve: Resolver<T> }): Listing<Sorted<Resolved<T>> & WithCursor>;
  range(options?: RangeOptions<T>): Listing<Sorted<Found> & WithCursor>;
  /**
   * Counts the items that `range` would list, without fetching them. Values that the list would skip as unreadable are
   * counted too.
   */
  count(options?: CountOptions<RangeOptions<T>>): Promise<number>;
  getMany(sorts: Iterable<string>, options?: ReadOptions): Promise<GetOutcome<Found>[]>;
  putMany(entries: Iterable<OfItem<Entry<T | In>>>, options?: Omit<PutOptions, "context">): Promise<PutOutcome[]>;
  batch<const O extends readonly OfItem<BatchOperation<T | In>>[]>(
    operations: O,
    options?: BatchOptions,
  ): Promise<BatchOutcomes<O, { get: { readonly found: Found | undefined }; put: Written; delete: Written }>>;
  watch(
    options: Omit<WatchOptions, "key"> & { readonly resolve: Resolver<T> },
  ): AsyncGenerator<WatchEvent<Resolved<T>>, void>;
  watch(options?: Omit<WatchOptions, "key">): AsyncGenerator<WatchEvent<Found>, void>;
}
