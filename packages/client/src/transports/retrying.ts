/**
 * The retry policy, around any transport. It repeats requests that failed with a temporary error, with a growing pause,
 * until the call's deadline. Watches and subscriptions are left to retry by themselves. Every write of keys has an
 * idempotency key, by which the nodes recognize a retry and do not apply it a second time (I72). SPEC.md lists the
 * exceptions, such as a network partition.
 */
import { sharedLimits, type BucketEdit, type BucketConfig, type ConflictPage, type KeyPage } from "@kvorum/core/client";
import { isBulk, isWrite, type Operation, type Transacted } from "@kvorum/core/client";
import { checkTimeout } from "../connection/client-session.js";
import { failureReasonOf, KvorumError, OverloadedError, TimeoutError, type Wait } from "../base/errors.js";
import type { Key } from "../base/key.js";
import { isPassing, isTemporary } from "../base/retryable.js";
import type {
  CallOptions,
  DeleteOptions,
  GetOptions,
  PutOptions,
  TransactOptions,
  WriteResult,
} from "../port/request-options.js";
import type { ReadResult } from "../base/results/read-result.js";
import { pause } from "../base/waits/aborts.js";
import { CallWindow } from "../base/waits/call-window.js";
import { now } from "../base/waits/time.js";
import { TransportAround } from "../port/around.js";
import { operationIds } from "./operation-ids.js";
import type {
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
} from "../port/transport.js";

const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 1_000;
/** No further attempt is made if less than this is left of the call's timeout, because it would only add load. */
const LEFT_MIN_MS = 5;
/**
 * The shortest timeout that one attempt gets, provided that the call has that much time left. An attempt normally gets
 * half of the call's remaining time, so that an unresponsive member does not use up all of it. The first attempt of a
 * request on a strongly consistent key gets no more than this, unless it is an update's read.
 */
const ATTEMPT_MIN_MS = 1_000;
/**
 * The longest timeout for the first attempt of the read that begins a read-modify-write update. After that the client
 * retries, usually at another owner. It is longer than `ATTEMPT_MIN_MS`, because the member may queue the read behind
 * other clients' updates of the key.
 */
const TURN_WAIT_MS = 1_500;
/**
 * During a burst, a request is retried for at most this long. It may repeat a commit whose outcome is unknown, and must
 * end long before the cluster forgets that commit's idempotency key.
 */
const EXTENDED_MAX_MS = 60_000;

/** The options of a request that the retry policy reads or sets. `attempt` and `ageMs` are only used by writes. */
type Asked = CallOptions &
  Pick<PutOptions, "attempt" | "ageMs" | "consistent"> &
  Pick<GetOptions, "lostForMs" | "onRetry">;
type Attempt<T, O> = (options: O) => Promise<T>;

/**
 * The timeout and the deadline of a whole call including its retries, and whether the call waits for a read or a write.
 */
interface CallTime {
  readonly wait: Wait;
  readonly timeoutMs: number;
  readonly begunMs: number;
  endMs: number;
  /**
   * Whether the timeout is the default, and was not set by the program. An attempt may then exceed the timeout by the
   * time that a slow network takes, for example to connect or to transfer a large value.
   */
  readonly isDefault: boolean;
  /**
   * The allowance for network latency, in milliseconds, by which the client's default timeout exceeds the standard 5
   * seconds. It is left out when the call's time is divided among its attempts, because the connection adds the latency
   * to each attempt itself.
   */
  readonly grownMs: number;
  readonly window: CallWindow;
}

export class RetryingTransport extends TransportAround {
  readonly #nextId = operationIds();
  readonly #window = new CallWindow(sharedLimits.clientCallsInFlightMax);
  /**
   * Limits the requests in flight for the client's distributed locks (those with `isUrgent`), separately from all other
   * requests. So other calls cannot delay a lock in the client's queue, and many waiters for a lock cannot delay other
   * calls.
   */
  readonly #urgentWindow = new CallWindow(sharedLimits.clientCallsInFlightMax);

