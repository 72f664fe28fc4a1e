/**
 * The client that works with bytes: get, put and delete over the peer protocol, sent directly to an owner of the key (Dynamo §6.4). It
 * does not decode values or resolve siblings; the typed client does that on top of it.
 */
import {
  documentBytesMax,
  editBytesMax,
  bucketEditProblem,
  bucketProblem,
  clusterIdText,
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
  type WatchQuery,
  type Primitives,
} from "@kvorum/core/client";
import { GatheredPuts } from "../bulk/gathered-puts.js";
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
} from "./commands.js";
import { dialerFor } from "./dialer.js";
import { addAtEarlierRelease, knowsNoParts } from "./earlier-release.js";
import { errorOf, KvorumError, UnreachableError, ValidationError } from "../errors.js";
import { firstRing } from "./first-ring.js";
import { clusterThatMisses } from "./lone-seed.js";
import type { Key } from "../base/key.js";
import { createPrimitives, nodeText } from "../base/primitives.js";
import { ReadResult } from "../results/read-result.js";
import type { RingCache } from "./ring-cache.js";
import { ANY_PARTITION } from "./router.js";
import { changePageOf } from "../transports/change-page.js";
import type {
  ChangePage,
  ConflictQuery,
  EntryPage,
  FindPage,
  FindQuery,
  KeyQuery,
  RangePage,
  RangeQuery,
  Transport,
} from "../transports/transport.js";
import { ClientSession, type ClientOptions } from "./client-session.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  KindOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "./request-options.js";
import { pause } from "../waits/aborts.js";
import { Deadline } from "../waits/deadline.js";
import { now } from "../waits/time.js";

const SIGNED_OUT_PAUSE_MS = 1_000;

export class RawClient implements Transport {
  /** For the requests that only some programs need (bulk/). */
  readonly session: ClientSession;
  readonly #gathered: GatheredPuts;
  /** Puts that went into a batch and have not ended, by the hash of their key. Later writes of their keys wait for them. These promises never reject. */
  readonly #batched = new Map<bigint, Promise<WriteResult | void>>();
  /** The first owner of this partition serves the watchers. */
  #watchPartition: number | undefined;
  /** When watches may try again after the token function has given no valid token. */
  #signInDueMs = 0;

  private constructor(session: ClientSession) {
    this.session = session;
    this.#gathered = new GatheredPuts(session);
  }

  /**
   * Asks the seeds (`host:port` of peer ports, or URLs) for the ring, for at most `timeoutMs`.
   * @throws ValidationError for an invalid address, UnreachableError or TimeoutError if no seed answers.
   */
  static async connect(seeds: readonly Address[], options: ClientOptions = {}): Promise<RawClient> {
    const dialer = await dialerFor(seeds, options.tls, Boolean(options.token));
    return RawClient.over(new ClientSession(await createPrimitives(), dialer, options), options);
  }

  /** The same without a request. Until the session has a ring, calls must go through an `UnconnectedTransport`. */
  static async unconnected(seeds: readonly Address[], options: ClientOptions): Promise<RawClient> {
    const dialer = await dialerFor(seeds, options.tls, Boolean(options.token));
    return new RawClient(new ClientSession(await createPrimitives(), dialer, options));
  }

