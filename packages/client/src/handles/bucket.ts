/**
 * A typed bucket: its codec converts values to bytes, and its resolver merges conflicting versions in the client
 * (Dynamo §4.4).
 */
import { markRaw } from "../base/reactivity.js";
import { contextText } from "../base/results/context-text.js";
import { ConflictError } from "../base/errors.js";
import { copyOfKey, nameOf, shownKey, type ItemKey, type Key } from "../base/key.js";
import type { PutGroup } from "../port/request-options.js";
import type { LwwAdvice } from "../values/resolvers/lww.js";
import type { Resolver } from "../values/resolvers/resolver.js";
import { PacedTransport } from "../transports/paced.js";
import type { Transport } from "../port/transport.js";
import { Deadline } from "../base/waits/deadline.js";
import { NO_OPTIONS } from "../options/asked.js";
import { putEach, runBatch } from "../kinds/plain/bulk-calls.js";
import { withPlainContext } from "../options/conditions.js";
import type { Collection } from "./bucket-collection.js";
import type { WithCursor } from "../calls/cursors.js";
import { msOf, secondsOf, type Duration } from "../base/durations.js";
import { errorAt } from "../base/error-at.js";
import { tell, writtenOf, type Resolved, type Siblings, type Written } from "../calls/found.js";
import { collectionOf } from "../calls/items.js";
import { keeping } from "../options/kept.js";
import { copyOfOptions, taken } from "../options/known-options.js";
import { conflictsOf, keysOf, type Conflict } from "../calls/lists.js";
import { forEachKey } from "../calls/many.js";
import type { BatchOperation, BatchOutcomes, Entry, GetOutcome, PutOutcome } from "../calls/many.js";
import { checkOptions } from "../options/option-check.js";
import type {
  BatchOptions,
  BucketOptions,
  CallOptions,
  EntriesOptions,
  KeysOptions,
  ListOptions,
  PatchOptions,
  PutOptions,
  RangeOptions,
  ReadOptions,
  ResolveOptions,
  UpdateOptions,
  DeleteOptions,
} from "../options/buckets.js";
import { patched, type MergePatch, type Operations } from "../kinds/plain/patch.js";
import { BucketTouch, BucketUpdate } from "../kinds/plain/updates.js";
import {
  entriesOf,
  listing,
  rangeList,
  rangeOf,
  type Listed,
  type Listing,
  type Sorted,
  type ValueSource,
} from "../calls/value-lists.js";
import { Versions } from "../kinds/plain/versions.js";
import { deleteKey } from "../calls/own-deletes.js";
import { liveOf, type Live, type LiveOptions } from "../calls/live.js";
import type { LiveScope } from "../calls/live-scopes.js";
import { countOf } from "../calls/count.js";
import { subscribeTo, unsubscribeFrom, type ChangeHandler, type SubscribeOptions } from "../calls/subscribe.js";
import { watchOf, type WatchEvent, type WatchOptions } from "../calls/watch.js";

/**
 * `putMany` combines the puts of several entries into one request only if it is given at least this many entries. A
 * shorter list is sent as single puts.
 */
const GROUP_MIN = 16;

/**
 * An eventually consistent bucket with typed values. Create it with `kv.bucket(name, …)`, which sends no request.
 *
 * `Found` is the type that reads return: {@link Resolved} if the bucket has a resolver, otherwise {@link Siblings}.
 * `In` is what writes accept besides `T`: the input type of a schema.
 */
export class Bucket<T, Found extends Resolved<T> | Siblings<T> = Resolved<T>, In = never> {
  static {
    markRaw(this);
  }

  readonly #transport: Transport;
  readonly #options: BucketOptions<T>;
  readonly #closed: AbortSignal;
  readonly #versions: Versions<T>;

  /** @internal */
  constructor(
    readonly name: string,
    transport: Transport,
    options: BucketOptions<T>,
    lwwAdvice: LwwAdvice,
  ) {
    checkOptions(options);
    this.#transport = transport;
    this.#options = options;
    this.#closed = transport.closed;
    this.#versions = new Versions(name, transport, options, lwwAdvice);
  }

