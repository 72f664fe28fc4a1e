/**
 * The client that works with bytes: get, put and delete over the peer protocol, sent directly to an owner of the key (Dynamo §6.4). It
 * does not decode values or resolve siblings; the typed client does that on top of it.
 */
import {
  bucketChangeProblem,
  bucketProblem,
  clusterIdText,
  expiresProblem,
  keyIdOf,
  keyProblem,
  sharedLimits,
  low32,
  operationTag,
  operationTagOf,
  ttlProblem,
  utf8Length,
  type Address,
  type BucketChange,
  type BucketConfig,
  type ClientRequest,
  type ConflictPage,
  type KeyId,
  type KeyPage,
  type MergeSettings,
  type Message,
  type OperationTag,
  type Primitives,
  type PutCommand,
  type PutDone,
} from "@kvorum/core";
import { parseAddress } from "./address.js";
import { GatheredPuts } from "./bulk/gathered-puts.js";
import { KvorumError, ValidationError } from "./errors.js";
import { firstRing } from "./first-ring.js";
import { createPrimitives, nodeText } from "./primitives.js";
import { ReadResult } from "./read-result.js";
import type { RingCache } from "./ring-cache.js";
import { ANY_PARTITION } from "./router.js";
import type { ConflictQuery, KeyQuery, Transport } from "./transports/transport.js";
import { ClientSession, type ClientOptions } from "./client-session.js";
import type { CallOptions, DeleteOptions, GetOptions, PutOptions, WriteResult } from "./request-options.js";
import { Deadline } from "./waits/deadline.js";

/** The content of a write, without its options. */
type Write = Pick<PutCommand, "value" | "contentType" | "ttlSeconds" | "expiresAtMs" | "context">;

const DEFAULT_CONTENT_TYPE = "application/octet-stream";
const NO_CONTEXT = new Uint8Array(0);

export class RawClient implements Transport {
  /** For the requests that only some programs need (bulk/). */
  readonly session: ClientSession;
  readonly #gathered: GatheredPuts;
  /** Puts that went into a batch and have not ended, by the hash of their key. Later writes of their keys wait for them. These promises never reject. */
  readonly #batched = new Map<bigint, Promise<WriteResult | void>>();

  private constructor(session: ClientSession) {
    this.session = session;
    this.#gathered = new GatheredPuts(session);
  }

  /**
   * Asks the seeds (`host:port` of peer ports) for the ring, for at most `timeoutMs`.
   * @throws ValidationError for an invalid address, UnreachableError or TimeoutError if no seed answers.
   */
  static async connect(seeds: readonly Address[], options: ClientOptions = {}): Promise<RawClient> {
    if (seeds.length === 0) throw new ValidationError("bad-parameter", "at least one seed is needed, as HOST:PORT");
    for (const seed of seeds) parseAddress(seed);
    const { signal, timeoutMs = sharedLimits.requestTimeoutMs } = options;
    const session = new ClientSession(await createPrimitives(), [...new Set(seeds)], options);
    try {
      signal?.throwIfAborted();
      await firstRing(session, timeoutMs, signal, options.tls === undefined ? seeds : []);
      await session.warmUp();
    } catch (error) {
      await session.close();
      throw error;
    }
    return new RawClient(session);
  }

  get(bucket: string, key: string, options: GetOptions = {}): Promise<ReadResult> {
    return promising(() => {
      const { id, partition } = this.keyOf(bucket, key);
      const { r, sloppy = true, explain } = options;
      const message = { kind: "get", id, r, sloppy, local: false, hops: 0, explain } as const;
      return this.session.ask({ message, partition, isRepeatable: true, accept: readResultOf }, options);
    });
  }

