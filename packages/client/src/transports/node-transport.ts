/** The transport of a node in the same process: it calls the coordinator directly, without frames or sockets. */
import {
  editBytesMax,
  bucketEditProblem,
  bucketProblem,
  type FoundPage,
  type ItemPage,
  type BucketEdit,
  type BucketConfig,
  type ConflictPage,
  type Failure,
  type Got,
  type KeyPage,
  type NodeApi,
  type Operation,
  type Outcome,
  type Transacted,
  type Primitives,
  type Requester,
  type ClientWatched,
  type SubscriptionRequest,
  type SubscriptionSaid,
  type WatchQuery,
  Hangup,
  sharedLimits,
} from "@kvorum/core/client";
import { checkTimeout } from "../connection/client-session.js";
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
} from "../port/commands.js";
import { ClosedError, errorOf, ValidationError } from "../base/errors.js";
import type { Key } from "../base/key.js";
import { mayWrite, type RequestKind } from "../connection/may-write.js";
import { NodeEndedError } from "../base/retryable.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  KindOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "../port/request-options.js";
import { ReadResult } from "../base/results/read-result.js";
import { onAbort } from "../base/waits/aborts.js";
import { Deadline } from "../base/waits/deadline.js";
import { KeepAlive, keptAlive } from "../base/waits/keep-alive.js";
import { changePageOf, workPageOf } from "../port/change-page.js";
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
  WorkPage,
} from "../port/transport.js";
import { ClientState } from "../port/client-state.js";

/** The functions of an embedded node that a transport uses. */
export type EmbeddedApi = Pick<
  NodeApi,
  | "cluster"
  | "keyOf"
  | "request"
  | "get"
  | "put"
  | "transact"
  | "watches"
  | "listKeys"
  | "ranges"
  | "find"
  | "listConflicts"
  | "listBuckets"
  | "bucketConfig"
  | "readBucketConfig"
  | "setBucketConfig"
  | "deleteBucket"
> & { readonly subscriptions: Pick<NodeApi["subscriptions"], "serve"> };

export interface NodeTransportOptions {
  readonly api: EmbeddedApi;
  readonly primitives: Primitives;
  /** The timeout for calls that do not set their own. */
  readonly timeoutMs: number;
  /** The node's limit for the size of a value, if it differs from the default. */
  readonly valueBytesMax?: number;
  /** Resolves, with the reason, if the embedded node leaves its cluster or fails. */
  readonly ended?: Promise<string>;
  /** Stops the node. */
  readonly close: () => Promise<void>;
}

export class NodeTransport implements Transport {
  readonly state = new ClientState();
  readonly defaultTimeoutMs: number = sharedLimits.requestTimeoutMs;
  readonly #options: NodeTransportOptions;
  /**
   * The pending calls. Each entry has the function that rejects the call, and for a call that may write, the kind of
   * its request. `close` uses that to report whether the call may have taken effect.
   */
  readonly #waiting = new Map<(reason: unknown) => void, RequestKind | undefined>();
  readonly #keepAlive = new KeepAlive(() => this.#waiting.size > 0);
  readonly #end = new AbortController();
  /**
   * For each pending watch, the `Hangup`, a signal that tells the node to end the watch. All are triggered if the node
   * leaves its cluster or fails.
   */
  readonly #hangups = new Set<Hangup>();
  #whyEnded: string | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: NodeTransportOptions) {
    this.#options = options;
    void options.ended?.then((why) => {
      this.#whyEnded = why;
      for (const hangup of this.#hangups) hangup.happen();
    });
  }

  get primitives(): Primitives {
    return this.#options.primitives;
  }

  get cluster(): string {
    return this.#options.api.cluster().cluster;
  }

  get closed(): AbortSignal {
    return this.#end.signal;
  }

  checkSize({ length }: Uint8Array, heldBytes = 0): void {
    const { valueBytesMax = sharedLimits.valueBytesMax } = this.#options;
    const most = editBytesMax(valueBytesMax, heldBytes);
    if (length > most) throw tooLarge(length, most);
  }