  constructor(
    inner: Transport,
    /** The timeout for calls that do not set their own. Without it, they get the `defaultTimeoutMs` of `inner`. */
    readonly timeoutMs?: number,
  ) {
    super(inner);
    if (timeoutMs !== undefined) checkTimeout(timeoutMs);
  }

  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    return this.#run("read", options, (each) => this.inner.get(bucket, key, each));
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.#write(options, (each) => this.inner.put(bucket, key, value, each));
  }

  override delete(bucket: string, key: Key, options: DeleteOptions): Promise<WriteResult> {
    return this.#write(options, (each) => this.inner.delete(bucket, key, each));
  }

  /**
   * Runs a transaction with retries. Unlike for a put, no idempotency key is generated here. The caller must provide
   * one for a transaction that writes, as `idempotencyKey` or `drawnKey`.
   */
  override transact(operations: readonly Operation[], options: TransactOptions): Promise<Transacted> {
    const wait = operations.some(isWrite) ? "write" : "read";
    return this.#runWith(
      wait,
      { ...options, isImpatient: true },
      (each) =>
        each.drawnKey?.use((idempotencyKey) => this.inner.transact(operations, { ...each, idempotencyKey })) ??
        this.inner.transact(operations, each),
    );
  }

  override listKeys(bucket: string, query: KeyQuery, options: CallOptions): Promise<KeyPage> {
    return this.#run("read", options, (each) => this.inner.listKeys(bucket, query, each));
  }

  override listEntries(bucket: string, query: KeyQuery, options: CallOptions): Promise<EntryPage> {
    return this.#run("read", options, (each) => this.inner.listEntries(bucket, query, each));
  }

  override range(bucket: string, key: string, query: RangeQuery, options: GetOptions): Promise<RangePage> {
    return this.#run("read", options, (each) => this.inner.range(bucket, key, query, each));
  }

  override find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    return this.#run("read", options, (each) => this.inner.find(bucket, query, each));
  }

  override query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage> {
    return this.#run(isBulk(request.action) ? "write" : "read", options, (each) =>
      this.inner.query(bucket, request, each),
    );
  }

  override listConflicts(query: ConflictQuery, options: CallOptions): Promise<ConflictPage> {
    return this.#run("read", options, (each) => this.inner.listConflicts(query, each));
  }

  /**
   * Reads a bucket's settings, with retries. If the client has too many requests in flight, this one goes ahead of the
   * queued calls (`isNextStep`). A call, a lock or a watch may need the settings before its first request, and would
   * otherwise wait in the queue twice.
   */
  override bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return this.#run("read", { ...options, isNextStep: true }, (each) => this.inner.bucketConfig(bucket, each));
  }

  override setBucketConfig(bucket: string, change: BucketEdit, options: CallOptions): Promise<BucketConfig> {
    return this.#run("write", { ...options, isNextStep: true }, (each) =>
      this.inner.setBucketConfig(bucket, change, each),
    );
  }

  override deleteBucket(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return this.#run("write", options, (each) => this.inner.deleteBucket(bucket, each));
  }

  /**
   * Runs `run`, which must only read, with the same retries and timeouts as the other reads. `kvorum export` uses this
   * for a list request that is not a method of `Transport`.
   */
  reading<T>(run: (options: CallOptions) => Promise<T>, options: CallOptions = {}): Promise<T> {
    return this.#run("read", options, run);
  }

  /**
   * Runs a write with retries. If the write has no idempotency key, it gets a generated one. Its first attempt is then
   * marked as such, so that the coordinator need not look for an earlier one.
   */
  #write(options: DeleteOptions, run: Attempt<WriteResult, DeleteOptions>): Promise<WriteResult> {
    // The caller may have sent its own idempotency key or operation ID before. So do not mark the request as a first
    // attempt, but leave `attempt` as the caller has set it.
    if (options.idempotencyKey !== undefined || options.operationId !== undefined)
      return this.#run("write", options, run);
    return this.#runWith("write", { ...options, operationId: this.#nextId(), attempt: 1 }, run);
  }

  #run<T, O extends Asked>(wait: Wait, options: O, run: Attempt<T, O>): Promise<T> {
    return this.#runWith(wait, { ...options }, run);
  }

  /**
   * Waits until the limit on concurrent requests allows it, and then runs the request with retries. `options` must be a
   * copy, because the first attempt's timeouts are written into it. The callers make that copy, so that one which adds
   * options of its own copies only once.
   */
  #runWith<T, O extends Asked>(wait: Wait, options: O, run: Attempt<T, O>): Promise<T> {
    const givenMs = options.timeoutMs === undefined ? this.timeoutMs : checkTimeout(options.timeoutMs);
    const { defaultTimeoutMs } = this;
    const timeoutMs = givenMs ?? defaultTimeoutMs;
    const grownMs = defaultTimeoutMs - sharedLimits.requestTimeoutMs;
    const { isNextStep, queueMs = timeoutMs } = options;
    const window = options.isUrgent ? this.#urgentWindow : this.#window;
    const begunMs = now();
    const isDefault = givenMs === undefined || options.mayGrow === true;
    const call = {
      wait,
      timeoutMs,
      begunMs,
      endMs: begunMs + timeoutMs,
      isDefault,
      grownMs,
      window,
      bulk: options.bulk,
    };
    if (isNextStep !== true && options.bulk?.hasBegun !== true) window.newestCallMs = begunMs;
    if (window.tryEnter(isNextStep)) return this.#runNow(options, call, run, timeoutMs);
    return window.enter(queueMs, { signal: options.signal, closed: this.closed }, isNextStep, call).then(() => {
      call.endMs = Math.min(begunMs + queueMs, now() + timeoutMs);
      return this.#runNow(options, call, run, call.endMs - now());
    });
  }

  #runNow<T, O extends Asked>(options: O, call: CallTime, run: Attempt<T, O>, leftMs: number): Promise<T> {
    const first: { -readonly [K in "timeoutMs" | "limitMs" | "isImpatient"]?: CallOptions[K] } = options;
    const sinceMs = call.endMs - leftMs;
    if (options.bulk !== undefined) call.window.began(options.bulk);
    first.limitMs = limitMs(call, leftMs);
    first.timeoutMs = firstAttemptMs(options, attemptMs(call, Math.max(LEFT_MIN_MS, leftMs)));
    if (options.consistent === true) first.isImpatient = true;
    return run(options).then(
      (value) => {
        call.window.leave(sinceMs, false, options.bulk);
        return value;
      },
      async (error: unknown) => {
        let wasServed = true;
        try {
          return await this.#runAgain(options, call, run, error);
        } catch (last) {
          wasServed = !isTemporary(last);
          throw last;
        } finally {
          call.window.leave(sinceMs, isTemporary(error), options.bulk, wasServed);
        }
      },
    );
  }

  /**
   * Retries a request whose first attempt has failed with `failure`, until it succeeds, fails permanently, or runs out
   * of time. This is a separate function, so that the many calls that succeed at once do not pay for an async function.
   */
  async #runAgain<T, O extends Asked>(options: O, call: CallTime, run: Attempt<T, O>, failure: unknown): Promise<T> {
    let error = failure;
    let mayHaveArrived = false;
    let conflict: KvorumError | undefined;
    for (let attempt = 2; ; attempt++) {
      if (!(error instanceof KvorumError)) throw error;
      mayHaveArrived ||= error.effect === "unknown";
      const pauseMs = pauseAfter(error, attempt - 1);
      if (!mayHaveArrived && call.endMs - now() - pauseMs < LEFT_MIN_MS) extendInBurst(call, options.queueMs);
      const leftMs = call.endMs - now() - pauseMs;
      if (error.code === "transaction-conflict") conflict = error;
      if (!isPassing(error)) throw said(error, mayHaveArrived, call);
      if (failureReasonOf(error) === "flood") call.window.refusedInFlood(call.begunMs);
      // When the time is up, report a transaction conflict if any attempt had one. The last attempt has the least time,
      // so under contention it can time out at any step, and its error would wrongly suggest that the keys' owners are
      // unavailable.
      if (leftMs < LEFT_MIN_MS) throw said(conflict ?? error, mayHaveArrived, call);
      // While the program makes calls faster than the cluster responds (`isFlooded`), a retry would take the place of a
      // fresh call, so give up. A write that may have taken effect is still retried, unless far too many requests are
      // in flight (`isCongested`), when such retries would keep the cluster busy until all have timed out. A request
      // that continues a call or is part of a bulk call is exempt from both, because giving up would waste earlier
      // work.
      const isPartOfMore = options.isNextStep === true || options.bulk !== undefined;
      const givesWay = mayHaveArrived ? call.window.isCongested : call.window.isFlooded;
      if (givesWay && !isPartOfMore) throw said(error, mayHaveArrived, call);
      if (options.trace !== undefined) options.trace.retries++;
      try {
        await pause(pauseMs, { signal: options.signal, closed: this.closed });
        // If no earlier attempt can have taken effect, send this one with the first attempt's number. If that is 1, the
        // coordinator need not look for an earlier attempt.
        const counted = mayHaveArrived ? attempt : options.attempt;
        const spentMs = Math.ceil(now() - (call.endMs - call.timeoutMs));
        // Give up if the call is far past its timeout. The machine may have been suspended during the pause, perhaps
        // for longer than the cluster keeps the write's deduplication record. A retry could then apply the write twice.
        if (spentMs > call.timeoutMs + PAUSE_MAX_MS) throw error;
        // `ageMs` is the time since the write's first attempt began. If a strongly consistent key has lost some old
        // deduplication records, the member can tell from it that they predate this write, and need not fail the retry.
        // The age is known only if this call has made the first attempt. A caller's own idempotency key may have been
        // used at any earlier time.
        const ageMs = mayHaveArrived && options.attempt === 1 ? spentMs : undefined;
        const lostForMs = options.lostForMs === undefined ? undefined : options.lostForMs + spentMs;
        options.onRetry?.();
        // The first attempt of a transaction or a strongly consistent request gives up early on a member that does not
        // respond to pings. But a retry waits for its whole timeout (`isImpatient: false`), so that a member behind a
        // very slow network still gets the time to respond.
        const time = { timeoutMs: attemptMs(call, leftMs), limitMs: limitMs(call, leftMs), isImpatient: false };
        return await run({ ...options, ...time, attempt: counted, ageMs, lostForMs });
      } catch (again) {
        error = again;
      }
    }
  }
}

