/** A background job that runs on request, one run at a time, and is retried until it succeeds or is stopped. */
import { KvorumError } from "@kvorum/client";
import { isPassing } from "../base/retryable.js";
import { wakeAfter } from "../base/waits/time.js";

const RETRY_FIRST_MS = 500;

interface ChorePlan {
  readonly work: () => Promise<void>;
  /**
   * The job's timing, in milliseconds. When it is requested, a run starts after a random delay between `delayMin` and
   * `delayMax`, and also serves any further requests during that delay. `retryMax` is the longest pause before a failed
   * run is retried.
   */
  readonly timesMs: readonly [delayMin: number, delayMax: number, retryMax: number];
  /**
   * Called after each failed run, unless the job has been stopped. `isNew` is true if the error is worth reporting.
   * That is so if it is permanent, or says that the user has exceeded their limit of requests, unless it repeats the
   * last such error and no run has succeeded in between. Errors are compared by their code, or by their message if they
   * have none.
   */
  readonly onFailure: (error: Error, isNew: boolean) => void;
  /** Aborting this signal stops the job permanently: no further run starts. */
  readonly signal: AbortSignal;
}

export class Chore {
  #isAsked = false;
  /** Whether the next run starts without a delay, as soon as the current one has succeeded. */
  #isHurried = false;
  #running: Promise<void> | undefined;
  #cancelWait: (() => void) | undefined;
  #failures = 0;
  #lastFailure: string | undefined;

  constructor(readonly plan: ChorePlan) {
    plan.signal.addEventListener("abort", () => this.#cancelWait?.());
  }

  ask(): void {
    this.#isAsked = true;
    const [least, most] = this.plan.timesMs;
    if (this.#running === undefined && this.#cancelWait === undefined)
      this.#runAfter(least + (most - least) * Math.random());
  }

  /**
   * If a run of the job is requested or waiting to be retried, starts it without its delay. If another run is in
   * progress, the requested one starts as soon as that has succeeded. Resolves when the run in progress and the
   * requested one have both ended, or when the one in progress has failed. It never rejects.
   */
  async hurry(): Promise<void> {
    if (this.#cancelWait !== undefined) this.#start();
    this.#isHurried = this.#isAsked;
    await this.#running;
    await this.#running;
  }

  /**
   * Call it when another request has shown that the user has the permission which this job needs. If the job is waiting
   * to be retried after the error `forbidden`, this ends that long pause.
   */
  permitted(): void {
    if (this.#lastFailure === "forbidden") void this.hurry();
  }

  /**
   * Resets the backoff, so that the next failure counts as the first. It also forgets the last error, so that the same
   * error is reported again.
   */
  recovered(): void {
    this.#failures = 0;
    this.#lastFailure = undefined;
  }

  #runAfter(ms: number): void {
    if (!this.plan.signal.aborted) this.#cancelWait = wakeAfter(ms, () => this.#start());
  }

  #start(): void {
    this.#cancelWait?.();
    this.#cancelWait = undefined;
    this.#isAsked = false;
    this.#isHurried = false;
    if (this.plan.signal.aborted) return;
    this.#running = Promise.resolve()
      .then(this.plan.work)
      .then(
        () => {
          this.#running = undefined;
          this.recovered();
          if (this.#isHurried) this.#start();
          else if (this.#isAsked) this.ask();
        },
        (error: unknown) => this.#failed(error instanceof Error ? error : new Error(String(error))),
      );
  }

  #failed(error: Error): void {
    const { timesMs, onFailure, signal } = this.plan;
    const retryMaxMs = timesMs[2];
    this.#running = undefined;
    if (signal.aborted) return;
    // After `forbidden`, use the job's longest pause at once. Permissions seldom change, and rejected requests clutter
    // the node's log.
    const pauseMs = codeOf(error) === "forbidden" ? retryMaxMs : RETRY_FIRST_MS * 2 ** this.#failures++;
    this.#runAfter(Math.min(retryMaxMs, pauseMs) * (0.5 + Math.random() / 2));
    const before = this.#lastFailure;
    if (!isTemporary(error) || isOverShare(error)) this.#lastFailure = codeOf(error) ?? error.message;
    onFailure(error, this.#lastFailure !== before);
  }
}

export function codeOf(error: unknown): string | undefined {
  return error instanceof KvorumError ? error.code : undefined;
}

/**
 * Whether the node has refused a request because the user has used up their share of it, by exceeding their grant's
 * rate limit or by sending too many requests at once. Unlike an outage, this may last until the application is fixed.
 * It has no error code of its own, so it is recognized by its documented message.
 */
export function isOverShare(error: Error): boolean {
  return codeOf(error) === "overloaded" && error.message.includes("this user's share of the node is used up");
}

/**
 * Whether an error is caused by an outage, so that a retry may succeed. The client's own `isTemporary` cannot be used
 * here. In the installed package, a program runs a bundled copy of the client, which does not include this Yjs code. A
 * relative import would load a second copy of that function and of the error classes, so its `instanceof` would not
 * match the errors that the program's client throws.
 */
export function isTemporary(error: unknown): boolean {
  return error instanceof KvorumError && (isPassing(error) || error.code === "protocol");
}
