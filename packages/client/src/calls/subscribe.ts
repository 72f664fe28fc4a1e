/**
 * Runs a subscription's worker. It fetches changes, passes them to the program's handler, and reports to the cluster
 * which of them are done or have failed.
 */
import {
  sharedLimits,
  subscriptionLimits,
  subscriptionNameProblem,
  type SubscriptionRequest,
} from "@kvorum/core/client";
import { warn } from "#platform";
import { msOf, type Duration } from "../base/durations.js";
import { errorAt } from "../base/error-at.js";
import { KvorumError, ValidationError } from "../base/errors.js";
import { itemKeyOf, shownKey, type ItemKey } from "../base/key.js";
import { isOutlasted, untilAnswered } from "../base/retryable.js";
import { onAbort } from "../base/waits/aborts.js";
import { Age, wakeAfter } from "../base/waits/time.js";
import type { CallOptions } from "../options/buckets.js";
import type { Transport, WorkPage } from "../port/transport.js";
import type { ValueSource } from "./value-lists.js";
import { eventOf, watchProblem, type Change, type WatchOptions } from "./watch.js";

export interface SubscribeOptions extends Pick<WatchOptions, "key" | "prefix"> {
  /** Aborting this signal stops the worker: `subscribe` lets the running handlers finish, and then resolves. */
  readonly signal?: AbortSignal | undefined;
  /** Where a new subscription begins: with all keys that exist (the default), or with the changes from now on. */
  readonly from?: "start" | "now" | undefined;
  /** How many handlers this worker runs at once, each for another key. The default is 1. */
  readonly concurrency?: number | undefined;
  /**
   * The subscription ends when no worker has run it for this long, such as `"30d"`. The default for a new
   * subscription is 7 days.
   */
  readonly keep?: Duration | undefined;
  /**
   * Called when the handler has thrown, or a changed value cannot be decoded or resolved. That key's change is
   * delivered again later. It is also called, without a key and with the code `subscription-restarted`, before all keys
   * are delivered again because the bucket may have lost data, as after a restore. Without this function, `subscribe`
   * rejects with that code. If this function throws, `subscribe` rejects with its error.
   */
  readonly onError?: ((error: unknown, key: ItemKey | undefined) => unknown) | undefined;
  /**
   * Called once the subscription exists. From then on, each write of a subscribed key causes that key's latest state to
   * be delivered. Several quick writes may arrive as one change.
   */
  readonly onReady?: (() => unknown) | undefined;
}

/**
 * The program's function that handles one change of a subscription. The change counts as done when the function has
 * returned, or the promise that it returned has resolved. If the function throws, the change is delivered again later.
 */
export type ChangeHandler<Found> = (change: Change<Found>) => unknown;

type Leased = WorkPage["changes"][number];

/**
 * A subscription's worker fetches about as many changes at once as it can handle in this time, so that it does not
 * hoard changes that other workers could handle. It asks for at least one change for each free handler.
 */
const BATCH_MS = 100;
/**
 * How long the cluster may hold a worker's request for changes if it has none to deliver. `idle` applies if the worker
 * has nothing to do. `busy` applies if it is still handling changes, whose results it must report soon.
 */
const WAIT_MS = { idle: 1_000, busy: 50 };
/**
 * A worker whose handlers are all busy reports its progress to the cluster this often. It then also gives back the
 * changes that it has held for this long without starting on them, so that other workers can take them.
 */
const REPORT_MS = 1_000;
/**
 * When a subscription's worker is stopping, as after its `signal` was aborted, it retries its report of handled changes
 * for this long after the first failure. If the report never arrives, nothing is lost: those changes are delivered
 * again.
 */
const LAST_REPORT_MS = 5_000;

/**
 * Creates the subscription if it does not exist, and runs a worker for it until the signal is aborted or an error ends
 * it. `prepare` runs before the first request, for example to make the bucket strongly consistent. Both are retried
 * while the cluster is unreachable.
 */
