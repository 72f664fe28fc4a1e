/** The items of one key in an ordered bucket. Each call is the bucket's own, for the item with that sort key. */
import { itemOf } from "../key.js";
import type { Resolver } from "../resolvers/resolver.js";
import type { Bucket } from "./bucket.js";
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

/** Create it with `bucket.collection(key)`, which sends nothing. Each item has its own versions, context and expiry. */
export class Collection<T, Found extends Resolved<T> | Siblings<T> = Resolved<T>> {
  readonly #bucket: Bucket<T, Found>;

  /** @internal */
  constructor(
    bucket: Bucket<T, Found>,
    readonly key: string,
  ) {
    this.#bucket = bucket;
  }

  /** As {@link Bucket.get}. */
  get(sort: string, options: ResolveOptions<T> & { readonly resolve: Resolver<T> }): Promise<Resolved<T> | undefined>;
  get(sort: string, options?: ResolveOptions<T>): Promise<Found | undefined>;
  async get(sort: string, options?: ResolveOptions<T>): Promise<Resolved<T> | Siblings<T> | undefined> {
    return await this.#bucket.get(itemOf(this.key, sort), options);
  }

  /** As {@link Bucket.getSiblings}. */
  async getSiblings(sort: string, options?: ReadOptions): Promise<Siblings<T> | undefined> {
    return await this.#bucket.getSiblings(itemOf(this.key, sort), options);
  }

  /** As {@link Bucket.put}. */
  async put(sort: string, value: T, options?: PutOptions): Promise<Written> {
    return await this.#bucket.put(itemOf(this.key, sort), value, options);
  }

  /** As {@link Bucket.delete}. */
  async delete(sort: string, options?: WriteOptions | PutOptions): Promise<Written> {
    return await this.#bucket.delete(itemOf(this.key, sort), options);
  }

  /** As {@link Bucket.update}. */
  async update(
    sort: string,
    change: (current: T | undefined) => T | Promise<T>,
    options?: UpdateOptions<T>,
  ): Promise<Resolved<T>> {
    return await this.#bucket.update(itemOf(this.key, sort), change, options);
  }

  /** As {@link Bucket.patch}. */
  async patch(sort: string, patch: Operations | MergePatch<T>, options?: PatchOptions): Promise<Resolved<T>> {
    return await this.#bucket.patch(itemOf(this.key, sort), patch, options);
  }

  /** As {@link Bucket.touch}. */
  async touch(sort: string, ttl: number, options?: Omit<UpdateOptions<T>, "ttl">): Promise<Written | undefined> {
    return await this.#bucket.touch(itemOf(this.key, sort), ttl, options);
  }

  /**
   * Lists items in the order of their sort keys' UTF-8 bytes, each with what `get` would give. It is no snapshot: an item that is written meanwhile may or
   * may not appear. An error of the codec or the resolver ends the list, and names its item.
   */
  range(options: RangeOptions<T> & { readonly resolve: Resolver<T> }): AsyncGenerator<Sorted<Resolved<T>>, void>;
  range(options?: RangeOptions<T>): AsyncGenerator<Sorted<Found>, void>;
  range(options: RangeOptions<T> = {}): AsyncGenerator<unknown, void> {
    return this.#bucket.rangeOf(this.key, options);
  }
}