  /**
   * Reads a key, and returns undefined if it has no value. Concurrent versions are merged by the resolver, a function
   * from the options of the call, the bucket or the client. Without a resolver, the result lists the siblings.
   * @throws ConflictError if the key has several versions and the resolver leaves the choice to a person; also
   * QuorumNotMetError, TimeoutError, …
   */
  get(key: Key, options: ResolveOptions<T> & { readonly resolve: Resolver<T> }): Promise<Resolved<T> | undefined>;
  get(key: Key, options?: ResolveOptions<T>): Promise<Found | undefined>;
  async get(key: Key, options: ResolveOptions<T> = NO_OPTIONS): Promise<Resolved<T> | Siblings<T> | undefined> {
    key = copyOfKey(key);
    const deadline = this.#deadline(options);
    try {
      if (options !== NO_OPTIONS) options = taken("get", options);
      const { resolve = this.#options.resolve, writeBack } = options;
      if (writeBack === true) options = copyOfOptions("get", options);
      const read = await this.#versions.read(key, options);
      tell(options, read.trace);
      const basis = this.#versions.basisOf(read, resolve);
      this.#versions.remember(basis);
      if (resolve === undefined) return await this.#versions.siblingsOf(key, read, deadline);
      const given = this.#versions.resolvedOf(key, read, resolve);
      const current = given instanceof Promise ? await deadline.within("codec", given) : given;
      if (current === undefined || writeBack !== true || read.siblings.length === 1) return current?.found;
      const writing = { signal: options.signal, sloppy: options.sloppy, ...keeping(current.found.expires) };
      const { context } = await this.#versions.writeBack(key, basis, current, writing, deadline);
      return { ...current.found, context: contextText(context) };
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error, deadline.timeoutMs);
    }
  }