  async get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    const { api, primitives } = this.#options;
    const id = this.#idOf(bucket, key, options);
    const { r, sloppy = true, explain = false, lostForMs } = options;
    const command = { kind: "get", id, r, sloppy, local: false, lostForMs, hops: 0, explain } as const;
    const got = await this.#ask<Got>(options, (timeoutMs, reply) =>
      api.get(api.request(id, { via: "embedded", timeoutMs, explain }), command, reply),
    );
    return new ReadResult(primitives.text, got);
  }

  async put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.#write(bucket, key, value, options.contentType ?? DEFAULT_CONTENT_TYPE, options);
  }

  async delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    return this.#write(bucket, key, undefined, "", options);
  }

  async transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    const { idempotencyKey, reservation } = options;
    const command = { kind: "transact", operations, idempotencyKey, reservation } as const;
    return this.#ask(
      options,
      (timeoutMs, reply) => this.#options.api.transact(command, { via: "embedded", timeoutMs }, reply),
      command,
    );
  }

  async watch(query: WatchQuery, options: CallOptions): Promise<ChangePage> {
    const { api, primitives } = this.#options;
    const hangup = new Hangup();
    // End the watch at once if the node has left its cluster or failed. Such a node learns of no more changes, so the
    // watch would otherwise wait as if nobody wrote to the bucket.
    if (this.#whyEnded !== undefined) hangup.happen();
    this.#hangups.add(hangup);
    try {
      const page = await this.#ask<ClientWatched>(options, (_, reply) => api.watches.watch(query, reply, hangup));
      return changePageOf(primitives.text, page);
    } finally {
      this.#hangups.delete(hangup);
      hangup.happen();
    }
  }

  async subscription(request: SubscriptionRequest, options: CallOptions): Promise<WorkPage> {
    const { api, primitives } = this.#options;
    const said = await this.#ask<SubscriptionSaid>(
      options,
      (_, reply) => api.subscriptions.serve(request, reply),
      request,
    );
    return workPageOf(primitives.text, said);
  }

  async listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    checkBucket(bucket);
    const { prefix, limit, cursor } = query;
    const asked = { bucket, prefix, limit, ...(cursor !== undefined && { cursor }) };
    return this.#ask(options, (timeoutMs, reply) => this.#options.api.listKeys(asked, timeoutMs, reply));
  }

  async listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    checkBucket(bucket);
    const { items, cursor } = await this.#ask<ItemPage>(options, (timeoutMs, reply) =>
      this.#options.api.ranges.scan({ bucket, ...query }, { via: "embedded", timeoutMs }, reply),
    );
    return entryPageOf(items, cursor);
  }

  async range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    checkedKey(bucket, { key, sort: "" });
    const { items, cursor } = await this.#ask<ItemPage>(options, (timeoutMs, reply) =>
      this.#options.api.ranges.range({ bucket, key, ...query }, { via: "embedded", timeoutMs }, reply),
    );
    return rangePageOf(items, cursor);
  }

  async find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    checkBucket(bucket);
    const { items, cursor } = await this.#ask<FoundPage>(options, (timeoutMs, reply) =>
      this.#options.api.find({ bucket, ...query }, { via: "embedded", timeoutMs }, reply),
    );
    return findPageOf(items, cursor);
  }

  async listConflicts(
    { bucket, limit, cursor, deletes = false }: ConflictQuery,
    options: CallOptions,
  ): Promise<ConflictPage> {
    if (bucket !== undefined) checkBucket(bucket);
    const asked = { limit, deletes, ...(bucket !== undefined && { bucket }), ...(cursor !== undefined && { cursor }) };
    const page = await this.#ask<ConflictPage>(options, (timeoutMs, reply) =>
      this.#options.api.listConflicts(asked, timeoutMs, reply),
    );
    // Return only the fields that a client also gets over the network.
    const conflicts = page.conflicts.map(({ bucket: name, key, sort, siblings, since }) => ({
      bucket: name,
      key,
      ...(sort !== undefined && { sort }),
      siblings,
      since,
    }));
    return { ...page, conflicts };
  }

  async bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig> {
    checkBucket(bucket);
    const { api } = this.#options;
    return ownCopy(await this.#ask(options, (timeoutMs, reply) => api.readBucketConfig(bucket, timeoutMs, reply)));
  }

  async setBucketConfig(bucket: string, change: BucketEdit, options: CallOptions): Promise<BucketConfig> {
    checkBucket(bucket);
    const { api } = this.#options;
    const problem = bucketEditProblem(change, api.bucketConfig(bucket).n);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    return ownCopy(
      await this.#changeBucket("client-set-bucket", options, (reply, requester) =>
        api.setBucketConfig(bucket, change, reply, requester),
      ),
    );
  }

  async deleteBucket(bucket: string, options: CallOptions): Promise<BucketConfig> {
    checkBucket(bucket);
    return this.#changeBucket("client-delete-bucket", options, (reply, requester) =>
      this.#options.api.deleteBucket(bucket, reply, requester),
    );
  }

  close(): Promise<void> {
    if (this.#closing === undefined) {
      this.#end.abort();
      // A pending write may still take effect: the node continues with it, and other members may already have it.
      for (const [reject, request] of this.#waiting)
        reject(new ClosedError({ effect: request !== undefined && mayWrite(request) ? "unknown" : "none" }));
      this.#closing = keptAlive(this.#options.close());
    }
    return this.#closing;
  }

  #write(
    bucket: string,
    key: Key,
    value: Uint8Array | undefined,
    contentType: string,
    options: PutOptions,
  ): Promise<WriteResult> {
    const { api } = this.#options;
    const id = this.#idOf(bucket, key, options);
    const write = { value, contentType, ...expiryOf(options), context: options.context ?? NO_CONTEXT };
    const command = putCommandOf(this.#options.primitives, id, write, options);
    const { explain = false } = options;
    return this.#ask(
      options,
      (timeoutMs, reply) =>
        api.put(api.request(id, { via: "embedded", timeoutMs, explain }), command, (outcome) =>
          reply(outcome.ok ? { ok: true, value: writeResult(outcome.value) } : outcome),
        ),
      command,
    );
  }

  /**
   * Runs a change or deletion of a bucket. The node's API takes no timeout for those, so the call's timeout is enforced
   * here. A `Hangup`, which works like an abort signal, tells the node when the call has ended, so that the node does
   * not begin the change afterwards.
   */
  #changeBucket(
    kind: "client-set-bucket" | "client-delete-bucket",
    options: CallOptions,
    run: (reply: (outcome: Outcome<BucketConfig>) => void, requester: Requester) => void,
  ): Promise<BucketConfig> {
    const hangup = new Hangup();
    const asked = this.#ask<BucketConfig>(options, (_, reply) => run(reply, { hangup }), { kind });
    if (this.closed.aborted) return asked;
    const deadline = new Deadline(options.timeoutMs ?? this.#options.timeoutMs, { closed: this.closed });
    return deadline.within("write", asked, { effect: "unknown" }).finally(() => hangup.happen());
  }

  /**
   * Passes one request to the node, and resolves with its response. There is no timer here: `run` gets the timeout, for
   * the node to enforce. `request` tells `close` whether the call may have written, so reads can omit it.
   */
  #ask<T>(
    { timeoutMs, signal, trace }: CallOptions,
    run: (timeoutMs: number, reply: (outcome: Outcome<T>) => void) => void,
    request?: RequestKind,
  ): Promise<T> {
    const leftMs = timeoutMs === undefined ? this.#options.timeoutMs : checkTimeout(timeoutMs);
    if (trace !== undefined) trace.target = "embedded";
    return new Promise<T>((resolve, reject) => {
      if (this.#closing !== undefined) return reject(new ClosedError());
      if (signal?.aborted === true) return reject(signal.reason);
      const settle = (): void => {
        this.#waiting.delete(fail);
        forget?.();
      };
      const fail = (reason: unknown): void => {
        settle();
        reject(reason);
      };
      const forget = signal && onAbort(signal, () => fail(signal.reason));
      this.#waiting.set(fail, request);
      this.#keepAlive.begin();
      run(leftMs, (outcome) => {
        settle();
        if (outcome.ok) resolve(outcome.value);
        else reject(this.#errorOf(outcome.failure));
      });
    });
  }

  #errorOf(failure: Failure): Error {
    const error = errorOf(failure);
    const why = this.#whyEnded;
    return why !== undefined && error.code === "stopping" ? new NodeEndedError(why, error) : error;
  }

  #idOf(bucket: string, named: Key, options: KindOptions): Uint8Array {
    const { api } = this.#options;
    const isOrdered = api.bucketConfig(bucket).ordered === true;
    const { key, sort = isOrdered ? "" : undefined } = checkedKey(bucket, named, isOrdered);
    return api.keyOf(bucket, key, kindOf(options), sort).id;
  }
}

/**
 * Makes a deep copy of a bucket's settings. The program may modify the rules and indexes that it gets, and the node in
 * this process computes its index entries from the original objects.
 */
const ownCopy = (config: BucketConfig): BucketConfig => JSON.parse(JSON.stringify(config)) as BucketConfig;

function checkBucket(bucket: string): void {
  const problem = bucketProblem(bucket);
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
}
