/**
 * The client that works with bytes: get, put and delete over the peer protocol. Over TCP, it sends them directly to an
 * owner of the key if it can (Dynamo §6.4). A node in the same process gets the same messages (node-channel.ts). It
 * does not decode values or resolve siblings; the typed client does that on top of it.
 */
import {
  documentBytesMax,
  editBytesMax,
  bucketEditProblem,
  bucketProblem,
  keyIdOf,
  sharedLimits,
  isWrite,
  low32,
  transactionRefusal,
  type Address,
  type BucketChange,
  type BucketConfig,
  type BucketEdit,
  type ClientBucketSaid,
  type ConflictPage,
  type KeyId,
  type KeyPage,
  type Message,
  type Operation,
  type Transacted,
  type SubscriptionRequest,
  type WatchQuery,
  type Primitives,
  parseWithDigits,
} from "@kvorum/core/client";
import { GatheredPuts } from "./gathered-puts.js";
import {
  checkedKey,
  DEFAULT_CONTENT_TYPE,
  entryPageOf,
  expiryOf,
  findPageOf,
  kindOf,
  NO_CONTEXT,
  putCommandOf,
  rangePageOf,
  tooLarge,
  writeResult,
  type Write,
} from "../port/commands.js";
import { dialerFor } from "./dialer.js";
import { errorOf, KvorumError, ValidationError } from "../base/errors.js";
import { firstRing } from "./first-ring.js";
import { clusterThatMisses } from "./lone-seed.js";
import type { Key } from "../base/key.js";
import { createPrimitives, nodeText } from "../base/primitives.js";
import { ReadResult } from "../base/results/read-result.js";
import type { Channel } from "./channel.js";
import { ANY_PARTITION } from "./router.js";
import { changePageOf, workPageOf } from "../port/change-page.js";
import type {
  ChangePage,
  ConflictQuery,
  EntryPage,
  FindPage,
  FindQuery,
  QueryPage,
  QueryRequest,
  KeyQuery,
  RangePage,
  RangeQuery,
  Transport,
  WorkPage,
} from "../port/transport.js";
import { ClientSession, type ClientOptions } from "./client-session.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  KindOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "../port/request-options.js";
import { pause } from "../base/waits/aborts.js";
import { Deadline } from "../base/waits/deadline.js";
import { now } from "../base/waits/time.js";
import { ClientState } from "../port/client-state.js";

const SIGNED_OUT_PAUSE_MS = 1_000;

export class RawClient<Session extends Channel = ClientSession> implements Transport {
  readonly state = new ClientState();
  /**
   * The client's connections. The field is public so that other modules can send requests that only some programs need,
   * such as those of `kvorum import` and `kvorum export`.
   */
  readonly session: Session;
  /** Undefined for a node in the same process, where a batch of puts would save no frames. */
  readonly #gathered: GatheredPuts | undefined;
  /**
   * The pending puts of `putMany` that went into a batch, one message with many values, by the hash of their key. Later
   * writes of the same key wait for them, to keep their order. These promises never reject.
   */
  readonly #batched = new Map<bigint, Promise<WriteResult | void>>();
  /**
   * A random partition by which all watches of this client are routed. Over TCP they then go to one member, the first
   * available owner of that partition, which reads a changed key only once for all its watches. Another partition is
   * drawn after a watch's request has failed, unless its caller has aborted it.
   */
  #watchPartition: number | undefined;
  /**
   * The time, by `now()`, until which watches pause after an `unauthorized` error, as when the user is signed out. The
   * pause keeps their retries from calling the program's token function again and again, so a client without such a
   * function never sets it.
   */
  #signInDueMs = 0;

  constructor(session: Session) {
    this.session = session;
    this.#gathered = session instanceof ClientSession ? new GatheredPuts(session) : undefined;
  }

  /**
   * Connects to a cluster. It asks the seeds (`host:port` of peer ports, or URLs) for the ring until one responds or
   * `timeoutMs` has passed. Over TCP, it then opens connections to the members in advance.
   * @throws ValidationError for an invalid address, UnreachableError or TimeoutError if no seed answers, and another
   * KvorumError for a permanent failure such as a rejected token.
   */
  static async connect(seeds: readonly Address[], options: ClientOptions = {}): Promise<RawClient> {
    const dialer = await dialerFor(seeds, options.tls, Boolean(options.token));
    return RawClient.over(new ClientSession(await createPrimitives(), dialer, options), options);
  }

