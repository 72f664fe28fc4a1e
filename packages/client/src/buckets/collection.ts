/** The items of one key in an ordered bucket. Each call is the bucket's own, for the item with that sort key. */
import { itemOf, type ItemKey } from "../base/key.js";
import type { Resolver } from "../resolvers/resolver.js";
import type { WithCursor } from "./cursors.js";
import type { Duration } from "./durations.js";
import type { Resolved, Siblings, Written } from "./found.js";
import type {
  PatchOptions,
  PutOptions,
  RangeOptions,
  ReadOptions,
  ResolveOptions,
  UpdateOptions,
  WriteOptions,
} from "./options.js";
import type { MergePatch, Operations } from "./patch.js";
import type { Sorted } from "./value-lists.js";

/** The calls on one item, as a `Bucket` describes them for one key. `Sort` names the item. */
export interface ItemCalls<Sort, T, Found, In = never> {
  get(sort: Sort, options: ResolveOptions<T> & { readonly resolve: Resolver<T> }): Promise<Resolved<T> | undefined>;
  get(sort: Sort, options?: ResolveOptions<T>): Promise<Found | undefined>;
  getSiblings(sort: Sort, options?: ReadOptions): Promise<Siblings<T> | undefined>;
  put(sort: Sort, value: T | In, options?: PutOptions): Promise<Written>;
  delete(sort: Sort, options?: WriteOptions | PutOptions): Promise<Written>;
  update(
    sort: Sort,
    change: (current: T | undefined) => T | In | Promise<T | In>,
    options?: UpdateOptions<T>,
  ): Promise<Resolved<T>>;
  patch(sort: Sort, patch: Operations | MergePatch<T>, options?: PatchOptions): Promise<Resolved<T>>;
  touch(sort: Sort, ttl: Duration, options?: Omit<UpdateOptions<T>, "ttl" | "ifExists">): Promise<Written | undefined>;
}

/** `bucket.collection(key)` gives it, and sends nothing. Each item has its own versions, context and expiry. */
export interface Collection<T, Found = Resolved<T>, In = never> extends ItemCalls<string, T, Found, In> {
  readonly key: string;
  /**
   * Lists items in the order of their sort keys' UTF-8 bytes, each with what `get` would give. It is no snapshot: an item that is written meanwhile may or
   * may not appear. An error of the codec or the resolver ends the list, and names its item.
   */
  range(
    options: RangeOptions<T> & { readonly resolve: Resolver<T> },
  ): AsyncGenerator<Sorted<Resolved<T>> & WithCursor, void>;
  range(options?: RangeOptions<T>): AsyncGenerator<Sorted<Found> & WithCursor, void>;
}

export function collectionOf<T, Found, In>(
  bucket: ItemCalls<ItemKey, T, Found, In>,
  key: string,
  range: (options?: RangeOptions<T>) => AsyncGenerator<unknown, void>,
): Collection<T, Found, In> {
  const get = async (sort: string, options?: ResolveOptions<T>): Promise<unknown> =>
    await bucket.get(itemOf(key, sort), options);
  return {
    key,
    // The casts add the overloads, by which a resolver among the options changes the result.
    get: get as Collection<T, Found>["get"],
    range: range as Collection<T, Found>["range"],
    getSiblings: async (sort, options) => await bucket.getSiblings(itemOf(key, sort), options),
    put: async (sort, value, options) => await bucket.put(itemOf(key, sort), value, options),
    delete: async (sort, options) => await bucket.delete(itemOf(key, sort), options),
    update: async (sort, change, options) => await bucket.update(itemOf(key, sort), change, options),
    patch: async (sort, patch, options) => await bucket.patch(itemOf(key, sort), patch, options),
    touch: async (sort, ttl, options) => await bucket.touch(itemOf(key, sort), ttl, options),
  };
}
