/** A typed bucket whose keys are registers: reads and writes are linearizable, and a write can have a condition. */
import { markRaw } from "../base/reactivity.js";
import { NO_OPTIONS } from "../options/asked.js";
import { fitsUpdate, patchAsUpdate } from "../kinds/plain/checked-patch.js";
import { withVersionCondition } from "../options/conditions.js";
import type { WithCursor } from "../calls/cursors.js";
import type { Duration } from "../base/durations.js";
import { errorAt } from "../base/error-at.js";
import { tell } from "../calls/found.js";
import { collectionOf, scopedTo } from "../calls/items.js";
import { ownTypeOf } from "../options/kept.js";
import { copyOfOptions, taken } from "../options/known-options.js";
import { keysOf } from "../calls/lists.js";
import { forEachInOrder, forEachKey, keyedByEntry, optionsOfEntry, unknownOperation } from "../calls/many.js";
import type { BatchOutcomes, GetOutcome } from "../calls/many.js";
import { checkOptions } from "../options/option-check.js";
import type { CallOptions, CursorOptions, KeysOptions, UnreadableOptions } from "../options/buckets.js";
import { afterPatch, patchBody, type MergePatch, type Operations } from "../kinds/plain/patch.js";
import { entriesOf, listing, rangeOf, type Listed, type Listing, type Sorted } from "../calls/value-lists.js";
import { liveOf, type Live, type LiveOptions } from "../calls/live.js";
import type { LiveScope } from "../calls/live-scopes.js";
import { subscribeTo, unsubscribeFrom, type ChangeHandler, type SubscribeOptions } from "../calls/subscribe.js";
import { watchOf, type WatchEvent, type WatchOptions } from "../calls/watch.js";
import { JSON_TYPE } from "../values/codecs/json-codec.js";
import { KvorumError } from "../base/errors.js";
import { copyOfKey, shownKey, type ItemKey, type Key } from "../base/key.js";
import { PacedTransport } from "../transports/paced.js";
import type { Deadline } from "../base/waits/deadline.js";
import type { ConsistentCollection } from "./consistent-collection.js";
import { preparedPatch } from "../kinds/registers/patches.js";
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
import { Registers, versioned, versionWritten } from "../kinds/registers/registers.js";
import { RegisterRequests } from "../kinds/registers/update-requests.js";
import { querySourceOf } from "../queries/of-registers.js";
import { Queries } from "../queries/queries.js";
import { Update } from "../calls/updating/update.js";
import type { UpdateLines } from "../calls/updating/update-line.js";

const NO_BYTES = new Uint8Array();

/**
 * A strongly consistent bucket with typed values. Create it with `kv.consistentBucket(name, …)`.
 *
 * Every read and write needs a majority of the key's replicas, and otherwise rejects, usually with a QuorumNotMetError.
 * If a write rejects with the `effect` "unknown", it takes effect once or never. `In` is what writes accept besides
 * `T`: the input type of a schema.
 */
export class ConsistentBucket<T, In = never, Index extends string = string> extends Queries<
  T,
  Index,
  { found: Versioned<T>; names: ItemKey; options: object; range: object }
