/// <reference lib="esnext.disposable" preserve="true" />
/** The client of a cluster. Connect once and share it in the whole program. */
import { contentTypeProblem, type BucketConfig } from "@kvorum/core/client";
import { markRaw } from "./base/reactivity.js";
import { Bucket } from "./buckets/bucket.js";
import { Declarations } from "./buckets/declaration.js";
import { msOf, secondsOf } from "./buckets/durations.js";
import { at } from "./buckets/error-at.js";
import type { Resolved, Siblings } from "./buckets/found.js";
import { ownTypeOf } from "./buckets/kept.js";
import { taken, warnOfUnknown, warnOnce } from "./buckets/known-options.js";
import { copyOfChange, SETTINGS, type BucketChange } from "./buckets/bucket-change.js";
import { conflictsOf, type Conflict } from "./buckets/lists.js";
import { checkOptions } from "./buckets/option-check.js";
import type {
  BucketDefaults,
  BucketModel,
  BucketOptions,
  CallOptions,
  ClientDefaults,
  ListOptions,
  SchemaBucketOptions,
} from "./buckets/options.js";
import { bucketCodec, documentCodec } from "./codecs/codec-of-options.js";
import type { Codec, InputOf } from "./codecs/codec.js";
import { bytes } from "./codecs/codecs.js";
import { ConsistentBucket } from "./consistent/consistent-bucket.js";
import { ConsistentKinds } from "./consistent/kinds.js";
import type { ConsistentBucketOptions, ConsistentSchemaOptions } from "./consistent/options.js";
import { Registers } from "./consistent/registers.js";
import { Documents } from "./documents/documents.js";
import { Editor } from "./documents/editor.js";
import { initialOf } from "./documents/initial.js";
import { closeWithEditors, holdSaves, noteOpen, type OpenEditor } from "./documents/open-editors.js";
import type { DocumentsOptions } from "./documents/options.js";
import { afterSaves, deleting } from "./documents/own-deletes.js";
import { DocumentSteps } from "./documents/steps.js";
import { KvorumError, ValidationError } from "./errors.js";
import { lockKeysIn, LOCKS_BUCKET, type LockKeys } from "./locks/lock-keys.js";
import type { Lock } from "./locks/lock.js";
import { tryLock, waitForLock, type LockOptions, type LockWaitOptions } from "./locks/take-lock.js";
import { otherUserError } from "./offline/device.js";
import { LocalData, offlineOf, type Offline } from "./offline/local-data.js";
import type { OfflineStore } from "./offline/store.js";
import { LwwAdvice } from "./resolvers/lww.js";
import type { AnyResolver, Resolver } from "./resolvers/resolver.js";
import type { ClientOptions } from "./connection/client-session.js";
import { RawClient } from "./connection/raw-client.js";
import type { TlsOptions } from "./tls/tls-options.js";
import type { Token } from "./connection/tokens.js";
import type { Transaction, TransactionOptions } from "./transactions/transaction.js";
import { Transactions } from "./transactions/transactions.js";
import { DeclaringTransport } from "./transports/declaring.js";
import { OrderedKinds, OrderingTransport } from "./transports/ordering.js";
import { OwnWritesTransport } from "./transports/own-writes.js";
import { RetryingTransport } from "./transports/retrying.js";
import { RuleWarningsTransport } from "./transports/rule-warnings.js";
import { SessionTransport } from "./transports/session.js";
import { TracedTransport } from "./transports/trace.js";
import { TrackingTransport } from "./transports/tracking.js";
import type { Transport } from "./transports/transport.js";
import { UnconnectedTransport } from "./transports/unconnected.js";
import { noteYjsBucket } from "./transports/yjs-buckets.js";
import { UpdateLines } from "./updating/update-line.js";
import { Deadline } from "./waits/deadline.js";
import { keptAlive } from "./waits/keep-alive.js";