  /**
   * Like {@link connect}, but sends nothing, and so has no ring yet. This lets a client with the option `offline` start
   * without a network. Calls must go through an `UnconnectedTransport`, which fetches the ring first.
   */
  static async unconnected(seeds: readonly Address[], options: ClientOptions): Promise<RawClient> {
    const dialer = await dialerFor(seeds, options.tls, Boolean(options.token));
    return new RawClient(new ClientSession(await createPrimitives(), dialer, options));
  }

  /**
   * Gets the ring and connects to the members, through a `ClientSession` that the caller has created. {@link connect}
   * uses this, and so do the simulator and the fake cluster for tests, whose sessions have sockets of their own.
   */
  static async over(first: ClientSession, options: ClientOptions = {}): Promise<RawClient> {
    const { signal, timeoutMs } = options;
    const { dialer } = first;
    let session = first;
    try {
      signal?.throwIfAborted();
      await firstRing(session, timeoutMs, signal);
      const other = await clusterThatMisses(session, options);
      if (other !== undefined) {
        await session.close();
        session = new ClientSession(session.primitives, dialer, options, other);
        await firstRing(session, timeoutMs, signal);
      }
      await session.warmUp();
    } catch (error) {
      await session.close();
      throw error;
    }
    return new RawClient(session);
  }

  get(bucket: string, key: Key, options: GetOptions = {}): Promise<ReadResult> {
    return promising(() => {
      const { id, partition } = this.keyOf(bucket, key, options);
      const { r, sloppy = true, explain, lostForMs } = options;
      const message = { kind: "get", id, r, sloppy, local: false, lostForMs, hops: 0, explain } as const;
      const isForProposer = lostForMs !== undefined;
      const { isOfDocument } = options;
      return this.session.ask(
        { message, partition, isForProposer, isOfDocument, isRepeatable: true, accept: readResultOf },
        options,
      );
    });
  }