export async function subscribeTo<Found extends object>(
  source: ValueSource<Found>,
  name: string,
  handler: ChangeHandler<Found>,
  options: SubscribeOptions,
  prepare?: () => Promise<unknown>,
): Promise<void> {
  const { bucket, transport } = source;
  const { signal, key = "", prefix = "" } = options;
  try {
    const problem = subscriptionNameProblem(name) ?? watchProblem(options);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    if (typeof handler !== "function")
      throw new ValidationError("bad-parameter", "subscribe() takes a name, and then a function that handles a change");
    const keepMs = options.keep === undefined ? undefined : Math.round(msOf(options.keep, "keep"));
    const open = { ...named(bucket, name), key, prefix, isFromNow: options.from === "now", keepMs };
    const ask = async (): Promise<void> => {
      await prepare?.();
      await transport.subscription({ ...open, kind: "open-subscription" }, { signal });
    };
    await untilAnswered(ask, { signal, closed: transport.closed }, (error) =>
      isOutlasted(error, transport.hasTokenFunction),
    );
  } catch (error) {
    if (signal?.aborted === true) return;
    throw errorAt(bucket, error);
  }
  await options.onReady?.();
  await new Worker(source, name, handler, options).run();
}

export async function unsubscribeFrom(
  transport: Transport,
  bucket: string,
  name: string,
  options: CallOptions,
): Promise<void> {
  try {
    const problem = subscriptionNameProblem(name);
    if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
    const each = { signal: options.signal, timeoutMs: msOf(options.timeout) };
    await transport.subscription({ ...named(bucket, name), kind: "delete-subscription" }, each);
  } catch (error) {
    if (!(error instanceof KvorumError && error.code === "not-found")) throw errorAt(bucket, error);
  }
}

function named(bucket: string, name: string): Omit<SubscriptionRequest, "kind"> {
  return { bucket, name, hops: 0, lacksList: false };
}

class Worker<Found extends object> {
  /**
   * The changes that this worker has fetched, but no handler has begun. `#queued` measures how long it has had them.
   */
  #queue: Leased[] = [];
  #queued = new Age();
  /** The changes that handlers are working on, by their tickets. A ticket identifies a delivered change in reports. */
  readonly #running = new Set<string>();
  readonly #done: string[] = [];
  readonly #failed: { readonly ticket: string; readonly problem: string }[] = [];
  readonly #returned: string[] = [];
  /**
   * How many changes the worker fetches for each handler that it could still start within its `concurrency`. It is
   * about as many as one handler can finish in `BATCH_MS`, but at least 1, and grows by at most 1 with each handled
   * change. So fast handlers need few requests, and slow ones do not hoard changes that other workers could handle.
   */
  #batch = 1;
  /**
   * Set once the worker must stop because of an error. `subscribe` rejects with it when the running handlers have
   * finished.
   */
  #end: { readonly error: unknown } | undefined;
  #hasWarned = false;
  #wake = (): void => {};

  constructor(
    readonly source: ValueSource<Found>,
    readonly name: string,
    readonly handler: ChangeHandler<Found>,
    readonly options: SubscribeOptions,
  ) {}