export interface ConnectOptions extends ClientDefaults {
  /** Names this program: 1-64 characters, stored with each version that it writes (`origin.writer`) and shown where versions are compared. With a grant, its user is stored instead. */
  readonly name?: string | undefined;
  /**
   * A token or a grant, if the cluster asks for one: `kvorum token create` gives it. A function is asked at the start, and again when its
   * token has expired, or its grant lacks a right; calls and watches then go on with the new one. A grant of another user is refused.
   */
  readonly token?: Token | undefined;
  /** For a cluster that uses TLS. */
  readonly tls?: TlsOptions | undefined;
  /**
   * Lets editors work without a network (docs/guide/browsers.md#work-offline). It is the name of a database in IndexedDB, or a store such as
   * `fileStore(directory)`, and must be another one for each user. `connect` then does not wait for the cluster.
   */
  readonly offline?: string | OfflineStore | undefined;
  /** Aborting ends `connect`, which rejects with the signal's reason. It does not concern the client that `connect` returned. */
  readonly signal?: AbortSignal | undefined;
}

/** `Resolving` is true if the client has a default resolver. */
type Default<T, Resolving extends boolean> = Resolving extends true ? Resolved<T> : Siblings<T>;

export class Kvorum<Resolving extends boolean = false> implements AsyncDisposable {
  static {
    markRaw(this);
  }

  readonly #transport: Transport;
  /** For available buckets with the option `ordered`. */
  readonly #orders: OrderedKinds;
  readonly #declarations: Declarations;
  readonly #defaults: ClientDefaults;
  readonly #lwwAdvice: LwwAdvice;
  readonly #kinds: ConsistentKinds;
  readonly #lines: UpdateLines;
  readonly #transactions: Transactions;

  /** @internal */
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

  /** @internal Adds request tracing and retries to `transport`. */
  static over(transport: Transport, defaults: ClientDefaults): Kvorum {
    return new Kvorum(stackOver(transport, msOf(defaults.timeout)), defaults, new LwwAdvice(transport));
  }

  /** Returns the JSON documents of an available bucket, which any number of programs may change at once (docs/guide/documents.md). */
  documents<T, In = unknown, Index extends string = string>(
    name: string,
    options: DocumentsOptions<T, In, Index> & {
      readonly schema: object;
      readonly initial: NoInfer<T | InputOf<In, T>>;
    },
  ): Documents<T, never, InputOf<In, T>, Index>;
  /** Without a schema, `initial` determines `T`. */
  documents<T, Index extends string = string>(
    name: string,
    options: DocumentsOptions<T, unknown, Index> & { readonly schema?: undefined; readonly initial: T },
  ): Documents<T, never, never, Index>;
  /** Without `initial`, an update of a missing key gets undefined. */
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