  /**
   * Writes a value. An ordinary put of an eventually consistent key says which versions it replaces, by the option
   * `context` (those that a read has seen) or `own` (this client's earlier writes). With neither, the existing versions
   * stay as siblings, unless the bucket uses last-write-wins. Do not modify `value` until the promise settles, because
   * the client may send it again.
   */
  put(bucket: string, key: Key, value: Uint8Array, options: PutOptions = {}): Promise<WriteResult> {
    return promising(() => {
      const { context = NO_CONTEXT, contentType = DEFAULT_CONTENT_TYPE } = options;
      const { ttlSeconds, expiresAtMs } = expiryOf(options);
      const address = this.keyOf(bucket, key, options);
      // A document may exceed the usual size limit if the merged value that it replaces did. The size of that value is
      // not known here, so allow the most that any document may have (`documentBytesMax`). The owner applies the exact
      // limit.
      this.checkSize(value, options.document && Infinity);
      const write = { value, contentType, ttlSeconds, expiresAtMs, context };
      const { hash } = address;
      const mayGather =
        options.group && this.#gathered?.session.isWriting(writtenKeyOf(hash)) === false && !this.#batched.has(hash);
      const gathered = mayGather ? this.#gathered?.add(bucket, address, value, options) : undefined;
      if (gathered === undefined) return this.#write(address, write, options);
      const deadline = this.#deadline(options);
      const writing = gathered.then(
        (result) => result ?? this.#send(address, write, { ...options, timeoutMs: deadline.left("write") }),
      );
      const ended = writing.catch(() => {});
      this.#batched.set(hash, ended);
      // Later writes of this key find `ended` in `#batched`, and are sent when it resolves. The empty `then` delays the
      // entry's removal by one microtask, until they have been sent, so that a still newer write cannot overtake them.
      void ended.then().then(() => this.#batched.delete(hash));
      return writing;
    });
  }

  /**
   * Deletes a key. Of an eventually consistent key, it deletes the versions that `context` covers, or without a context
   * those that a quorum read sees now. If the bucket keeps siblings, a value that another client writes at the same
   * time remains.
   */
  async delete(bucket: string, key: Key, options: DeleteOptions = {}): Promise<WriteResult> {
    const address = this.keyOf(bucket, key, options);
    return this.#write(address, { value: undefined, contentType: "", context: options.context ?? NO_CONTEXT }, options);
  }

  async transact(operations: readonly Operation[], options: TransactOptions = {}): Promise<Transacted> {
    // Check the transaction's size and form before sending it, because a member closes the connection of a client whose
    // message is too large.
    const refusal = transactionRefusal(operations, this.ring.valueBytesMax);
    if (refusal?.ok === false) throw errorOf(refusal.failure);
    const { idempotencyKey, reservation, affinity } = options;
    const message = { kind: "transact", operations, idempotencyKey, reservation, writer: this.session.writer } as const;
    const isRepeatable = idempotencyKey !== undefined || !operations.some(isWrite);
    const accept = (answer: Message): Transacted | undefined => (answer.kind === "transacted" ? answer : undefined);
    const partition = affinity === undefined ? ANY_PARTITION : Math.floor(affinity * this.ring.partitions);
    return this.session.ask({ message, partition, isForProposer: true, isRepeatable, accept }, options);
  }

  /**
   * Waits for the next page of changes. All watches of this client normally use the same member, which then reads a
   * changed key only once for all of them. They choose a member anew after a request has failed, or if that member
   * becomes slow or is disconnected.
   */
  async watch(query: WatchQuery, options: CallOptions = {}): Promise<ChangePage> {
    const message = { kind: "client-watch", ...query, bucket: checked(query.bucket) } as const;
    const accept = (answer: Message): ChangePage | undefined =>
      answer.kind === "client-watched" ? changePageOf(nodeText, answer) : undefined;
    const { tokens, end: closed } = this.session;
    // After an `unauthorized` error, each new attempt opens a connection and calls the token function, which usually
    // calls the program's server. So all watches pause until the same moment, and then share one attempt (I1289). No
    // pause is needed if a member has accepted the client's current token.
    const restMs = tokens.isProven ? 0 : this.#signInDueMs - now();
    if (restMs > 0) await pause(restMs, { signal: options.signal, closed });
    const partition = (this.#watchPartition ??= Math.floor(Math.random() * this.ring.partitions));
    try {
      const question = { message, partition, isForProposer: true, isRepeatable: true, accept };
      return await this.session.ask(question, { ...options, limitMs: sharedLimits.requestTimeoutMaxMs });
    } catch (error) {
      if (partition === this.#watchPartition && options.signal?.aborted !== true) this.#watchPartition = undefined;
      if (tokens.isRenewable && error instanceof KvorumError && error.code === "unauthorized")
        this.#signInDueMs = now() + SIGNED_OUT_PAUSE_MS;
      throw error;
    }
  }

  async subscription(request: SubscriptionRequest, options: CallOptions = {}): Promise<WorkPage> {
    const message = { ...request, bucket: checked(request.bucket) };
    const accept = (answer: Message): WorkPage | undefined =>
      answer.kind === "subscription-said" ? workPageOf(nodeText, answer) : undefined;
    return this.#askAnyone(message, accept, options);
  }

  async listKeys(bucket: string, query: KeyQuery, options: CallOptions = {}): Promise<KeyPage> {
    const { prefix, limit, cursor = "" } = query;
    return this.#askAnyone({ kind: "client-list", bucket: checked(bucket), prefix, limit, cursor }, keyPageOf, options);
  }

  async listEntries(bucket: string, query: KeyQuery, options: CallOptions = {}): Promise<EntryPage> {
    const { prefix, limit, cursor = "" } = query;
    const message = { kind: "client-entries", bucket: checked(bucket), prefix, limit, cursor } as const;
    const accept = (answer: Message): EntryPage | undefined =>
      answer.kind === "client-entries-said" ? entryPageOf(answer.entries, answer.cursor || null) : undefined;
    return this.#askAnyone(message, accept, options);
  }

  async range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    const { prefix = "", start = "", end, reverse = false, limit, r, cursor = "", isCount } = query;
    const { partition } = this.keyOf(bucket, { key, sort: "" }, options);
    const message = {
      kind: "client-range",
      bucket,
      key,
      prefix,
      start,
      end,
      reverse,
      limit,
      r,
      cursor,
      isCount,
    } as const;
    const accept = (answer: Message): RangePage | undefined =>
      answer.kind === "client-range-said" ? rangePageOf(answer.items, answer.cursor || null) : countedPageOf(answer);
    return this.session.ask({ message, partition, isRepeatable: true, accept }, options);
  }

  async find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    const {
      index,
      key,
      equal,
      prefix,
      start,
      end,
      digits,
      declared,
      reverse = false,
      limit,
      r,
      cursor = "",
      isCount,
    } = query;
    const filter = JSON.stringify({ equal, prefix, start, end, digits, declared });
    const message = {
      kind: "client-find",
      bucket: checked(bucket),
      index,
      key,
      filter,
      reverse,
      limit,
      r,
      cursor,
      isCount,
    } as const;
    const partition = key === undefined ? ANY_PARTITION : this.keyOf(bucket, { key, sort: "" }, options).partition;
    const accept = (answer: Message): FindPage | undefined =>
      answer.kind === "client-find-said" ? findPageOf(answer.items, answer.cursor || null) : countedPageOf(answer);
    return await this.session.ask({ message, partition, isRepeatable: true, accept }, options);
  }

  async query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage> {
    const { action, key, prefix, body, limit = 0, r, w, cursor = "", declared } = request;
    const { writer } = this.session;
    const message = {
      kind: "client-query",
      bucket: checked(bucket),
      action,
      key,
      prefix,
      body,
      limit,
      r,
      w,
      cursor,
      declared,
      writer,
    } as const;
    const partition = key === undefined ? ANY_PARTITION : this.keyOf(bucket, { key, sort: "" }, request).partition;
    const accept = (answer: Message): QueryPage | undefined =>
      answer.kind === "client-query-said"
        ? { ...findPageOf(answer.items, answer.cursor || null), summary: answer.summary }
        : undefined;
    return await this.session.ask({ message, partition, isRepeatable: true, accept }, options);
  }

  async listConflicts(
    { bucket, limit, cursor = "", deletes }: ConflictQuery,
    options: CallOptions = {},
  ): Promise<ConflictPage> {
    const name = bucket === undefined ? "" : checked(bucket);
    return this.#askAnyone({ kind: "client-conflicts", bucket: name, limit, cursor, deletes }, conflictPageOf, options);
  }

  async bucketConfig(bucket: string, options: CallOptions = {}): Promise<BucketConfig> {
    return bucketConfigOf(
      await this.#askAnyone({ kind: "client-bucket", bucket: checked(bucket) }, bucketSaidOf, options),
    );
  }

  /**
   * Changes a bucket's settings. An attempt that was delayed cannot undo a later change. A member runs it only after
   * the client has confirmed that it is still waiting, and only until its timeout (I1140). After confirming, the client
   * asks no other member until that one has responded or the timeout has passed (I1141).
   */
  async setBucketConfig(bucket: string, change: BucketEdit, options: CallOptions = {}): Promise<BucketConfig> {
    const problem = bucketEditProblem(change);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    const { n: _, r, w, conflicts, ttl, ...others } = change as BucketEdit & { readonly n?: unknown };
    const more = JSON.stringify(others);
    const message = { kind: "client-set-bucket", bucket: checked(bucket), r, w, conflicts, ttl, more } as const;
    return bucketConfigOf(await this.#askAnyone(message, bucketSaidOf, options));
  }

  async deleteBucket(bucket: string, options: CallOptions = {}): Promise<BucketConfig> {
    const message = { kind: "client-delete-bucket", bucket: checked(bucket) } as const;
    return bucketConfigOf(await this.#askAnyone(message, bucketSaidOf, options));
  }

  get primitives(): Primitives {
    return this.session.primitives;
  }

  get cluster(): string {
    return this.session.cluster;
  }

  get user(): string | undefined {
    return this.session.tokens.lastUser;
  }

  get defaultTimeoutMs(): number {
    return this.session.defaultTimeoutMs;
  }

  get hasTokenFunction(): boolean {
    return this.session.tokens.isRenewable;
  }

  get closed(): AbortSignal {
    return this.session.end;
  }

  /** The ring that this client uses: the addresses of each partition's owners. */
  get ring(): NonNullable<Session["ring"]> {
    const { ring } = this.session;
    if (ring === undefined) throw new KvorumError("unreachable", "no ring is known");
    return ring;
  }

  /**
   * Requests the ring immediately, and over TCP connects to its members in advance. By itself, the client requests the
   * ring only when a call starts, and only if its copy is old, or a failed request suggests a change.
   */
  async refreshRing(this: RawClient): Promise<void> {
    await this.session.refreshRing();
    await this.session.warmUp();
  }

  /** Closes all connections at once. Calls that are still waiting for a response reject with a ClosedError. */
  close(): Promise<void> {
    return this.session.close();
  }

  #deadline({ timeoutMs = this.defaultTimeoutMs, signal }: CallOptions): Deadline {
    return new Deadline(timeoutMs, { signal, closed: this.closed });
  }

  #write(address: KeyId, write: Write, options: PutOptions): Promise<WriteResult> {
    const earlier = this.#batched.size > 0 ? this.#batched.get(address.hash) : undefined;
    if (earlier === undefined) return this.#send(address, write, options);
    const deadline = this.#deadline(options);
    return deadline.within("write", earlier).then((result) => {
      const own = options.own && (result?.context ?? options.own);
      return this.#send(address, write, { ...options, own, timeoutMs: deadline.left("write") });
    });
  }

  #send({ id, hash, partition }: KeyId, write: Write, options: PutOptions): Promise<WriteResult> {
    const message = putCommandOf(this.session.primitives, id, write, options, this.session.writer);
    const isRepeatable = message.operation !== undefined;
    const isOfDocument = options.document !== undefined;
    const isForProposer = options.consistent === true || isOfDocument;
    const writtenKey = isForProposer ? undefined : writtenKeyOf(hash);
    const question = {
      message,
      partition,
      writtenKey,
      isForProposer,
      isOfDocument,
      isRepeatable,
      accept: writeResultOf,
    };
    return this.session.ask(question, options);
  }

