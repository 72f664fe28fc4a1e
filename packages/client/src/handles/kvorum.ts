/// <reference lib="esnext.disposable" preserve="true" />
/** The client of a cluster. Connect once and share it in the whole program. */
import { contentTypeProblem, type BucketConfig, changeNames } from "@kvorum/core/client";
import { markRaw } from "../base/reactivity.js";
import { Bucket } from "./bucket.js";
import { Declarations } from "../transports/declaration.js";
import { msOf, secondsOf } from "../base/durations.js";
import { at } from "../base/error-at.js";
import type { Resolved, Siblings } from "../calls/found.js";
import { ownTypeOf } from "../options/kept.js";
import { refuseUnknown, taken } from "../options/known-options.js";
import { editOf, type BucketChange } from "../options/bucket-change.js";
import { conflictsOf, type Conflict } from "../calls/lists.js";
import { checkOptions } from "../options/option-check.js";
import type {
  BucketDefaults,
  BucketModel,
  BucketOptions,
  CallOptions,
  ClientDefaults,
  ListOptions,
  SchemaBucketOptions,
} from "../options/buckets.js";
import { bucketCodec, documentCodec } from "../values/codecs/codec-of-options.js";
import type { Codec, InputOf } from "../values/codecs/codec.js";
import { bytes } from "../values/codecs/codecs.js";
import { ConsistentBucket } from "./consistent-bucket.js";
import { ConsistentKinds } from "../kinds/registers/kinds.js";
import type { ConsistentBucketOptions, ConsistentSchemaOptions } from "../options/consistent.js";
import { Registers } from "../kinds/registers/registers.js";
import { Documents } from "./documents.js";
import { Editor } from "../editing/editor.js";
import { initialOf } from "../kinds/documents/initial.js";
import { type OpenEditor } from "../port/open-editors.js";
import type { DocumentsOptions } from "../options/documents.js";
import { afterSaves, deleting } from "../calls/own-deletes.js";
import { DocumentSteps } from "../kinds/documents/steps.js";
import { KvorumError, ValidationError } from "../base/errors.js";
import { lockKeysIn, LOCKS_BUCKET, type LockKeys } from "./locks/lock-keys.js";
import type { Lock } from "./locks/lock.js";
import { tryLock, waitForLock, type LockOptions, type LockWaitOptions } from "./locks/take-lock.js";
import type { Device } from "../editing/offline/device.js";
import { LocalData, offlineOf, type Offline } from "../editing/offline/local-data.js";
import type { OfflineStore } from "../base/offline-store.js";
import { LwwAdvice } from "../values/resolvers/lww.js";
import type { AnyResolver, Resolver } from "../values/resolvers/resolver.js";
import type { ClientOptions } from "../connection/client-session.js";
import { RawClient } from "../connection/raw-client.js";
import type { TlsOptions } from "../base/tls/tls-options.js";
import type { Token } from "../connection/tokens.js";
import type { Transaction, TransactionOptions } from "./transactions/transaction.js";
import { Transactions } from "./transactions/transactions.js";
import { DeclaringTransport } from "../transports/declaring.js";
import { OrderedKinds, OrderingTransport } from "../transports/ordering.js";
import { OwnWritesTransport } from "../transports/own-writes.js";
import { RetryingTransport } from "../transports/retrying.js";
import { SessionTransport } from "../transports/session.js";
import { TracedTransport } from "../port/trace.js";
import { TrackingTransport } from "../transports/tracking.js";
import type { Transport } from "../port/transport.js";
import { UnconnectedTransport } from "../transports/unconnected.js";
import { UpdateLines } from "../calls/updating/update-line.js";
import { Deadline } from "../base/waits/deadline.js";
import { keptAlive } from "../base/waits/keep-alive.js";