  /** What the option `offline` keeps on this device. */
  get offline(): Offline {
    return offlineOf(this.#transport);
  }

  /**
   * Returns a typed bucket. The codec or the schema determines the type of values. If the bucket or the client has a resolver, reads return one value.
   */
  bucket<T, In = never>(
    name: string,
    options: BucketOptions<T, In> & { readonly resolve: Resolver<NoInfer<T>> },
  ): Bucket<T, Resolved<T>, In>;
  // The first overload must have a codec: TypeScript infers the type of a bare `json()` only once.
  bucket<T, In = unknown>(
    name: string,
    options: SchemaBucketOptions<T, In> & { readonly resolve: Resolver<NoInfer<T>> },
  ): Bucket<T, Resolved<T>, InputOf<In, T>>;
  bucket<T, In = unknown>(
    name: string,
    options: SchemaBucketOptions<T, In>,
  ): Bucket<T, Default<T, Resolving>, InputOf<In, T>>;
  bucket<T, In = never>(name: string, options: BucketOptions<T, In>): Bucket<T, Default<T, Resolving>, In>;
  bucket<T>(name: string, options: BucketOptions<T> | SchemaBucketOptions<T>): Bucket<T, never> {
    const complete = this.#complete("bucket", options, bucketCodec(name, options));
    const transport = this.#transportFor(name, complete, false);
    const resolve = options.resolve ?? this.#defaults.resolve;
    return new Bucket<T, never>(name, transport, { ...complete, resolve }, this.#lwwAdvice);
  }

  /**
   * Returns a typed bucket in which only one of several writers can win (docs/guide/consistency.md). Its first call makes the bucket consistent, if
   * it is empty and the token may configure it. The calls reject with `kind-fixed` if the bucket is available and has keys.
   */
  consistentBucket<T, In = never, Index extends string = string>(
    name: string,
    options: ConsistentBucketOptions<T, In, Index>,
  ): ConsistentBucket<T, In, Index>;
  /** The same with a schema in place of the codec. */
  consistentBucket<T, In = unknown, Index extends string = string>(
    name: string,
    options: ConsistentSchemaOptions<T, In, Index>,
  ): ConsistentBucket<T, InputOf<In, T>, Index>;
  consistentBucket<T>(
    name: string,
    options: ConsistentBucketOptions<T> | ConsistentSchemaOptions<T>,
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

  /** Its requests wait until the bucket has what the options declare. A consistent bucket's own calls see to its kind. */
  #transportFor(
    name: string,
    { ordered, merge, indexes }: BucketDefaults & BucketModel,
    consistent: boolean,
  ): Transport {
    const declaration = this.#declarations.of(name, { merge, indexes, ordered, consistent });
    const inner = declaration ? new DeclaringTransport(this.#transport, declaration) : this.#transport;
    return ordered === true && !consistent ? new OrderingTransport(inner, this.#orders) : inner;
  }

  /** Checks the options that all kinds of bucket share, adds the client's defaults, and converts durations once for all calls. */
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
   * Runs `work` as if no other client ran at the same time, and resolves with its result (docs/guide/consistency.md). All its writes take effect
   * at one moment, or none does. If another client changes a key that it has read, `work` runs again, so it must have no other effects. If it throws,
   * nothing is written.
   */
  async transaction<R>(work: (tx: Transaction) => R | Promise<R>, options: TransactionOptions = {}): Promise<R> {
    checkOptions(taken("transaction", options));
    return at("transaction", this.#transactions.run(work, options));
  }

  /**
   * Waits until the lock is free, and takes it. It is renewed until it is released: `await using lock = await kv.lock("report")`. A holder can lose it
   * at any moment, so protect what matters with its `token`.
   * @throws TimeoutError if another holder still has it after `timeout`, or the cluster has not answered by then.
   */
  async lock(name: string, options: LockWaitOptions = {}, ...more: []): Promise<Lock> {
    return at("lock", waitForLock(this.#locks(options, more), name, taken("lock", options)));
  }

  /** Like {@link lock}, but resolves with undefined if another holder has it. */
  async tryLock(name: string, options: LockOptions = {}, ...more: []): Promise<Lock | undefined> {
    return at("tryLock", tryLock(this.#locks(options, more), name, taken("tryLock", options)));
  }

  /** Other libraries take a function to run under the lock, or a time. Ignored, the function would never run, and the lock never be released. */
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
   * A client of the same cluster that sees everything it has read or written before, even if other members answer (read your writes,
   * monotonic reads; Terry et al. 1994). docs/guide/quorums.md tells what this costs.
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

  /** Lists the keys of all buckets that have several versions, which a person or a program should resolve. */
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
   * Changes a bucket's configuration for all programs: default quorums, whether the cluster keeps siblings or only the newest write
   * (`lww`), the rules for merging, the indexes, and for an empty bucket whether it is consistent or ordered. Only the settings that `change` names are changed; `merge` replaces all rules, and `indexes` all indexes.
   * Resolves when a majority of the members has the change on disk, and
   * those that are up apply it.
   */
  async configure(bucket: string, change: BucketChange, options: CallOptions = {}): Promise<BucketConfig> {
    checkOptions(taken("configure", options));
    warnOfUnknown("configure()", change, SETTINGS);
    const { timeout, signal } = options;
    const copy: ReturnType<typeof copyOfChange> & { readonly n?: unknown } = copyOfChange(change);
    const config = await at(
      bucket,
      this.#transport.setBucketConfig(bucket, copy, { timeoutMs: msOf(timeout), signal }),
    );
    this.#declarations.forget(bucket);
    if (copy.n !== undefined && copy.n !== config.n)
      warnOnce("configure() ignores n", () => `; every bucket of this cluster has ${config.n} replicas`);
    return config;
  }

  /**
   * Deletes a bucket for all programs: its keys, its settings, and their overwritten values and undo records. This can't be undone. The
   * name can be used again at once, with the default settings.
   */
  async deleteBucket(bucket: string, options: CallOptions = {}): Promise<void> {
    checkOptions(taken("deleteBucket", options));
    const { timeout, signal } = options;
    const transport = this.#transport;
    const timeoutMs = msOf(timeout);
    const { closed } = transport;
    const held = holdSaves(closed, bucket);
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

  /** @internal Lets `close` end a Yjs provider as it ends an editor. An installed `kvorum/yjs` shares no module with its client. */
  noteOpen(editor: Omit<OpenEditor, "client">): () => void {
    return noteOpen({ ...editor, client: this.#transport.closed });
  }

  /** @internal From now on, deleting a key of this bucket gives a warning that names `deleteDoc`. */
  noteYjsBucket(bucket: string): void {
    noteYjsBucket(this.#transport.closed, bucket);
  }

  /**
   * Closes the open editors and Yjs providers, which save their changes, and then all connections. Calls that still wait reject with a ClosedError, whose
   * `effect` is "unknown" if their write was sent. If one of them cannot save in one more attempt, the client is closed and this rejects,
   * unless its changes are kept on the device.
   */
  close(): Promise<void> {
    const transport = this.#transport;
    // A session shares the connections and editors of its client.
    if (transport instanceof SessionTransport) return transport.close();
    return closeWithEditors(transport.closed, async () => {
      await transport.close();
      await LocalData.of(transport)?.close();
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Adds to a transport what all clients have: the tracking of live queries and tracing outside, then the memory of their own writes,
 * the check of merge rules, and retries inside.
 */
export function stackOver(transport: Transport, timeoutMs?: number): Transport {
  const inner = new OwnWritesTransport(new RuleWarningsTransport(new RetryingTransport(transport, timeoutMs)));
  return new TrackingTransport(new TracedTransport(inner));
}

/** @internal For each error of `connect`, how to try again. An adapter may have nothing but the rejected promise. */
export const reconnects = new WeakMap<object, () => Promise<Kvorum>>();

/**
 * Connects to a cluster. `seeds` are peer addresses (`host:port`) of some members; the more, the better. Or they are URLs of HTTP ports or
 * of a proxy, as a page needs them: then all requests go over a WebSocket (docs/guide/browsers.md). Resolves when a member has answered,
 * and retries those that cannot be reached until `timeout` (default 5,000 ms, or 15,000 while a URL is opening) passes. A waiting call keeps the process alive, an idle
 * client does not, so a program may end without calling `close`.
 * @throws UnreachableError if no member can be reached, TimeoutError if none answers in time.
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

/** @internal Applies the option `offline`, and binds the client to the user of that store. If that fails, the client is closed. */
export async function keepOnDevice(raw: RawClient, { offline, signal }: ConnectOptions): Promise<void> {
  if (offline === undefined) return;
  try {
    const { user } = (await LocalData.open(offline, raw)).device.owner;
    signal?.throwIfAborted();
    if (typeof user !== "string") return;
    if ((raw.user ?? user) !== user) throw otherUserError(user);
    raw.session.tokens.user = user;
  } catch (error) {
    await raw.close();
    await LocalData.of(raw)?.close();
    throw error;
  }
}

/** @internal */
export function clientOptionsOf(options: ConnectOptions): ClientOptions {
  const { name, timeout, token, tls, signal } = options;
  warnOfUnknown("tls", tls ?? {}, ["ca", "cert", "key"]);
  return {
    ...(name !== undefined && { name }),
    ...(token !== undefined && { token: typeof token === "function" ? token : token.trim() }),
    // A program for b8fd16d may pass its own `tls: false`.
    ...(tls !== undefined && (tls as unknown) !== false && { tls }),
    ...(timeout !== undefined && { timeoutMs: msOf(timeout) }),
    ...(signal !== undefined && { signal }),
  };
}