  /** Without a context it replaces nothing. Do not modify `value` until the promise settles: the client may send it again. */
  put(bucket: string, key: string, value: Uint8Array, options: PutOptions = {}): Promise<WriteResult> {
    return promising(() => {
      const { context = NO_CONTEXT, contentType = DEFAULT_CONTENT_TYPE } = options;
      const { ttlSeconds, expiresAtMs } = expiryOf(options);
      const address = this.keyOf(bucket, key);
      this.#checkSize(value);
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
  async delete(bucket: string, key: string, options: DeleteOptions = {}): Promise<WriteResult> {
    const address = this.keyOf(bucket, key);
    return this.#write(address, { value: undefined, contentType: "", context: options.context ?? NO_CONTEXT }, options);
  }

  async listKeys(bucket: string, query: KeyQuery, options: CallOptions = {}): Promise<KeyPage> {
    const { prefix, limit, cursor = "" } = query;
    return this.#askAnyone({ kind: "client-list", bucket: checked(bucket), prefix, limit, cursor }, keyPageOf, options);
  }

  async listConflicts({ bucket, limit, cursor = "" }: ConflictQuery, options: CallOptions = {}): Promise<ConflictPage> {
    const name = bucket === undefined ? "" : checked(bucket);
    return this.#askAnyone({ kind: "client-conflicts", bucket: name, limit, cursor }, conflictPageOf, options);
  }

  async bucketConfig(bucket: string, options: CallOptions = {}): Promise<BucketConfig> {
    return this.#askAnyone({ kind: "client-bucket", bucket: checked(bucket) }, bucketConfigOf, options);
  }

  /** Safe to repeat: the same change results in the same configuration. */
  async setBucketConfig(bucket: string, change: BucketChange, options: CallOptions = {}): Promise<BucketConfig> {
    const problem = bucketChangeProblem(change);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    const { r, w, conflicts, ttl, merge, changes } = change;
    const merging = merge === undefined && changes === undefined ? undefined : JSON.stringify({ merge, changes });
    const message = { kind: "client-set-bucket", bucket: checked(bucket), r, w, conflicts, ttl, merging } as const;
    const answer = await this.#askAnyone(
      message,
      (said) => (said.kind === "client-bucket-said" ? said : undefined),
      options,
    );
    if (merging === undefined || answer.merging !== undefined) return bucketConfigOf(answer) as BucketConfig;
    const detail =
      "a member of kvorum 0.1.0 has ignored merge and changes, and applied only the other settings; upgrade all members";
    throw new ValidationError("bad-parameter", detail);
  }

  async deleteBucket(bucket: string, options: CallOptions = {}): Promise<BucketConfig> {
    return this.#askAnyone({ kind: "client-delete-bucket", bucket: checked(bucket) }, bucketConfigOf, options);
  }

  get cluster(): string {
    return clusterIdText(this.session.clusterId);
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

  #deadline({ timeoutMs = sharedLimits.requestTimeoutMs, signal }: CallOptions): Deadline {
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
    const operation = operationOf(this.session.primitives, id, write, options);
    const { w, sloppy = true, ifAbsent = false, explain, own, changes, touch, patch } = options;
    const { writer } = this.session;
    const context = own ?? write.context;
    const replacesOwn = own !== undefined;
    const { value, contentType, ttlSeconds, expiresAtMs } = write;
    const message: PutCommand = {
      kind: "put",
      id,
      value,
      contentType,
      ttlSeconds,
      expiresAtMs,
      context,
      replacesOwn,
      w,
      sloppy,
      ifAbsent,
      operation,
      writer,
      changes,
      touch,
      patch,
      hops: 0,
      explain,
    };
    const isRepeatable = operation !== undefined;
    const writtenKey = writtenKeyOf(hash);
    const asked = this.session.ask({ message, partition, writtenKey, isRepeatable, accept: writeResultOf }, options);
    return patch === undefined ? asked : asked.catch(refusePatchOfEarlierRelease);
  }

  /** Applies the members' limit here, because a member closes the connection of a client that exceeds it. */
  #checkSize({ length }: Uint8Array): void {
    const { valueBytesMax } = this.ring;
    if (length <= valueBytesMax) return;
    // An operator may have raised the limit in the meantime; the new ring will tell.
    this.session.doubtRing();
    throw new ValidationError("too-large", `the value is ${length} bytes, and the limit is ${valueBytesMax}`);
  }

  #askAnyone<T>(message: ClientRequest, accept: (answer: Message) => T | undefined, options: CallOptions): Promise<T> {
    return this.session.ask({ message, partition: ANY_PARTITION, isRepeatable: true, accept }, options);
  }

  /** @throws ValidationError for an invalid bucket or key. */
  keyOf(bucket: string, key: string): KeyId {
    const problem = bucketProblem(bucket) ?? keyProblem(key);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    return keyIdOf(this.session.primitives, this.ring.partitions, bucket, key);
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

export function writeResult(done: PutDone): WriteResult {
  const { context, siblings, value, expiresAtMs, needed, received, fallbacks, trace } = done;
  // Copied, because a slice would keep the whole receive buffer in memory.
  const result = { context: context.slice(), siblings, quorum: { needed, received, fallbacks } };
  const patched = value === undefined ? result : { ...result, value: value.slice(), expires: expiresAtMs };
  return trace === undefined ? patched : { ...patched, trace };
}

/** @throws ValidationError for an invalid `ttl` or `expires`, and for both together. */
export function expiryOf({ ttl, expires }: PutOptions): Pick<PutCommand, "ttlSeconds" | "expiresAtMs"> {
  const problem =
    ttl !== undefined && expires !== undefined
      ? "ttl and expires both say when the value ends: pass one"
      : ttl !== undefined
        ? ttlProblem(ttl)
        : expires === undefined
          ? undefined
          : expiresProblem(expires);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  return { ttlSeconds: ttl, expiresAtMs: expires };
}

/** Identifies a write by its idempotency key or operation id. Undefined if it has neither; then it must not be repeated. */
export function operationOf(
  primitives: Primitives,
  id: Uint8Array,
  write: Write,
  { idempotencyKey, operationId, attempt }: DeleteOptions,
): OperationTag | undefined {
  if (idempotencyKey === undefined)
    return operationId && operationTagOf(primitives, operationId, { id, ...write }, attempt);
  checkIdempotencyKey(idempotencyKey);
  return operationTag(primitives, idempotencyKey, { id, ...write }, attempt);
}

/** @throws ValidationError for a key that nodes would refuse. */
function checkIdempotencyKey(idempotencyKey: string): void {
  const bytes = utf8Length(idempotencyKey);
  if (bytes > 0 && bytes <= sharedLimits.idempotencyKeyBytesMax) return;
  const detail = `an idempotency key is 1-${sharedLimits.idempotencyKeyBytesMax} bytes of UTF-8, not ${bytes}`;
  throw new ValidationError("bad-parameter", detail);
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

function bucketConfigOf(answer: Message): BucketConfig | undefined {
  if (answer.kind !== "client-bucket-said") return undefined;
  const { n, r, w, conflicts, ttl } = answer;
  return {
    n,
    r,
    w,
    conflicts,
    ...(ttl !== undefined && { ttl }),
    ...(JSON.parse(answer.merging ?? "{}") as MergeSettings),
  };
}
