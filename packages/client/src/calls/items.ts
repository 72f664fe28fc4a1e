/**
 * Implements collections for every kind of bucket. A collection is the set of items that have the same key in an
 * ordered bucket. The methods that this file gives it call the bucket's method of the same name, with the collection's
 * key filled in. Each kind of bucket adds further ones, such as `range`.
 */
import { sortProblem } from "@kvorum/core/client";
import { ValidationError } from "../base/errors.js";
import { itemOf, type ItemKey } from "../base/key.js";
import type { Live, LiveOptions } from "./live.js";
import type { ChangeHandler, SubscribeOptions } from "./subscribe.js";
import type { WatchEvent, WatchOptions } from "./watch.js";

/**
 * The type of an entry for a collection's `putMany` or `batch`. A collection stands for the items under one key of an
 * ordered bucket, so its entries have a sort key, and no key.
 */
export type OfItem<Entry> = Entry extends unknown ? Omit<Entry, "key" | "sort"> & { readonly sort: string } : never;

/**
 * The methods by which a collection reports changes. A collection stands for the items under one key of an ordered
 * bucket, so they take no option `key`, and their option `prefix` applies to sort keys.
 */
export interface ItemChanges<Found> {
  watch(options?: Omit<WatchOptions, "key">): AsyncGenerator<WatchEvent<Found>, void>;
  subscribe(name: string, handler: ChangeHandler<Found>, options?: Omit<SubscribeOptions, "key">): Promise<void>;
  live<R>(read: () => R | Promise<R>, options?: Omit<LiveOptions, "key">): AsyncGenerator<Live<R>, void>;
}

/**
 * The methods of a bucket that act on one item. A collection, the object for the items of one key in an ordered bucket,
 * gets each of these that its bucket has, with a sort key as the first argument.
 */
const CALLS_ON_ONE_ITEM = ["get", "getSiblings", "put", "delete", "update", "patch", "touch", "decide"];

/**
 * Any method of a bucket, without types, so that it can be called by its name for every kind of bucket. The object that
 * forwards those calls, a collection, declares the real types in its own interface.
 */
type Call = (...values: unknown[]) => unknown;

/**
 * Builds the *collection* for `key`: an object with the bucket's methods, for the items of that one key in an ordered
 * bucket. `own` has the methods that differ by the kind of bucket, such as `range`. All methods are own properties that
 * do not use `this`, because programs spread and destructure collections.
 */
export function collectionOf<Collection>(bucket: object, key: string, own: Partial<Collection>): Collection {
  const call = (name: string, ...values: unknown[]): unknown =>
    (Reflect.get(bucket, name) as Call).apply(bucket, values);
  const itemsOf = (entries: Iterable<Partial<ItemKey>>): ItemKey[] => Array.from(entries, (each) => itemIn(key, each));
  const onOneItem = CALLS_ON_ONE_ITEM.filter((name) => name in bucket).map((name) => [
    name,
    async (sort: string, ...values: unknown[]) => await call(name, itemOf(key, sort), ...values),
  ]);
  const collection = {
    key,
    ...Object.fromEntries(onOneItem),
    getMany: async (sorts: Iterable<string>, options?: object) =>
      await call("getMany", itemsOf(Array.from(sorts, (sort) => ({ sort }))), options),
    putMany: async (entries: Iterable<ItemKey>, options?: object) => await call("putMany", itemsOf(entries), options),
    batch: async (operations: Iterable<ItemKey>, options?: object) => await call("batch", itemsOf(operations), options),
    watch: (options?: object) => call("watch", scopedTo(key, options)),
    subscribe: (name: string, handler: unknown, options?: object) =>
      call("subscribe", name, handler, scopedTo(key, options)),
    live: (read: unknown, options?: object) => call("live", read, scopedTo(key, options)),
    ...own,
  };
  // React's hooks and live queries need the collection's bucket. The property is not enumerable, so a program that
  // spreads or prints the collection does not see it.
  return Object.defineProperty(collection, "bucket", { value: bucket }) as Collection;
}

/**
 * Returns the options of a collection's watch, subscription or live query, with the collection's key filled in.
 * @throws ValidationError if the options name a different key.
 */
export function scopedTo<O extends object>(key: string, options: O | undefined): O & { readonly key: string } {
  if (((options as Partial<ItemKey> | undefined)?.key ?? key) !== key)
    throw new ValidationError("bad-parameter", "a collection takes no option key: use prefix to select sort keys");
  // If the program has passed undefined as the collection's key by mistake, use `""`, which is rejected as invalid. An
  // undefined `key` would watch the whole bucket.
  return { ...(options as O), key: key ?? "" };
}

/**
 * Returns `entry`, an element of a bulk call on the items under `key`, with that key filled in.
 * @throws ValidationError if the entry has no sort key or names a different key, instead of guessing which item the
 * program meant (I436).
 */
function itemIn(key: string, entry: Partial<ItemKey>): ItemKey {
  const sort = entry?.sort as string;
  if (typeof sort !== "string") throw new ValidationError("bad-parameter", sortProblem(sort) as string);
  if ((entry.key ?? key) !== key)
    throw new ValidationError("bad-parameter", "an entry has another key than its collection: pass it to the bucket");
  return { ...entry, key };
}