export interface ConnectOptions extends ClientDefaults {
  /**
   * A name for this program, of 1-64 characters. It is stored with each version that the client writes
   * (`origin.writer`), so that a conflict shows which program wrote each value. If `token` is a grant, which
   * an application signs for one of its users, that user's ID is stored instead, shortened to 64 characters.
   */
  readonly name?: string | undefined;
  /**
   * An access token (from `kvorum token create`) or a grant, if the cluster requires one.
   *
   * You can also pass a function that returns one. The function is called at the start, and again when the cluster
   * rejects the token, as when it has expired or a grant lacks a permission. Calls and watches then continue with the
   * new token. Each grant names a user, and the client does not use one whose user differs from that of its first
   * grant.
   */
  readonly token?: Token | undefined;
  /** The certificates for a cluster that uses TLS. */
  readonly tls?: TlsOptions | undefined;
  /**
   * Lets editors, which `edit` and `editAll` open, work without a network, by keeping their documents and unsaved
   * changes on this device (docs/guide/offline.md). Pass the name of an IndexedDB database, or a store such as
   * `fileStore(directory)`. If `token` is a grant, the data is stored separately for each grant's user. With this
   * option, `connect` does not wait for the cluster.
   */
  readonly offline?: string | OfflineStore | undefined;
  /**
   * Aborts `connect`, which then rejects with the signal's reason. It has no effect on the client once `connect` has
   * returned it.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * What a read returns if its bucket has no resolver (a function that merges siblings) of its own: one value if the
 * client has a default resolver (`Resolving` is true), and otherwise the siblings.
 */
type Default<T, Resolving extends boolean> = Resolving extends true ? Resolved<T> : Siblings<T>;

export class Kvorum<Resolving extends boolean = false> implements AsyncDisposable {
  static {
    markRaw(this);
  }

  readonly #transport: Transport;
  /**
   * Makes each eventually consistent bucket that was opened with the option `ordered` support sort keys and range
   * queries, at its first use, and remembers for which buckets that has been done. A bucket stays unordered if it
   * already has keys, or if the token may not configure it.
   */
  readonly #orders: OrderedKinds;
  readonly #declarations: Declarations;
  readonly #defaults: ClientDefaults;
  readonly #lwwAdvice: LwwAdvice;
  readonly #kinds: ConsistentKinds;
  readonly #lines: UpdateLines;
  readonly #transactions: Transactions;

  /** @hidden */
  constructor(
    transport: Transport,
    defaults: ClientDefaults = {},
    lwwAdvice = new LwwAdvice(transport),
    kinds = new ConsistentKinds(transport),
    lines = new UpdateLines(),
    orders = new OrderedKinds(transport),
    declarations = new Declarations(transport),
  ) {
    this.#orders = orders;
    this.#declarations = declarations;
    this.#kinds = kinds;
    this.#lines = lines;
    this.#transactions = new Transactions(transport, kinds, msOf(defaults.timeout));
    this.#lwwAdvice = lwwAdvice;
    checkOptions(defaults);
    this.#transport = transport;
    this.#defaults = defaults;
  }

  /** @internal Creates a client on `transport`, wrapped in the layers of `stackOver`, such as tracing and retries. */
  static over(transport: Transport, defaults: ClientDefaults): Kvorum {
    return new Kvorum(stackOver(transport, msOf(defaults.timeout)), defaults, new LwwAdvice(transport));
  }