  /** The second half of {@link connect}. The simulator gives the session sockets of its own. */
  static async over(first: ClientSession, options: ClientOptions = {}): Promise<RawClient> {
    const { signal, timeoutMs, tls } = options;
    const { dialer } = first;
    let session = first;
    try {
      signal?.throwIfAborted();
      await firstRing(session, timeoutMs, signal, tls === undefined && !dialer.hasUrls ? dialer.seeds : []);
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

  /** Without a context it replaces nothing. Do not modify `value` until the promise settles: the client may send it again. */
  put(bucket: string, key: Key, value: Uint8Array, options: PutOptions = {}): Promise<WriteResult> {
    return promising(() => {
      const { context = NO_CONTEXT, contentType = DEFAULT_CONTENT_TYPE } = options;
      const { ttlSeconds, expiresAtMs } = expiryOf(options);
      const address = this.keyOf(bucket, key, options);
      // The owner compares a document with its merge.
      this.checkSize(value, options.document && Infinity);
      const write = { value, contentType, ttlSeconds, expiresAtMs, context };
      const { hash } = address;
      const mayGather = options.group && !this.session.isWriting(writtenKeyOf(hash)) && !this.#batched.has(hash);
      const gathered = mayGather ? this.#gathered.add(bucket, address, value, options) : undefined;
      if (gathered === undefined) return this.#write(address, write, options);
      const deadline = this.#deadline(options);
      const writing = gathered.then(
        (result) => result ?? this.#send(address, write, { ...options, timeoutMs: deadline.left("write") }),
      );
      const ended = writing.catch(() => {});
      this.#batched.set(hash, ended);
      // One step later than the writes that wait, so that a new one cannot overtake them.
      void ended.then().then(() => this.#batched.delete(hash));
      return writing;
    });
  }

  /**
   * Deletes the versions that `context` covers; without a context, those that a quorum read sees now. A value that another client writes
   * at the same time remains.
   */
  async delete(bucket: string, key: Key, options: DeleteOptions = {}): Promise<WriteResult> {
    const address = this.keyOf(bucket, key, options);
    return this.#write(address, { value: undefined, contentType: "", context: options.context ?? NO_CONTEXT }, options);
  }

  async transact(operations: readonly Operation[], options: TransactOptions = {}): Promise<Transacted> {
    // Checked here, because a member closes the connection of a client whose message is too large.
    const refusal = transactionRefusal(operations, this.ring.valueBytesMax);
    if (refusal?.ok === false) throw errorOf(refusal.failure);
    const { idempotencyKey, reservation, affinity } = options;
    const message = { kind: "transact", operations, idempotencyKey, reservation, writer: this.session.writer } as const;
    const isRepeatable = idempotencyKey !== undefined || !operations.some(isWrite);
    const accept = (answer: Message): Transacted | undefined => (answer.kind === "transacted" ? answer : undefined);
    const partition = affinity === undefined ? ANY_PARTITION : Math.floor(affinity * this.ring.partitions);
    return this.session.ask({ message, partition, isForProposer: true, isRepeatable, accept }, options);
  }

  /** All watchers of this client stay with one member, where they share their reads, until a request fails. */
  async watch(query: WatchQuery, options: CallOptions = {}): Promise<ChangePage> {
    const message = { kind: "client-watch", ...query, bucket: checked(query.bucket) } as const;
    const accept = (answer: Message): ChangePage | undefined =>
      answer.kind === "client-watched" ? changePageOf(nodeText, answer) : undefined;
    const { tokens, end: closed } = this.session;
    // Each attempt dials and calls the program's server. So all watches wait for the same moment, and share one (I1289).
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
    const { prefix = "", start = "", end, reverse = false, limit, r, cursor = "" } = query;
    const { partition } = this.keyOf(bucket, { key, sort: "" }, options);
    const message = { kind: "client-range", bucket, key, prefix, start, end, reverse, limit, r, cursor } as const;
    const accept = (answer: Message): RangePage | undefined =>
      answer.kind === "client-range-said" ? rangePageOf(answer.items, answer.cursor || null) : undefined;
    return this.session.ask({ message, partition, isRepeatable: true, accept }, options);
  }

  async find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    const { index, key, equal, prefix, start, end, digits, declared, reverse = false, limit, r, cursor = "" } = query;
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
    } as const;
    const partition = key === undefined ? ANY_PARTITION : this.keyOf(bucket, { key, sort: "" }, options).partition;
    const accept = (answer: Message): FindPage | undefined =>
      answer.kind === "client-find-said" ? findPageOf(answer.items, answer.cursor || null) : undefined;
    try {
      return await this.session.ask({ message, partition, isRepeatable: true, accept }, options);
    } catch (error) {
      if (!(error instanceof UnreachableError) || !(await this.#isBeforeIndexes(bucket, options))) throw error;
      const detail = `the bucket ${bucket} has no index ${index}; indexes need every member to run release 0.4 or later`;
      throw new KvorumError("not-found", detail);
    }
  }

  /** A member of an earlier release closes the connection when it gets a find. Its settings show that this was no failure of the network. */
  async #isBeforeIndexes(bucket: string, options: CallOptions): Promise<boolean> {
    const said = await this.#askAnyone({ kind: "client-bucket", bucket }, bucketSaidOf, options).catch(() => {});
    return said !== undefined && moreOf(said).indexes === undefined;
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

  /** Safe to repeat while the call lasts. A member makes no attempt after that (I1140). */
  async setBucketConfig(bucket: string, change: BucketEdit, options: CallOptions = {}): Promise<BucketConfig> {
    const problem = bucketEditProblem(change);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    const { r, w, conflicts, ttl, merge, changes, indexes, consistency, ordered, parts } = change;
    const more = JSON.stringify({ merge, changes, indexes, consistency, ordered, parts });
    const message = { kind: "client-set-bucket", bucket: checked(bucket), r, w, conflicts, ttl, more } as const;
    const answer = await this.#askAnyone(message, bucketSaidOf, options).catch((error: unknown) => {
      if (parts === undefined || !(error instanceof KvorumError) || !knowsNoParts(error.message)) throw error;
    });
    if (answer === undefined) return addAtEarlierRelease(this, bucket, change, options);
    const ignored =
      consistency === "consistent" || ordered === true
        ? "the bucket's kind"
        : merge !== undefined || changes !== undefined
          ? "merge and changes"
          : indexes !== undefined
            ? "indexes"
            : undefined;
    if (ignored === undefined || answer.more !== undefined) return bucketConfigOf(answer);
    const detail = `a member of kvorum 0.1.0 has ignored ${ignored}, and applied only the other settings; upgrade all members`;
    throw new ValidationError("bad-parameter", detail);
  }

  async deleteBucket(bucket: string, options: CallOptions = {}): Promise<BucketConfig> {
    const message = { kind: "client-delete-bucket", bucket: checked(bucket) } as const;
    return bucketConfigOf(await this.#askAnyone(message, bucketSaidOf, options));
  }

  get primitives(): Primitives {
    return this.session.primitives;
  }

  get cluster(): string {
    return clusterIdText(this.session.clusterId);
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
  get ring(): RingCache {
    const { ring } = this.session;
    if (ring === undefined) throw new KvorumError("unreachable", "no ring is known");
    return ring;
  }

  /** Requests the ring immediately, not only when it is old or a member has reported a change. */
  async refreshRing(): Promise<void> {
    await this.session.refreshRing();
    await this.session.warmUp();
  }

  /** Resolves when all connections have ended. Calls that still wait reject with a ClosedError. */
  async close(): Promise<void> {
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
    const asked = this.session.ask(question, options);
    return options.patch === undefined ? asked : asked.catch(refusePatchOfEarlierRelease);
  }

  /** Applies the members' limit here, because a member closes the connection of a client that exceeds it. */
  checkSize({ length }: Uint8Array, heldBytes = 0): void {
    const { valueBytesMax } = this.ring;
    if (length <= valueBytesMax) return;
    if (length <= Math.min(editBytesMax(valueBytesMax, heldBytes), documentBytesMax(valueBytesMax))) return;
    // An operator may have raised the limit in the meantime; the new ring will tell.
    this.session.doubtRing();
    throw tooLarge(length, valueBytesMax);
  }

  #askAnyone<T>(message: Message, accept: (answer: Message) => T | undefined, options: CallOptions): Promise<T> {
    return this.session.ask({ message, partition: ANY_PARTITION, isRepeatable: true, accept }, options);
  }

  /** @throws ValidationError for an invalid bucket or key. */
  keyOf(bucket: string, named: Key, options?: KindOptions): KeyId {
    const { key, sort } = checkedKey(bucket, named);
    return keyIdOf(this.session.primitives, this.ring.partitions, bucket, key, kindOf(options), sort);
  }
}

/** A small integer, because that is the cheapest key of a map. */
function writtenKeyOf(hash: bigint): number {
  return low32(hash) >>> 2;
}

/** Turns a thrown error into a rejection without an additional promise, because this runs for every call. */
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

/** A patch has no context. Only a member that does not know patches finds a bad one in it. */
function refusePatchOfEarlierRelease(error: unknown): never {
  if (!(error instanceof ValidationError) || error.code !== "bad-context") throw error;
  throw new ValidationError("bad-parameter", "patches need every member to run release 0.2 or later");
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

/** A member that knows indexes always sends that field, as null if the bucket has none. */
function moreOf({
  more = "{}",
}: ClientBucketSaid): Partial<Omit<BucketConfig, "indexes">> & Pick<BucketChange, "indexes"> {
  return JSON.parse(more) as object;
}

function bucketConfigOf(said: ClientBucketSaid): BucketConfig {
  const { n, r, w, conflicts, ttl } = said;
  const { indexes, ...more } = moreOf(said);
  return { n, r, w, conflicts, ...(ttl !== undefined && { ttl }), ...more, ...(indexes && { indexes }) };
}
