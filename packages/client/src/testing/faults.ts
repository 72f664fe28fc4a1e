/** A transport whose requests fail when a test demands it, before or after they have taken effect. */
import {
  isWrite,
  sharedLimits,
  type ConflictPage,
  type KeyPage,
  type Operation,
  type Transacted,
  type SubscriptionRequest,
  type WatchQuery,
} from "@kvorum/core/client";
import {
  errorOf,
  TimeoutError,
  UnreachableError,
  ValidationError,
  type KvorumError,
  type KvorumErrorCode,
} from "../base/errors.js";
import { itemKeyOf, type Key } from "../base/key.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "../port/request-options.js";
import type { ReadResult } from "../base/results/read-result.js";
import { refuseUnlisted } from "../base/unknown-options.js";
import { TransportAround } from "../port/around.js";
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
  WorkPage,
  RangeQuery,
} from "../port/transport.js";
import { pause } from "../base/waits/aborts.js";

export type FaultyOperation = "get" | "put" | "delete" | "list" | "commit" | "watch";

const OPERATIONS: readonly FaultyOperation[] = ["get", "put", "delete", "list", "commit", "watch"];

/**
 * Selects the requests that fail, how many, and how. Of `operation`, `bucket`, `key` and `sort`, one that is not set
 * matches every request. Requests that read or change a bucket's settings, or delete a bucket, never fail.
 */
export interface Fault {
  /**
   * The kind of request that fails. Each read of `kv.transaction` counts as a `get`, and its final write as a `commit`;
   * they match if any of their keys does. A page of any list, including a range or a find, counts as a `list`. A
   * request of a subscription counts as a `watch`.
   */
  readonly operation?: FaultyOperation;
  readonly bucket?: string;
  readonly key?: string;
  readonly sort?: string;
  /** The number of requests that fail (default 1). Each retry of the client counts as a request. */
  readonly times?: number;
  /**
   * How the request fails. `lost-request`: it never reaches the cluster. `lost-answer`: the cluster executes it, but
   * the response is lost. With any other value, it fails with that error code.
   */
  readonly how: "lost-request" | "lost-answer" | Extract<KvorumErrorCode, "quorum-not-met" | "overloaded" | "timeout">;
  /**
   * Milliseconds until the request fails (default 0). If the request's own timeout is shorter, it fails at that time,
   * with a TimeoutError.
   */
  readonly after?: number;
}

interface Named {
  readonly bucket: string | undefined;
  readonly key?: string;
  readonly sort?: string | undefined;
}

interface Pending {
  readonly fault: Fault;
  left: number;
}

export class FaultyTransport extends TransportAround {
  #faults: Pending[] = [];

  inject(fault: Fault): void {
    refuseUnlisted("injectFailure()", fault, ["operation", "bucket", "key", "sort", "times", "how", "after"]);
    const { operation } = fault;
    // An unknown operation would match no request, so the test would pass without its failure ever happening.
    if (operation !== undefined && !OPERATIONS.includes(operation))
      throw new ValidationError("bad-parameter", `operation is one of ${OPERATIONS.join(", ")}, not ${operation}`);
    if (fault.times !== 0) this.#faults.push({ fault, left: fault.times ?? 1 });
  }

  clear(): void {
    this.#faults = [];
  }

  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    return this.#run("get", [{ bucket, ...itemKeyOf(key) }], options, () => this.inner.get(bucket, key, options));
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.#run("put", [{ bucket, ...itemKeyOf(key) }], options, () =>
      this.inner.put(bucket, key, value, options),
    );
  }

  override delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    return this.#run("delete", [{ bucket, ...itemKeyOf(key) }], options, () => this.inner.delete(bucket, key, options));
  }

  override transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    return this.#run(operations.some(isWrite) ? "commit" : "get", operations, options, () =>
      this.inner.transact(operations, options),
    );
  }

  override watch(query: WatchQuery, options: CallOptions): Promise<ChangePage> {
    return this.#run("watch", [query], options, () => this.inner.watch(query, options));
  }

  override subscription(request: SubscriptionRequest, options: CallOptions): Promise<WorkPage> {
    return this.#run("watch", [{ bucket: request.bucket }], options, () => this.inner.subscription(request, options));
  }

  override listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return this.#run("list", [{ bucket }], options, () => this.inner.listKeys(bucket, query, options));
  }

  override listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    return this.#run("list", [{ bucket }], options, () => this.inner.listEntries(bucket, query, options));
  }

  override range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    return this.#run("list", [{ bucket, key }], options, () => this.inner.range(bucket, key, query, options));
  }

  override find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    return this.#run("list", [query.key === undefined ? { bucket } : { bucket, key: query.key }], options, () =>
      this.inner.find(bucket, query, options),
    );
  }

  override query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage> {
    const { key, action } = request;
    const operation = action === "patch" ? "put" : action === "delete" ? action : "list";
    return this.#run(operation, [key === undefined ? { bucket } : { bucket, key }], options, () =>
      this.inner.query(bucket, request, options),
    );
  }

  override listConflicts(query: ConflictQuery, options: CallOptions): Promise<ConflictPage> {
    return this.#run("list", [{ bucket: query.bucket }], options, () => this.inner.listConflicts(query, options));
  }

  async #run<T>(
    operation: FaultyOperation,
    keys: readonly Named[],
    { timeoutMs = sharedLimits.requestTimeoutMs, signal }: CallOptions,
    work: () => Promise<T>,
  ): Promise<T> {
    const pending = this.#faults.find(({ fault }) => keys.some((named) => matches(fault, operation, named)));
    if (pending === undefined) return work();
    if (--pending.left === 0) this.#faults = this.#faults.filter((each) => each !== pending);
    const { how, after = 0 } = pending.fault;
    if (after > 0) await pause(Math.min(after, timeoutMs), { signal, closed: this.closed });
    signal?.throwIfAborted();
    if (how === "lost-answer") await work();
    const writes = operation === "put" || operation === "delete" || operation === "commit";
    // The request times out before the injected failure, so the client cannot know whether a write has arrived.
    if (after > timeoutMs) throw errorFor("timeout", writes ? "unknown" : "none", timeoutMs);
    throw errorFor(how, writes && how !== "lost-request" && how !== "overloaded" ? "unknown" : "none", timeoutMs);
  }
}

function matches(fault: Fault, operation: FaultyOperation, { bucket, key, sort }: Named): boolean {
  const isOne = <A>(wanted: A | undefined, given: A): boolean => wanted === undefined || wanted === given;
  return (
    isOne(fault.operation, operation) && isOne(fault.bucket, bucket) && isOne(fault.key, key) && isOne(fault.sort, sort)
  );
}

function errorFor(how: Fault["how"], effect: "none" | "unknown", timeoutMs: number): KvorumError {
  switch (how) {
    case "lost-request":
    case "lost-answer":
      return new UnreachableError("no member took the request: a test injected this", { effect });
    case "timeout":
      return new TimeoutError(effect === "none" ? "read" : "write", timeoutMs, { effect });
    case "quorum-not-met":
      return errorOf({ code: how, detail: "a test injected this", effect, needed: 2, received: 1 });
    case "overloaded":
      return errorOf({ code: how, detail: "a test injected this", effect });
  }
}