> {
  static {
    markRaw(this);
  }

  readonly name: string;
  /** @internal */
  readonly registers: Registers<T>;
  readonly #lines: UpdateLines;

  /** @internal */
  constructor(registers: Registers<T>, lines: UpdateLines) {
    super(querySourceOf(registers as Registers<unknown>, lines));
    this.name = registers.name;
    this.registers = registers;
    this.#lines = lines;
  }

  /**
   * Reads a key, and sees every write that was acknowledged before the call. Returns undefined if the key has no value.
   */
  get(key: Key, options: ConsistentReadOptions = NO_OPTIONS): Promise<Versioned<T> | undefined> {
    return this.#call("get", key, options, async (key, each, deadline) => {
      const read = await this.registers.read(key, each, deadline);
      tell(each, read?.trace);
      return read && this.registers.foundOf(read, deadline, key);
    });
  }

  /**
   * Reads many keys. The result is not a snapshot: for that, use a transaction. It has one outcome for each key, in the
   * order of `keys`, and a key that fails does not reject the whole call. `timeout` applies to each key.
   */
  getMany(keys: Iterable<Key>, options: ConsistentReadOptions = NO_OPTIONS): Promise<GetOutcome<Versioned<T>>[]> {
    options = copyOfOptions("consistent get", options);
    const paced = this.#paced();
    return forEachKey([...keys], async (key) => ({ found: await paced.get(key, options) }));
  }

  /**
   * Replaces the value. To change a value that depends on the old one, use `update`.
   * @throws ConditionFailedError if `ifVersion` or `ifAbsent` does not hold; then nothing was written.
   */
  put(key: Key, value: T | In, options: ConsistentPutOptions = NO_OPTIONS): Promise<VersionWritten> {
    const { registers } = this;
    return this.#call("put", key, options, async (key, each, deadline) => {
      const given = registers.encodedForPut(key, value as T, each, deadline);
      if (given instanceof Promise) each = copyOfOptions("consistent put", each);
      const bytes = given instanceof Promise ? await given : given;
      return versionWritten(each, await registers.write(key, bytes, ownTypeOf(registers.codec), each, deadline));
    });
  }

  /**
   * Writes many keys. It is not atomic: for that, use a transaction. The result has one outcome for each entry, in the
   * order of `entries`, and an entry that fails does not reject the whole call. Entries of the same key are written in
   * their order. If you repeat the call with the same `idempotencyKey`, each entry takes effect once.
   */
  putMany(
    entries: Iterable<ConsistentEntry<T | In>>,
    options: Omit<ConsistentPutOptions, "ifVersion"> = NO_OPTIONS,
  ): Promise<ConsistentPutOutcome[]> {
    const paced = this.#paced();
    const optionsOf = keyedByEntry(this.name, copyOfOptions("consistent put", options));
    return forEachInOrder([...entries], (entry) =>
      paced.put(entry, entry.value, optionsOfEntry(optionsOf(entry), entry)),
    );
  }

  /**
   * Reads, writes and deletes many keys. It is not atomic: for that, use a transaction. The result has one outcome for
   * each operation, in their order, and one that fails does not reject the whole call. Operations on the same key run
   * in their order, and the others run concurrently, up to 256 at a time.
   */
  async batch<const O extends readonly ConsistentBatchOperation<T | In>[]>(
    operations: O,
    options: CallOptions = {},
  ): Promise<
    BatchOutcomes<O, { get: { readonly found: Versioned<T> | undefined }; put: VersionWritten; delete: unknown }>
  > {
    checkOptions(taken("consistent batch", options));
    const { signal, timeout } = options;
    const paced = this.#paced();
    return (await forEachInOrder<ConsistentBatchOperation<T | In>, object>([...operations], async (each) => {
      const own = optionsOfEntry({ signal, timeout }, each);
      if (each.op === "get") return { found: await paced.get(each, own) };
      if (each.op === "put") return paced.put(each, each.value, own);
      if (each.op === "delete") return paced.delete(each, own).then(() => ({}));
      throw unknownOperation(each);
    })) as never;
  }

  /**
   * Deletes the value, if there is one.
   * @throws ConditionFailedError if `ifVersion` does not hold, as when it names a version and the key has no value.
   */
  delete(key: Key, options: ConsistentDeleteOptions = NO_OPTIONS): Promise<void> {
    return this.#call("delete", key, options, async (key, each, deadline) => {
      tell(each, (await this.registers.write(key, undefined, "", each, deadline)).trace);
    });
  }

  /**
   * Calls `change` with the value (undefined if there is none), and writes the result if the key has not changed
   * meanwhile. Otherwise it reads and calls `change` again, until it succeeds or times out, so `change` should have no
   * side effects. If `change` throws, the call rejects with that error and writes nothing.
   *
   * The value keeps its expiry, unless `ttl` is given. Updates of the same key that are queued in this client with
   * compatible options normally share one read and one write.
   */
  update(
    key: Key,
    change: (current: T | undefined) => T | In | Promise<T | In>,
    options: ConsistentUpdateOptions = NO_OPTIONS,
  ): Promise<Versioned<T>> {
    return this.#call("update", key, copyOfOptions("consistent update", options), (key, each, deadline) =>
      this.#lines.update(
        new Update<T, Versioned<T>>(
          this.registers,
          new RegisterRequests(this.registers),
          key,
          change as () => T,
          each,
          deadline,
        ),
      ),
    );
  }

  /**
   * Changes a JSON value atomically in one request, and returns the new value. A missing key counts as `{}`. The patch
   * is either `{ set, increment, add, remove }`, or an object with the fields to set.
   *
   * Concurrent patches never have to be retried because of each other, so this is the fastest way to count. With a
   * schema, that advantage is lost: the client first reads the value and validates the patch's result, and normally
   * writes that result as `update` does.
   * @throws ConditionFailedError if `ifVersion` does not hold, ValidationError if the patch does not fit the value.
   */
  patch(
    key: Key,
    patch: Operations | MergePatch<T>,
    options: ConsistentPatchOptions = NO_OPTIONS,
  ): Promise<Versioned<T>> {
    const { registers } = this;
    return this.#call("patch", key, options, async (key, each, deadline) => {
      const body = patchBody(registers.codec, patch, each.mergePatch);
      let { bytes } = body;
      if (registers.hasSchema) {
        each = copyOfOptions("consistent patch", each);
        const call = { key, patch: body, options: each };
        if (!("ifVersion" in each) && fitsUpdate(each))
          return this.#lines.update(
            patchAsUpdate<T, Versioned<T>>(registers, new RegisterRequests(registers), call, deadline),
          );
        ({ bytes, options: each } = await preparedPatch(registers, key, body, each, deadline));
      }
      const written = await registers.write(key, bytes, body.type, { ...each, patch: { r: undefined } }, deadline);
      const { version, trace } = versionWritten(each, written);
      const held = { bytes: written.value as Uint8Array, contentType: JSON_TYPE, version, expires: written.expires };
      return versioned(await afterPatch(() => registers.decoded(held, deadline)), held, trace);
    });
  }

  /**
   * Sets the key's time to live, counted from now. `ttl` is a number of seconds (0: it never expires), or a text such
   * as `"1h"`. The value stays the same, but gets a new version. Returns undefined if the key has no value.
   */
  touch(
    key: Key,
    ttl: Duration,
    options: Omit<ConsistentUpdateOptions, "ttl" | "ifExists"> = NO_OPTIONS,
  ): Promise<VersionWritten | undefined> {
    return this.#call("touch", key, options, (key, each, deadline) => {
      checkOptions({ ttl: ttl ?? null });
      return this.registers.write(key, NO_BYTES, "", { ...each, ttl, keepsValue: true }, deadline).then(
        (written) => versionWritten(each, written),
        (error: unknown) => {
          if (error instanceof KvorumError && error.code === "not-found") return undefined;
          throw error;
        },
      );
    });
  }

  /**
   * Lists all keys of the bucket, in no particular order. A key that exists during the whole listing appears exactly
   * once, even if an ordered bucket stores many items under it.
   */
  async *keys(options: KeysOptions = {}): AsyncGenerator<string, void, undefined> {
    yield* keysOf(this.registers.transport, this.name, await this.registers.listing("keys", options));
  }

  /**
   * Lists the keys like {@link keys}, each with what `get` would return. In an ordered bucket, it lists every item. The
   * list is not a snapshot: each key is read at a different moment. Values that the codec or the schema rejects are
   * skipped. They are passed to the option `onUnreadable`, or without that option, reported by an error at the end of
   * the list.
   */
  entries(options: KeysOptions & CursorOptions & UnreadableOptions = {}): Listing<Listed<Versioned<T>> & WithCursor> {
    return listing(this.#entries(options));
  }

  async *#entries(
    options: KeysOptions & CursorOptions & UnreadableOptions,
  ): AsyncGenerator<Listed<Versioned<T>> & WithCursor, void> {
    const each = await this.registers.listing("consistent entries", options);
    yield* entriesOf(this.registers.sourceFor(each), each);
  }

  async *#range(key: string, options: ConsistentRangeOptions): AsyncGenerator<Sorted<Versioned<T>> & WithCursor, void> {
    const each = await this.registers.listing("consistent range", options, true);
    yield* rangeOf(this.registers.sourceFor(each), key, each);
  }

  /**
   * Yields the changes of a key, a prefix or the whole bucket, like {@link Bucket.watch}. It shows only committed
   * writes. Each key of a transaction is a separate change.
   */
  watch(options: WatchOptions = {}): AsyncGenerator<WatchEvent<Versioned<T>>, void> {
    return this.#watch(options, false);
  }

  async *#watch(options: WatchOptions, isOfItems: boolean): AsyncGenerator<WatchEvent<Versioned<T>>, void> {
    checkOptions(taken("consistent watch", options));
    yield* watchOf(this.registers.sourceFor({ signal: options.signal }), options, () =>
      this.#createToWatch(options, isOfItems),
    );
  }

  /**
   * Runs a worker of the subscription `name`, like {@link Bucket.subscribe}. `handler` gets the latest committed state
   * of each changed key at least once, and may not see the states in between.
   */
  subscribe(name: string, handler: ChangeHandler<Versioned<T>>, options: SubscribeOptions = {}): Promise<void> {
    return this.#subscribe(name, handler, options, false);
  }

  async #subscribe(
    name: string,
    handler: ChangeHandler<Versioned<T>>,
    options: SubscribeOptions,
    isOfItems: boolean,
  ): Promise<void> {
    checkOptions(taken("consistent subscribe", options));
    await subscribeTo(this.registers.sourceFor({}), name, handler, options, () =>
      this.#createToWatch(options, isOfItems),
    );
  }

  /**
   * Deletes the subscription `name`, if it exists, together with its backlog of changes that no worker has handled yet.
   */
  async unsubscribe(name: string, options: CallOptions = {}): Promise<void> {
    checkOptions(taken("unsubscribe", options));
    await unsubscribeFrom(this.registers.transport, this.name, name, options);
  }

  /**
   * Runs a live query, like {@link Bucket.live}: it yields the result of `read` at once, and calls `read` again after
   * changes.
   */
  live<R>(read: () => R | Promise<R>, options: LiveOptions = {}): AsyncGenerator<Live<R>, void> {
    return liveOf(this.liveScope(undefined, options), read, options);
  }

  /**
   * @internal Tells a live query, which repeats a read after each change, where to watch for changes: in this bucket,
   * or only among the items under `key`. Before it watches, the query calls the result's `prepare`, which creates the
   * bucket as a strongly consistent one if this is the client's first use of it and it is not one yet. With a `key`,
   * such a new bucket is ordered, because only an ordered bucket has several items under one key.
   */
  liveScope(key?: string, options?: LiveOptions): LiveScope {
    const isOfItems = key !== undefined;
    const prepare = (signal: AbortSignal): Promise<void> =>
      this.#createToWatch({ key: key ?? options?.key, prefix: options?.prefix, signal }, isOfItems);
    return { bucket: this.name, transport: this.registers.transport, key, prepare };
  }

  /**
   * @internal An object that identifies the client: its `closed` signal, which all its buckets share. By this object
   * and the bucket's name, React's hooks recognize the same bucket even if the program opens it anew at each render.
   */
  get owner(): object {
    return this.registers.transport.closed;
  }

  #createToWatch({ signal, key, prefix, cursor }: WatchOptions, isOfItems: boolean): Promise<void> {
    const { registers } = this;
    const isOrdered = isOfItems || registers.options.ordered === true || Boolean(key && prefix);
    // A watch with both `key` and `prefix` filters by sort key, which members accept only in an ordered bucket. A
    // bucket that was deleted is no longer ordered, so such a watch creates it again, unless it resumes from a
    // `cursor`. Other watches create the bucket only at the client's first use of it, so that they do not undo a
    // delete.
    const check = key && prefix && !cursor ? "confirm" : "confirmUnlessDeleted";
    return registers.kinds[check](this.name, isOrdered, registers.deadline({ signal }));
  }

  /**
   * Returns the collection of `key`: the items that are stored under that key, each with a different sort key, by which
   * they are ordered. Only an ordered bucket has sort keys: see the option `ordered` of `kv.consistentBucket`.
   */
  collection(key: string): ConsistentCollection<T, In, Index> {
    const { registers } = this;
    // If a JavaScript program passes an undefined `key` by mistake, use the empty key instead. Otherwise a live
    // query of this collection would cover the whole bucket.
    const scope = { key: key ?? "" };
    return collectionOf<ConsistentCollection<T, In>>(this, key, {
      registers,
      range: (options = {}) => listing(this.#range(key, options)),
      ...this.queriesOf(key),
      // `collectionOf` would provide these three methods too, but they must know that they are called on a collection.
      // The client's first call on a strongly consistent bucket creates that bucket if necessary, and a call on a
      // collection must create it as an ordered one, because only those have collections.
      watch: (options) => this.#watch(scopedTo(key, options), true),
      subscribe: (name, handler, options) => this.#subscribe(name, handler, scopedTo(key, options), true),
      live: (read, options) => liveOf(this.liveScope(scope.key, options), read, scopedTo(key, options)),
    });
  }

  /**
   * The common wrapper of all calls on one key. It copies the key, rejects unknown or invalid options, starts the
   * deadline, runs `work`, and adds the key's name to errors.
   */
  async #call<O extends CallOptions, R>(
    call: "get" | "put" | "delete" | "update" | "patch" | "touch",
    key: Key,
    options: O,
    work: (key: Key, options: O, deadline: Deadline) => Promise<R>,
  ): Promise<R> {
    key = copyOfKey(key);
    let deadline: Deadline | undefined;
    try {
      if (options !== NO_OPTIONS) checkOptions((options = withVersionCondition(taken(`consistent ${call}`, options))));
      deadline = this.registers.deadline(options);
      return await work(key, options, deadline);
    } catch (error) {
      throw errorAt(shownKey(this.name, key), error, deadline?.timeoutMs);
    }
  }

  /**
   * Returns a copy of this bucket object for one bulk call, such as `getMany`. Its transport delays reads and puts to
   * limit the bytes in flight.
   */
  #paced(): ConsistentBucket<T, In> {
    const { name, transport, options, kinds } = this.registers;
    return new ConsistentBucket(new Registers(name, new PacedTransport(transport), options, kinds), this.#lines);
  }
}