  /**
   * Throws a ValidationError if a value exceeds the cluster's size limit. The client checks this itself, because a far
   * too large value would exceed the limit for frames, and make the member close the connection. `heldBytes` is the
   * size of the document that the value replaces. If merging siblings has made that document larger than the limit, the
   * new value may be about as large, up to `documentBytesMax`.
   */
  checkSize({ length }: Uint8Array, heldBytes = 0): void {
    const { valueBytesMax } = this.ring;
    if (length <= valueBytesMax) return;
    if (length <= Math.min(editBytesMax(valueBytesMax, heldBytes), documentBytesMax(valueBytesMax))) return;
    // Have the ring fetched again soon. It carries the size limit, which an operator may have raised in the meantime.
    this.session.doubtRing();
    throw tooLarge(length, valueBytesMax);
  }

  #askAnyone<T>(message: Message, accept: (answer: Message) => T | undefined, options: CallOptions): Promise<T> {
    return this.session.ask({ message, partition: ANY_PARTITION, isRepeatable: true, accept }, options);
  }

  /**
   * Computes a key's ID, hash and partition.
   * @throws ValidationError for an invalid bucket or key.
   */
  keyOf(bucket: string, named: Key, options?: KindOptions): KeyId {
    const { key, sort } = checkedKey(bucket, named);
    return keyIdOf(this.session.primitives, this.ring.partitions, bucket, key, kindOf(options), sort);
  }
}