/**
 * Starts a request's timeout anew if the cluster is only busy with this client's burst, and the request belongs to a call
 * with more time (`queueMs`), such as a transaction. The burst would otherwise lose the calls that it has sent, while
 * those that wait in its queue succeed.
 */
function extendInBurst(call: CallTime, queueMs: number | undefined): void {
  if (queueMs === undefined || !call.window.isDraining(call.timeoutMs)) return;
  const latestMs = call.begunMs + Math.min(queueMs, EXTENDED_MAX_MS);
  call.endMs = Math.max(call.endMs, Math.min(latestMs, now() + call.timeoutMs));
}

function limitMs({ isDefault }: CallTime, leftMs: number): number {
  return isDefault ? sharedLimits.requestTimeoutMaxMs : leftMs;
}

/**
 * Returns the timeout for one attempt: half of the time that is left, but at least `ATTEMPT_MIN_MS` if that much is
 * left. The other half remains for retries, in case the member does not respond. Before halving, the allowance for
 * network latency (`grownMs`) is subtracted, because the connection adds the latency to each attempt itself. The
 * subtraction stops at the standard timeout (`requestTimeoutMs`).
 */
function attemptMs({ grownMs }: CallTime, leftMs: number): number {
  const ownMs = Math.max(leftMs - grownMs, Math.min(leftMs, sharedLimits.requestTimeoutMs));
  return Math.min(leftMs, Math.max(ATTEMPT_MIN_MS, ownMs / 2));
}