  async run(): Promise<void> {
    const { signal } = this.options;
    const forget = signal?.aborted === false ? onAbort(signal, () => this.#wake()) : undefined;
    try {
      while (!this.#isEnding || this.#running.size + this.#queue.length + this.#unreported > 0) {
        if (this.#running.size > 0 && this.#wanted === 0) await this.#nextEvent();
        if (this.#isEnding || this.#queued.ms >= REPORT_MS)
          this.#returned.push(...this.#queue.splice(0).map(({ ticket }) => ticket));
        this.#take(await this.#report());
      }
    } catch (error) {
      if (signal?.aborted !== true) this.#end ??= { error: errorAt(this.source.bucket, error) };
      while (this.#running.size > 0) await this.#nextEvent();
    } finally {
      forget?.();
    }
    if (this.#end !== undefined) throw this.#end.error;
  }

  get #isEnding(): boolean {
    return this.#end !== undefined || this.options.signal?.aborted === true;
  }

  get #unreported(): number {
    return this.#done.length + this.#failed.length + this.#returned.length;
  }

  get #free(): number {
    return (this.options.concurrency ?? 1) - this.#running.size;
  }

  get #wanted(): number {
    return this.#isEnding || this.#queue.length > 0
      ? 0
      : Math.min(subscriptionLimits.changesMax, this.#free * this.#batch);
  }

  /**
   * Waits until the worker should report to the cluster again: when a handler has finished and no further change could
   * be started in its place, when the signal is aborted, or after `REPORT_MS`.
   */
  #nextEvent(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = wakeAfter(REPORT_MS, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }

  /**
   * Tells the cluster which changes this worker has finished, failed, given back or is still working on, and asks for
   * more. It retries during an outage. A worker that is stopping retries only if it has changes to report on, and for
   * at most `LAST_REPORT_MS`.
   */
  #report(): Promise<WorkPage> {
    const { bucket, transport } = this.source;
    const ask = async (): Promise<WorkPage> => {
      const done = this.#done.slice();
      const failed = this.#failed.slice();
      const returned = this.#returned.slice();
      const working = [...this.#running, ...this.#queue.map(({ ticket }) => ticket)];
      const limit = this.#wanted;
      const waitMs = limit === 0 ? 0 : working.length > 0 ? WAIT_MS.busy : WAIT_MS.idle;
      const request = { ...named(bucket, this.name), done, failed, working, returned, limit, waitMs };
      // Do not pass the program's signal to this request. If the request were aborted, the changes in its response
      // would stay leased to this worker, and no other worker would get them until those leases expired.
      const timeoutMs = waitMs + sharedLimits.requestTimeoutMs;
      const page = await transport.subscription({ ...request, kind: "work-on-subscription" }, { timeoutMs });
      this.#done.splice(0, done.length);
      this.#failed.splice(0, failed.length);
      this.#returned.splice(0, returned.length);
      return page;
    };
    let ending: Age | undefined;
    const goesOn = (error: KvorumError): boolean =>
      isOutlasted(error, transport.hasTokenFunction) &&
      (!this.#isEnding || (this.#running.size + this.#unreported > 0 && (ending ??= new Age()).ms < LAST_REPORT_MS));
    return untilAnswered(ask, { closed: transport.closed }, goesOn);
  }

  #take({ changes, restart }: WorkPage): void {
    if (restart !== undefined && this.#isEnding) this.#returned.push(restart.ticket);
    else if (restart !== undefined) void this.#work(restart.ticket, () => this.#tellRestart(restart.reason));
    if (changes.length === 0) return;
    this.#queue = [...changes];
    this.#queued = new Age();
    this.#begin();
  }

  #begin(): void {
    // Do not start a change that has been queued here for `REPORT_MS` or longer. By then, another member may have taken
    // over serving the subscription, and given that change to another worker.
    while (this.#free > 0 && !this.#isEnding && this.#queued.ms < REPORT_MS) {
      const leased = this.#queue.shift();
      if (leased === undefined) return;
      void this.#work(leased.ticket, () => this.#handle(leased));
    }
  }

  /**
   * Runs `handle` for the change with this ticket, and notes the outcome for the next report. `handle` resolves with
   * undefined on success, or with an error message if the change has failed. If it rejects, the worker stops.
   */
  async #work(ticket: string, handle: () => Promise<string | undefined>): Promise<void> {
    const age = new Age();
    this.#running.add(ticket);
    try {
      const problem = await handle();
      if (problem === undefined) this.#done.push(ticket);
      else this.#failed.push({ ticket, problem });
    } catch (error) {
      this.#end ??= { error };
      this.#failed.push({ ticket, problem: problemOf(error) });
    }
    this.#running.delete(ticket);
    this.#batch = Math.max(1, Math.min(this.#batch + 1, subscriptionLimits.changesMax, Math.floor(BATCH_MS / age.ms)));
    this.#begin();
    if (this.#free > 0) this.#wake();
  }

  async #handle(leased: Leased): Promise<string | undefined> {
    const event = await eventOf(this.source, leased, {});
    try {
      if (event.type === "unreadable") throw event.error;
      await this.handler(event);
      return undefined;
    } catch (error) {
      await this.#tell(error, itemKeyOf(leased));
      return problemOf(error);
    }
  }

  async #tellRestart(reason: string): Promise<undefined> {
    const text = `the subscription ${this.name} starts over with all keys, because ${reason}; keys that it has delivered may be gone, so clear any copy of the bucket in onError`;
    await this.#tell(errorAt(this.source.bucket, new KvorumError("subscription-restarted", text)), undefined);
  }

  async #tell(error: unknown, key: ItemKey | undefined): Promise<void> {
    const { onError } = this.options;
    if (onError !== undefined) return void (await onError(error, key));
    // A copy of the bucket would keep the keys that are gone, so a program must acknowledge a restart.
    if (key === undefined) throw error;
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const where = shownKey(this.source.bucket, key);
    warn(
      "KVORUM_SUBSCRIPTION",
      `the handler of ${this.name} has failed on ${where}, which comes again later (onError gets each failure): ${problemOf(error)}`,
    );
  }
}

function problemOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error))
    .slice(0, subscriptionLimits.problemCharsMax)
    .replace(/\p{Cs}/gu, " ");
}
