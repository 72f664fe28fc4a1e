/** Runs a subscription's worker: it fetches changes, passes them to the handler, and reports what became of each. */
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
  /** Aborting lets the running handlers finish, and then resolves the call. */
  readonly signal?: AbortSignal | undefined;
  /** Where a new subscription begins: with all keys that exist (the default), or with the changes from now on. */
  readonly from?: "start" | "now" | undefined;
  /** How many handlers this worker runs at once, each for another key. The default is 1. */
  readonly concurrency?: number | undefined;
  /** The subscription ends when no worker has run it for this long, such as `"30d"`. A new one gets 7 days. */
  readonly keep?: Duration | undefined;
  /**
   * Called when the handler has thrown or the value is unreadable. The key comes again later. It is also called without
   * a key, and with the code `subscription-restarted`, before all keys come again because the bucket has lost data.
   * If it throws, the call ends with that error.
   */
  readonly onError?: ((error: unknown, key: ItemKey | undefined) => unknown) | undefined;
  /** Called once the subscription exists. Each write that begins after that is delivered. */
  readonly onReady?: (() => unknown) | undefined;
}

/** A change is done when its handler has returned, or its promise has resolved. */
export type ChangeHandler<Found> = (change: Change<Found>) => unknown;

type Leased = WorkPage["changes"][number];

/** A worker fetches about as many changes as it can handle in this time, so that other workers get their share. */
const BATCH_MS = 100;
/** How long the cluster may hold a request while this worker has nothing to do, and while it has to report soon. */
const WAIT_MS = { idle: 1_000, busy: 50 };
/** A busy worker reports this often, and then gives back the changes that it has not begun. */
const REPORT_MS = 1_000;
/** After the signal, the last report is retried for this long. Without it, those changes are only delivered again. */
const LAST_REPORT_MS = 5_000;

/** `prepare` runs before the first request, and is retried like it. */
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
  /** The changes that no handler has begun, and since when this worker has them. */
  #queue: Leased[] = [];
  #queued = new Age();
  /** The tickets of the running handlers. */
  readonly #running = new Set<string>();
  readonly #done: string[] = [];
  readonly #failed: { readonly ticket: string; readonly problem: string }[] = [];
  readonly #returned: string[] = [];
  /** How many changes each handler may be given at once. */
  #batch = 1;
  /** The error with which the call will end. */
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

  /** Waits until a handler is left without work, the signal is aborted, or it is time to report. */
  #nextEvent(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = wakeAfter(REPORT_MS, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Reports on this worker's changes and asks for more, until the cluster responds. */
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
      // The request is not aborted with the signal, because changes in its response would wait for their leases to end.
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
    // After `REPORT_MS`, another leader may have given a change to another worker.
    while (this.#free > 0 && !this.#isEnding && this.#queued.ms < REPORT_MS) {
      const leased = this.#queue.shift();
      if (leased === undefined) return;
      void this.#work(leased.ticket, () => this.#handle(leased));
    }
  }

  /** `handle` resolves with the problem if the change has failed. If it rejects, the worker ends. */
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
    const text = `the subscription ${this.name} starts over with all keys, because ${reason}; keys that it has delivered may be gone`;
    await this.#tell(errorAt(this.source.bucket, new KvorumError("subscription-restarted", text)), undefined);
  }

  async #tell(error: unknown, key: ItemKey | undefined): Promise<void> {
    const { onError } = this.options;
    if (onError !== undefined) return void (await onError(error, key));
    if (key === undefined) return warn("KVORUM_SUBSCRIPTION", problemOf(error));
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