/**
 * Shortens the timeout of a first attempt, for the read that begins a read-modify-write update (it has `lostForMs`) and
 * for requests on strongly consistent keys. Except for a simple read, these requests normally go to the key's first
 * owner. If a network partition cuts that owner off or its disk hangs, the short timeout lets the client soon try the
 * next owner.
 */
function firstAttemptMs({ consistent, lostForMs }: Asked, usualMs: number): number {
  if (lostForMs !== undefined) return Math.min(usualMs, TURN_WAIT_MS);
  return consistent === true ? Math.min(usualMs, ATTEMPT_MIN_MS) : usualMs;
}

/**
 * Returns the milliseconds to wait after this failed attempt. It takes an exponential backoff, or the pause that an
 * overloaded node has asked for if that is longer, and returns a random 50 to 100% of that. So clients that failed at
 * the same time do not retry at the same time.
 */
function pauseAfter(error: KvorumError, attempt: number): number {
  const growing = Math.min(PAUSE_MAX_MS, PAUSE_FIRST_MS * 2 ** (attempt - 1));
  const asked = error instanceof OverloadedError ? (error.retryAfterMs ?? 0) : 0;
  return Math.max(asked, growing) * (0.5 + Math.random() / 2);
}

/**
 * Builds the error of the whole call from the error of its last attempt. Its `effect` is `unknown` if any attempt may
 * have taken effect, and a TimeoutError reports the timeout of the whole call.
 */
function said(error: KvorumError, mayHaveArrived: boolean, { wait, timeoutMs }: CallTime): KvorumError {
  const effect = mayHaveArrived ? "unknown" : error.effect;
  if (error instanceof TimeoutError) return new TimeoutError(wait, timeoutMs, { effect });
  if (effect !== error.effect) Object.defineProperty(error, "effect", { value: effect });
  return error;
}