/**
 * Shortens a key's hash to 30 bits, for the `Map` of writes in flight, because a small integer is the cheapest key for
 * a `Map`. Two keys with the same result do no harm, because it only affects where and when their writes are sent.
 */
function writtenKeyOf(hash: bigint): number {
  return low32(hash) >>> 2;
}

/**
 * Calls `run`, and turns an exception into a rejected promise. An `async` function would do the same, but would create
 * an additional promise for every call.
 */
function promising<T>(run: () => Promise<T>): Promise<T> {
  try {
    return run();
  } catch (error) {
    return Promise.reject(error);
  }
}

function readResultOf(answer: Message): ReadResult | undefined {
  return answer.kind === "got" ? new ReadResult(nodeText, answer) : undefined;
}

function writeResultOf(answer: Message): WriteResult | undefined {
  if (answer.kind !== "put-done") return undefined;
  return writeResult(answer);
}

export function checked(bucket: string): string {
  const problem = bucketProblem(bucket);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  return bucket;
}

function keyPageOf(answer: Message): KeyPage | undefined {
  return answer.kind === "client-listed" ? { keys: answer.keys, cursor: answer.cursor || null } : undefined;
}

function conflictPageOf(answer: Message): ConflictPage | undefined {
  if (answer.kind !== "client-conflicts-listed") return undefined;
  const { conflicts, cursor, total } = answer;
  return { conflicts, cursor: cursor || null, total };
}

function bucketSaidOf(answer: Message): ClientBucketSaid | undefined {
  return answer.kind === "client-bucket-said" ? answer : undefined;
}

/**
 * Decodes the field `more`, in which a member sends as JSON the bucket settings that have no field of their own in the
 * message. There, `indexes` is null if the bucket has none, whereas a `BucketConfig` leaves it out.
 */
function moreOf({
  more = "{}",
}: ClientBucketSaid): Partial<Omit<BucketConfig, "indexes">> & Pick<BucketChange, "indexes"> {
  return parseWithDigits(more) as object;
}

function bucketConfigOf(said: ClientBucketSaid): BucketConfig {
  const { n, r, w, conflicts, ttl } = said;
  const { indexes, ...more } = moreOf(said);
  return { n, r, w, conflicts, ...(ttl !== undefined && { ttl }), ...more, ...(indexes && { indexes }) };
}

function countedPageOf(answer: Message): (RangePage & FindPage) | undefined {
  return answer.kind === "client-counted"
    ? { items: [], count: answer.count, cursor: answer.cursor || null }
    : undefined;
}