  /**
   * Returns all current versions (siblings) of a key, without merging them, even if the bucket has a resolver to do so.
   * Returns undefined if the key has no value.
   */
  async getSiblings(key: Key, options: ReadOptions = NO_OPTIONS): Promise<Siblings<T> | undefined> {
    key = copyOfKey(key);
    const deadline = this.#deadline(options);
    try {
      if (options !== NO_OPTIONS) options = taken("getSiblings", options);
      const read = await this.#versions.read(key, options);
      tell(options, read.trace);
      this.#versions.remember(this.#versions.basisOf(read));
      return await this.#versions.siblingsOf(key, read, deadline);
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error, deadline.timeoutMs);
    }
  }

  /**
   * Reads many keys. The result has one entry for each key, in the order of `keys`; a key that fails does not reject
   * the whole call. The number of parallel reads depends on the size of the values. `timeout` applies to each key, from
   * the moment when its read is sent.
   */
  getMany(keys: Iterable<Key>, options: ReadOptions = NO_OPTIONS): Promise<GetOutcome<Found>[]> {
    options = copyOfOptions("get", options);
    const paced = this.#paced();
    return forEachKey([...keys], async (key) => ({ found: await paced.get(key, options) }));
  }

  /**
   * Writes a value. It replaces the versions that `context` covers. Without a context it replaces this client's own
   * earlier writes of the key, and nothing that others wrote. After a `get`, it also keeps the client's writes that this
   * read has missed. If the option `context` is present but `undefined` or
   * `null`, as after a read that found no value, the write replaces nothing. In a last-write-wins bucket (`lww`), the
   * newest write replaces all others, whatever its context. To change a value that depends on the old one, use
   * `update`.
   */
  async put(key: Key, value: T | In, options: PutOptions = NO_OPTIONS): Promise<Written> {
    key = copyOfKey(key);
    const deadline = this.#deadline(options);
    try {
      if (options !== NO_OPTIONS) options = withPlainContext(taken("put", options, key));
      return writtenOf(options, await this.#versions.write(key, value as T, options, deadline));
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error, deadline.timeoutMs);
    }
  }

  /**
   * Writes many keys. The result has one outcome for each entry, in the order of `entries`. An entry that fails does
   * not reject the whole call. If you repeat the call with the same `idempotencyKey`, each entry takes effect once.
   *
   * If the list is long and repeats no key, small values of keys that do not exist yet can be sent and written to disk
   * in batches, unless they have options such as `ttl`, `w` or `context`. The bytes in flight are limited, so later
   * entries may be sent only when earlier ones have finished. Await the result before you write one of the keys again,
   * or that write may overtake its entry.
   */
  async putMany(
    entries: Iterable<Entry<T | In> | (Entry<T | In> & ItemKey)>,
    options: Omit<PutOptions, "context"> = {},
  ): Promise<PutOutcome[]> {
    options = copyOfOptions("put", options);
    const all: (Entry<T | In> & ItemKey)[] = [...entries];
    // Allow several puts to be combined into one request only if all keys are different. Two writes of one key must
    // keep their order, which only separate requests guarantee.
    const paced = this.#paced({
      isWorthwhile:
        all.length >= GROUP_MIN &&
        new Set(all.map((entry) => (entry.sort === undefined ? entry.key : nameOf("", entry)))).size === all.length,
    });
    return putEach<T | In>(paced, all, options, false);
  }

  /**
   * Reads, writes and deletes many keys. It is not atomic: the result has one outcome for each operation, in their
   * order, and one that fails does not reject the whole call. Operations on the same key run in their order, and the
   * others run concurrently, up to 256 at a time.
   */
  async batch<const O extends readonly BatchOperation<T | In>[]>(
    operations: O,
    options: BatchOptions = {},
  ): Promise<BatchOutcomes<O, { get: { readonly found: Found | undefined }; put: Written; delete: Written }>> {
    return (await runBatch<T | In>(this.#paced(), operations, options)) as never;
  }

  /**
   * Deletes the versions that `context` covers. Without a context, it deletes those that a quorum read sees now. If the
   * option `context` is present but `undefined` or `null`, as after a read that found no value, it deletes no version.
   * A value that another client writes concurrently remains, unless the bucket keeps only the newest write (`lww`).
   * `delete` accepts the options of `put` too, so that you can pass the same object to both.
   *
   * In an ordered bucket, it deletes one item, and not the key's whole collection. To delete a Yjs document, use
   * `deleteDoc`.
   */
  async delete(key: Key, options: DeleteOptions | PutOptions = NO_OPTIONS): Promise<Written> {
    key = copyOfKey(key);
    try {
      if (options !== NO_OPTIONS) options = withPlainContext(taken("delete", options, key));
      if (options.context === null) {
        // A `context` of null says that the caller has seen no version, so no value may be deleted. But the cluster
        // treats an empty context as none, and would delete every version. So the key is only read, to report its
        // number of siblings. A delete is sent only if the key has no value and the option `purge` asks to erase its
        // history.
        const { signal, timeout, sloppy } = options;
        const { siblings } = await this.#versions.read(key, { signal, timeout, sloppy });
        if (siblings.length > 0 || !("purge" in options && options.purge))
          return { context: "", siblings: siblings.length };
      }
      return writtenOf(options, await deleteKey(this.#transport, this.name, key, this.#versions.writing(options)));
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error);
    }
  }

  /**
   * Reads the key, resolves its siblings, calls `change` with the value (undefined if there is none), and writes the
   * result with the context of the read. Updates of the same key by this process run one after the other, and those
   * that are queued with compatible options normally share one read and one write.
   *
   * The value keeps its expiry, unless `ttl` is given. The result has `expires` only if the expiry was kept; after a
   * new `ttl`, the next `get` reports it.
   *
   * If `change` throws, the call rejects with that error and writes nothing. The call rejects with a ConflictError if
   * the key has several versions and no resolver merges them.
   */
  async update(
    key: Key,
    change: (current: T | undefined) => T | In | Promise<T | In>,
    options: UpdateOptions<T> = NO_OPTIONS,
  ): Promise<Resolved<T>> {
    key = copyOfKey(key);
    const deadline = this.#deadline(options);
    try {
      if (options !== NO_OPTIONS) options = taken("update", copyOfOptions("update", options));
      checkOptions(options);
      const update = new BucketUpdate(this.#versions, options);
      return await update.run<Resolved<T>>(key, change as () => T, deadline);
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error, deadline.timeoutMs);
    }
  }

  /**
   * Changes a JSON value in one request, and returns the new value. A replica merges the key's siblings by the bucket's
   * merge rules, and applies the patch once, even if the request is retried. A missing key counts as `{}`. The patch is
   * either `{ set, increment, add, remove }`, or an object with the fields to set. With a schema, the client first
   * reads the value, and validates the result that the patch would have. If the schema migrates the value or adds
   * defaults to it, the client stores that form before it sends the patch.
   * @throws ConflictError if the siblings cannot be merged, ValidationError if the patch does not fit the rules or the
   * value.
   */
  async patch(key: Key, patch: Operations | MergePatch<T>, options: PatchOptions = NO_OPTIONS): Promise<Resolved<T>> {
    key = copyOfKey(key);
    const deadline = this.#deadline(options);
    try {
      if (options !== NO_OPTIONS) options = taken("patch", options);
      checkOptions(options);
      return await patched(this.#versions, key, patch, options, deadline);
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error, deadline.timeoutMs);
    }
  }

  /**
   * Sets the key's time to live, counted from now, without changing its value. `ttl` is a number of seconds (0: it
   * never expires), or a text such as `"1h"`. Siblings are merged as by `update`. A concurrent delete wins over a
   * touch. Returns undefined if the key has no value.
   */
  async touch(
    key: Key,
    ttl: Duration,
    options: Omit<UpdateOptions<T>, "ttl" | "ifExists"> = NO_OPTIONS,
  ): Promise<Written | undefined> {
    key = copyOfKey(key);
    const deadline = this.#deadline(options);
    try {
      if (options !== NO_OPTIONS) options = taken("touch", copyOfOptions("touch", options));
      checkOptions({ ...options, ttl });
      const touch = new BucketTouch(this.#versions, { ...options, ttl: secondsOf(ttl), ifExists: false });
      return await touch.run(key, () => null as T, deadline);
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error, deadline.timeoutMs);
    }
  }

  /**
   * Lists all keys of the bucket in the cluster, in no particular order. A key that exists during the whole listing
   * appears exactly once, even if an ordered bucket stores many items under it.
   */
  keys(options: KeysOptions = {}): AsyncGenerator<string, void, undefined> {
    return keysOf(this.#transport, this.name, { timeout: this.#options.timeout, ...options });
  }

  /**
   * Lists the keys like {@link keys}, each with what `get` would return. In an ordered bucket, it lists every item.
   * Items on which the codec or the resolver fails are skipped. They are passed to the option `onUnreadable`, or
   * without that option, reported by an error at the end of the list.
   */
  entries(options: EntriesOptions<T> & { readonly resolve: Resolver<T> }): Listing<Listed<Resolved<T>> & WithCursor>;
  entries(options?: EntriesOptions<T>): Listing<Listed<Found> & WithCursor>;
  entries(options: EntriesOptions<T> = {}): Listing<unknown> {
    return listing(this.#entries(options));
  }

  async *#entries(options: EntriesOptions<T>): AsyncGenerator<unknown, void> {
    checkOptions(taken("entries", options));
    yield* entriesOf(this.#sourceFor(options), { timeout: this.#options.timeout, ...options });
  }

  /**
   * Yields the changes of a key, a prefix or the whole bucket, until you leave the loop or `signal` aborts
   * (docs/guide/watch.md). The watch starts when the loop does, and resumes by itself after any outage. It rejects for
   * permanent errors, such as a closed client, or a revoked token if the client has no function to get a new one. A new
   * watch also rejects if the token's user already has as many watches as the node allows, and none of them ends within
   * a few seconds.
   */
  watch(options: WatchOptions & { readonly resolve: Resolver<T> }): AsyncGenerator<WatchEvent<Resolved<T>>, void>;
  watch(options?: WatchOptions): AsyncGenerator<WatchEvent<Found>, void>;
  async *watch(options: WatchOptions = {}): AsyncGenerator<unknown, void> {
    checkOptions(taken("watch", options));
    yield* watchOf(this.#sourceFor(options), options);
  }

  /**
   * Runs a worker of the subscription `name`, until `signal` aborts (docs/guide/subscriptions.md). The workers of one
   * subscription divide the bucket's changes among themselves. The cluster stores how far the workers have got, and
   * `handler` gets each changed key's last state, or its delete, at least once.
   * @throws KvorumError `subscription-ended` if no worker has run the subscription for as long as the option `keep`
   * says, and `not-found` if the subscription is deleted.
   */
  subscribe(
    name: string,
    handler: ChangeHandler<Resolved<T>>,
    options: SubscribeOptions & { readonly resolve: Resolver<T> },
  ): Promise<void>;
  subscribe(name: string, handler: ChangeHandler<Found>, options?: SubscribeOptions): Promise<void>;
  async subscribe(
    name: string,
    handler: ChangeHandler<never>,
    options: SubscribeOptions & ResolveOptions<T> = {},
  ): Promise<void> {
    checkOptions(taken("subscribe", options));
    await subscribeTo(this.#sourceFor({ resolve: options.resolve }), name, handler as ChangeHandler<object>, options);
  }

  /**
   * Deletes the subscription `name`, if it exists, together with its backlog of changes that no worker has handled yet.
   * The `subscribe` calls that are running its workers reject.
   */
  async unsubscribe(name: string, options: CallOptions = {}): Promise<void> {
    checkOptions(taken("unsubscribe", options));
    await unsubscribeFrom(this.#transport, this.name, name, options);
  }

  /**
   * Runs a live query (docs/guide/browsers.md). It yields the result of `read` at once, and again after each change
   * that {@link watch} would report with these options, or that happens in other data that `read` reads. Changes
   * that arrive while `read` is running cause only one further call together. A result that equals the previous one is
   * skipped, if both are plain data.
   *
   * During an outage it yields the last result with an `error`, and retries. It does the same for a few other errors
   * that may go away, such as `unauthorized` if the client can get a new token. Any other error ends the loop,
   * including one that `read` throws.
   */
  live<R>(read: () => R | Promise<R>, options: LiveOptions = {}): AsyncGenerator<Live<R>, void> {
    return liveOf(this.liveScope(), read, options);
  }

  /**
   * @internal Tells a live query, which repeats a read after each change, where to watch for changes: in this bucket,
   * or only among the items under `key`.
   */
  liveScope(key?: string): LiveScope {
    return { bucket: this.name, transport: this.#transport, key };
  }

  /**
   * @internal An object that identifies the client: its `closed` signal, which all its buckets share. By this object
   * and the bucket's name, React's hooks recognize the same bucket even if the program opens it anew at each render.
   */
  get owner(): object {
    return this.#closed;
  }

  /**
   * Returns the collection of `key`: the items that are stored under that key, each with a different sort key, by which
   * they are ordered. Only an ordered bucket has sort keys: see the option `ordered` of `kv.bucket`.
   */
  collection(key: string): Collection<T, Found, In> {
    const range = (options: RangeOptions<T> = {}): Listing<unknown> => listing(this.#range(key, options));
    // `Collection.range` has two overloads, whose result types depend on whether the options contain a resolver. One
    // function implements both, so it needs a cast.
    return collectionOf<Collection<T, Found, In>>(this, key, {
      range: range as Collection<T, Found>["range"],
      count: async (options = {}) => {
        checkOptions(taken("count", options));
        const { timeout = this.#options.timeout, r = this.#options.r } = options;
        return await countOf(rangeList(this.#sourceFor(options), key, { ...options, r }), { ...options, timeout });
      },
    });
  }

  async *#range(key: string, options: RangeOptions<T>): AsyncGenerator<Sorted<Resolved<T> | Siblings<T>>, void> {
    checkOptions(taken("range", options));
    const { timeout = this.#options.timeout, r = this.#options.r } = options;
    yield* rangeOf(this.#sourceFor(options), key, { ...options, timeout, r });
  }

  /**
   * Lists the keys of this bucket that have several concurrent values, which a person or a program should resolve. The
   * list comes from the nodes that can be reached, and may still have a key that was resolved a moment ago.
   */
  conflicts(options: ListOptions = {}): AsyncGenerator<Conflict, void, undefined> {
    return conflictsOf(this.#transport, this.name, { timeout: this.#options.timeout, ...options });
  }

  /**
   * Whether a caught error is a conflict in this bucket. Its `paths`, `merged` and `siblings` then have the types of
   * the bucket's values.
   */
  isConflict(error: unknown): error is ConflictError<T> {
    return error instanceof ConflictError && error.bucket === this.name;
  }

  #sourceFor(options: EntriesOptions<T>): ValueSource<Resolved<T> | Siblings<T>> {
    const resolve = options.resolve ?? this.#options.resolve;
    return {
      bucket: this.name,
      transport: this.#transport,
      consistent: false,
      foundOf: (key, read) => this.#versions.foundOf(key, read, resolve, this.#deadline(options)),
    };
  }

  /**
   * Returns a copy of this bucket object for one bulk call, such as `getMany`. Its transport delays reads and puts to
   * limit the bytes in flight. `group` says whether several puts may be combined into one request.
   */
  #paced(group?: PutGroup): Bucket<T, Found, In> {
    return new Bucket<T, Found, In>(
      this.name,
      new PacedTransport(this.#transport, group),
      this.#options,
      this.#versions.lwwAdvice,
    );
  }

  #deadline({ timeout, signal }: CallOptions): Deadline {
    return new Deadline(msOf(timeout ?? this.#options.timeout) ?? this.#transport.defaultTimeoutMs, {
      signal,
      closed: this.#closed,
    });
  }
}