  /**
   * Opens an eventually consistent bucket of JSON documents, which any number of programs may change concurrently
   * (docs/guide/documents.md).
   */
  documents<T, In = unknown, Index extends string = string>(
    name: string,
    options: DocumentsOptions<T, In, Index> & {
      readonly schema: object;
      readonly initial: NoInfer<T | InputOf<In, T>>;
    },
  ): Documents<T, never, InputOf<In, T>, Index>;
  /**
   * Opens a bucket of JSON documents without a schema. The type `T` is inferred from the option `initial`, the value
   * from which an update of a missing key starts.
   */
  documents<T, Index extends string = string>(
    name: string,
    options: DocumentsOptions<T, unknown, Index> & { readonly schema?: undefined; readonly initial: T },
  ): Documents<T, never, never, Index>;
  /**
   * Opens a bucket of JSON documents without the option `initial`, which would stand in for a missing value. So the
   * function of an `update` gets undefined if the key has no value, unless that call has an `initial` of its own.
   */
  documents<T, In = unknown, Index extends string = string>(
    name: string,
    options?: DocumentsOptions<T, In, Index>,
  ): Documents<T, undefined, InputOf<In, T>, Index>;
  documents<T>(name: string, options: DocumentsOptions<T> = {}): Documents<T> {
    const codec = documentCodec(options);
    const complete = this.#complete("documents", options, codec);
    const transport = this.#transportFor(name, complete, false);
    const bucket = new Bucket<T>(name, transport, complete, this.#lwwAdvice);
    const steps = new DocumentSteps(name, transport, complete, initialOf(codec, options.initial));
    LocalData.of(transport)?.outbox.deliverWith(name, (owned) => Editor.deliver(steps, owned));
    return new Documents(bucket, steps, this.#lines);
  }

  /** Gives access to the data that the option `offline` keeps on this device. */
  get offline(): Offline {
    return offlineOf(this.#transport);
  }

  /**
   * Opens an eventually consistent bucket, without sending a request. Values are JSON unless the options name a
   * codec. If the bucket or the client has a resolver, a function that merges siblings, reads return one value.
   * Otherwise they return the siblings.
   */
  bucket<T, In = never>(
    name: string,
    options: BucketOptions<T, In> & { readonly resolve: Resolver<NoInfer<T>> },
  ): Bucket<T, Resolved<T>, In>;
  // The overloads of `bucket` without a codec must come after the first overload that takes a codec. In a call with
  // `codec: json()`, TypeScript infers the type argument of `json()` only once, from the first overload that it tries,
  // so that overload must have a codec to infer it from.
  bucket<T, In = unknown>(
    name: string,
    options: SchemaBucketOptions<T, In> & { readonly resolve: Resolver<NoInfer<T>> },
  ): Bucket<T, Resolved<T>, InputOf<In, T>>;
  bucket<T, In = unknown>(
    name: string,
    options?: SchemaBucketOptions<T, In>,
  ): Bucket<T, Default<T, Resolving>, InputOf<In, T>>;
  bucket<T, In = never>(name: string, options: BucketOptions<T, In>): Bucket<T, Default<T, Resolving>, In>;
  bucket<T>(name: string, options: BucketOptions<T> | SchemaBucketOptions<T> = {}): Bucket<T, never> {
    const complete = this.#complete("bucket", options, bucketCodec(name, options));
    const transport = this.#transportFor(name, complete, false);
    const resolve = options.resolve ?? this.#defaults.resolve;
    return new Bucket<T, never>(name, transport, { ...complete, resolve }, this.#lwwAdvice);
  }

  /**
   * Opens a strongly consistent bucket, in which only one of several concurrent conditional writes can succeed
   * (docs/guide/consistency.md). The first call on the returned object makes the bucket strongly consistent, if the
   * bucket is empty and the token has the `configure` permission. Calls reject with `kind-fixed` if the bucket is
   * eventually consistent and already has keys.
   */
  consistentBucket<T, In = never, Index extends string = string>(
    name: string,
    options: ConsistentBucketOptions<T, In, Index>,
  ): ConsistentBucket<T, In, Index>;
  /** Opens a strongly consistent bucket of JSON values, which may have a schema. */
  consistentBucket<T, In = unknown, Index extends string = string>(
    name: string,
    options?: ConsistentSchemaOptions<T, In, Index>,
  ): ConsistentBucket<T, InputOf<In, T>, Index>;
  consistentBucket<T>(
    name: string,
    options: ConsistentBucketOptions<T> | ConsistentSchemaOptions<T> = {},
  ): ConsistentBucket<T> {
    const { codec, ttl, ordered, indexes, timeout, hedge } = this.#complete(
      "consistentBucket",
      options,
      bucketCodec(name, options),
    );
    const problem = contentTypeProblem(ownTypeOf(codec));
    if (problem !== undefined)
      throw new ValidationError("bad-parameter", `the codec of the bucket ${name}: ${problem}`);
    const transport = this.#transportFor(name, { ordered, indexes }, true);
    const registers = new Registers(name, transport, { codec, ttl, ordered, indexes, timeout, hedge }, this.#kinds);
    return new ConsistentBucket(registers, this.#lines);
  }

  /**
   * Returns the transport for one bucket object, with layers that configure the bucket at its first use. They try to
   * add the merge rules and indexes that the options declare and the bucket lacks, and to make the bucket ordered if
   * the options say so. A strongly consistent bucket (`consistent`) gets no layer for the latter, because
   * `ConsistentKinds` makes it consistent and ordered in one change.
   */
  #transportFor(
    name: string,
    { ordered, merge, indexes }: BucketDefaults & BucketModel,
    consistent: boolean,
  ): Transport {
    const declaration = this.#declarations.of(name, { merge, indexes, ordered, consistent });
    const inner = declaration ? new DeclaringTransport(this.#transport, declaration) : this.#transport;
    return ordered === true && !consistent ? new OrderingTransport(inner, this.#orders) : inner;
  }

  /**
   * Builds the defaults for all calls of a bucket object from the options with which it is opened. It rejects options
   * that `call` does not support, takes a missing `timeout` or `hedge` from the client's defaults, and converts
   * durations such as `"5s"` to numbers, so that each call need not.
   */
  #complete<T>(
    call: "documents" | "bucket" | "consistentBucket",
    options: BucketDefaults & BucketModel,
    codec: Codec<T>,
  ): BucketOptions<T> {
    const { r, w, sloppy, ordered, merge, indexes, ttl, timeout, hedge } = taken(call, options);
    if (call === "consistentBucket") checkOptions(options);
    return {
      codec,
      r,
      w,
      sloppy,
      ordered,
      merge,
      indexes,
      ttl: secondsOf(ttl),
      timeout: msOf(timeout ?? this.#defaults.timeout),
      hedge: msOf(hedge ?? this.#defaults.hedge, "hedge"),
    };
  }

  /**
   * Runs `work` as a serializable transaction, and resolves with its result (docs/guide/consistency.md). All its writes
   * take effect atomically, or none does. If another write changes a key that `work` has read, `work` may run again, so
   * it must have no side effects. If it throws, nothing is written.
   */
  async transaction<R>(work: (tx: Transaction) => R | Promise<R>, options: TransactionOptions = {}): Promise<R> {
    checkOptions(taken("transaction", options));
    return at("transaction", this.#transactions.run(work, options));
  }

  /**
   * Waits until the lock is free, and acquires it. The client renews the lock until you release it, as in
   * `await using lock = await kv.lock("report")`. A holder can lose the lock at any moment, so protect critical writes
   * with the lock's fencing `token`. An outage makes the call reject if its first attempt fails, but does not end a
   * wait that has already found the lock taken.
   * @throws TimeoutError if another holder still has the lock after `timeout`, or the cluster has not responded by
   * then.
   */
  async lock(name: string, options: LockWaitOptions = {}, ...more: []): Promise<Lock> {
    return at("lock", waitForLock(this.#locks(options, more), name, taken("lock", options)));
  }

  /** Like {@link lock}, but does not wait: it resolves with undefined if another holder has the lock. */
  async tryLock(name: string, options: LockOptions = {}, ...more: []): Promise<Lock | undefined> {
    return at("tryLock", tryLock(this.#locks(options, more), name, taken("tryLock", options)));
  }

  /**
   * Returns the object that reads and writes the keys of locks, in the bucket that `options` names or the default one.
   * It first rejects the arguments that other lock libraries take: a function to run under the lock, or a number in
   * place of the options. If such a function were ignored, it would never run, and the lock would never be released.
   */
  #locks(options: LockOptions, more: readonly unknown[]): LockKeys {
    if (typeof options !== "object" || more.some((each) => typeof each === "function"))
      throw new ValidationError(
        "bad-parameter",
        "a lock takes a name and options such as { ttl: 30 }, and runs no function: do the work, then call its release()",
      );
    const { bucket = LOCKS_BUCKET } = options;
    const { timeout, hedge } = this.#defaults;
    const registers = new Registers(
      bucket,
      this.#transport,
      { codec: bytes(), timeout, hedge, isUrgent: true },
      this.#kinds,
    );
    return lockKeysIn(new ConsistentBucket(registers, this.#lines));
  }

  /**
   * Returns a client of the same cluster that reads its own writes, and never reads an older state of a key than it has
   * read before, whichever nodes respond (Terry et al. 1994). That holds for reads of the 10,000 keys that it has used
   * most recently, but not for lists, queries or watches. A read fails with `session-not-met` if no replica has such a
   * state in time. docs/guide/quorums.md describes the cost.
   */
  session(): Kvorum<Resolving> {
    return new Kvorum(
      new SessionTransport(this.#transport),
      this.#defaults,
      this.#lwwAdvice,
      this.#kinds,
      this.#lines,
      this.#orders,
      this.#declarations,
    );
  }

  /**
   * Lists the keys that have several concurrent values, in all buckets. That includes documents whose values merge
   * without a conflict. The list comes from the nodes that can be reached, and may still have a key that was resolved a
   * moment ago.
   */
  conflicts(options: ListOptions = {}): AsyncGenerator<Conflict, void, undefined> {
    return conflictsOf(this.#transport, undefined, { timeout: this.#defaults.timeout, ...options });
  }

  /** Reads the bucket's configuration in the cluster. */
  async configuration(bucket: string, options: CallOptions = {}): Promise<BucketConfig> {
    checkOptions(taken("configuration", options));
    const { timeout, signal } = options;
    return at(bucket, this.#transport.bucketConfig(bucket, { timeoutMs: msOf(timeout), signal }));
  }

  /**
   * Changes a bucket's settings for all programs. They include the default quorums, whether the cluster keeps siblings
   * or only the newest write (`lww`), the merge rules, the indexes, and for an empty bucket whether it is strongly
   * consistent or ordered.
   *
   * Only the settings that `change` names are changed. Likewise, merge rules and indexes that `change.merge` and
   * `change.indexes` do not name are kept. `null` removes a rule or an index.
   *
   * The call resolves when a majority of the nodes has the change on disk, and the nodes that are up apply it.
   */
  async configure(bucket: string, change: BucketChange, options: CallOptions = {}): Promise<BucketConfig> {
    checkOptions(taken("configure", options));
    refuseUnknown("configure()", change, changeNames);
    const { timeout, signal } = options;
    const edit = editOf(change);
    const n = edit.n === undefined ? undefined : (await this.configuration(bucket, options)).n;
    if (edit.n !== n)
      throw new ValidationError("bad-parameter", `configure() cannot change n: every bucket has ${n} replicas`);
    const config = await at(
      bucket,
      this.#transport.setBucketConfig(bucket, edit, { timeoutMs: msOf(timeout), signal }),
    );
    this.#declarations.forget(bucket);
    return config;
  }

  /**
   * Deletes a bucket for all programs: its keys, its settings, and the history of its overwritten values. The console's
   * conflict inbox, in which people resolve conflicts by hand, also drops its undo records for the bucket. This can't
   * be undone. The name can be used again at once, with the default settings.
   */
  async deleteBucket(bucket: string, options: CallOptions = {}): Promise<void> {
    checkOptions(taken("deleteBucket", options));
    const { timeout, signal } = options;
    const transport = this.#transport;
    const timeoutMs = msOf(timeout);
    const { closed } = transport;
    const held = this.#transport.state.editors.holdSaves(bucket);
    const send = async (): Promise<unknown> => {
      if (held.length > 0)
        await afterSaves(held, new Deadline(timeoutMs ?? transport.defaultTimeoutMs, { signal, closed }));
      return transport.deleteBucket(bucket, { timeoutMs, signal });
    };
    await at(
      bucket,
      deleting(held, send, () => true),
    );
    this.#orders.forget(bucket);
    this.#declarations.forget(bucket, true);
  }

  /**
   * @internal Adds a Yjs provider, which keeps a Yjs document in sync with the cluster, to the client's list of open
   * editors. The client's `close` then saves the provider's changes and closes it. The returned function removes the
   * provider from the list again. It is a method so that the provider, which is in the separate entry point
   * `kvorum/yjs`, can reach the list through the client object that it was given.
   */
  noteOpen(editor: OpenEditor): () => void {
    return this.#transport.state.editors.add(editor);
  }

  /** @internal The offline store in which a Yjs provider keeps its local copy, if the client has the option `offline`. */
  offlineDevice(): Device | undefined {
    return LocalData.of(this.#transport)?.device;
  }

  /**
   * @internal Records that the bucket holds Yjs documents. The client then refuses a `delete` without a sort key
   * in that bucket, because a Yjs document consists of several items, and `delete` would remove only one.
   */
  noteYjsBucket(bucket: string): void {
    this.#transport.state.yjsBuckets.note(bucket);
  }

  /**
   * Closes the open editors (from `edit` and `editAll`) and Yjs providers, which first save their changes, and then
   * closes all connections. Pending calls reject with a ClosedError, whose `effect` is "unknown" if their write was
   * sent.
   *
   * If an editor or provider cannot save in one more attempt, the client is still closed, but this call rejects, unless
   * the changes are kept on the device (option `offline`).
   *
   * On a client that `session()` has returned, this call does nothing.
   */
  close(): Promise<void> {
    const transport = this.#transport;
    // A client that `session()` has returned shares its connections and editors with the original client, so closing it
    // leaves them open.
    if (transport instanceof SessionTransport) return transport.close();
    return transport.state.editors.closeBefore(async () => {
      await transport.close();
      await transport.state.local?.close();
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Wraps a transport in the layers that every client has. From the outside in, they track which reads a live query
 * makes, publish traces, remember the contexts of the client's own writes (so that a put without a context replaces
 * them), warn if a merge rule cannot apply to a written value, and retry failed requests.
 */
export function stackOver(transport: Transport, timeoutMs?: number): Transport {
  const inner = new OwnWritesTransport(new RetryingTransport(transport, timeoutMs));
  return new TrackingTransport(new TracedTransport(inner));
}

/**
 * @internal Maps the error of a `connect` that has failed to reach or use the cluster to a function that repeats that
 * `connect`. An adapter for another library, such as Keyv, may have been given only the promise from `connect`, and
 * uses this map to connect again after that promise has rejected.
 */
export const reconnects = new WeakMap<object, () => Promise<Kvorum>>();

/**
 * Connects to a cluster. `seeds` are the peer addresses (`host:port`) of some nodes; the more, the better. In a
 * browser, pass the URLs of HTTP ports or of a proxy instead. All requests then go over a WebSocket
 * (docs/guide/browsers.md).
 *
 * The call resolves when a node has responded, or with the option `offline`, without waiting for one. It retries
 * unreachable seeds until `timeout` has passed (default 5,000 ms, or 15,000 while the connection to a URL is still
 * opening). A pending call keeps the process alive, but an idle client does not, so a program may end without calling
 * `close`.
 * @throws UnreachableError if no node can be reached, TimeoutError if none responds in time.
 */
export function connect(
  seeds: string | readonly string[],
  options: ConnectOptions & { readonly resolve: AnyResolver },
): Promise<Kvorum<true>>;
export function connect(seeds: string | readonly string[], options?: ConnectOptions): Promise<Kvorum>;
export async function connect(
  seeds: string | readonly string[],
  options: ConnectOptions = {},
): Promise<Kvorum<boolean>> {
  checkOptions(taken("connect", options));
  const addresses = typeof seeds === "string" ? [seeds] : seeds;
  if (options.offline !== undefined) {
    const raw = await at("connect", RawClient.unconnected(addresses, clientOptionsOf(options)));
    await at("connect", keepOnDevice(raw, options));
    return Kvorum.over(new UnconnectedTransport(raw), options);
  }
  const raw = RawClient.connect(addresses, clientOptionsOf(options));
  try {
    return Kvorum.over(await at("connect", keptAlive(raw)), options);
  } catch (error) {
    if (error instanceof KvorumError) reconnects.set(error, () => connect(seeds, { ...options, signal: undefined }));
    throw error;
  }
}

/**
 * @internal Opens the store on this device that the option `offline` names, in which the client keeps documents and
 * unsaved changes. If that fails, or `signal` has aborted meanwhile, it closes the client and rejects.
 */
export async function keepOnDevice(raw: RawClient, { offline, signal }: ConnectOptions): Promise<void> {
  if (offline === undefined) return;
  try {
    await LocalData.open(offline, raw, raw.session.tokens);
    signal?.throwIfAborted();
  } catch (error) {
    await raw.close();
    await raw.state.local?.close();
    throw error;
  }
}

/** @internal */
export function clientOptionsOf(options: ConnectOptions): ClientOptions {
  const { name, timeout, token, tls, signal } = options;
  refuseUnknown("tls", tls ?? {}, ["ca", "cert", "key"]);
  return {
    ...(name !== undefined && { name }),
    ...(token !== undefined && { token: typeof token === "function" ? token : token.trim() }),
    // The type does not allow `tls: false`, but a JavaScript program may pass that to mean "no TLS".
    ...(tls !== undefined && (tls as unknown) !== false && { tls }),
    ...(timeout !== undefined && { timeoutMs: msOf(timeout) }),
    ...(signal !== undefined && { signal }),
  };
}
