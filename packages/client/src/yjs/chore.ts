/** Background work that runs when it is asked for, one run at a time, and is repeated until it succeeds. */
import { KvorumError } from "@kvorum/client";
import { isPassing } from "../base/retryable.js";
import { wakeAfter } from "../waits/time.js";

const RETRY_FIRST_MS = 500;

interface ChorePlan {
  readonly work: () => Promise<void>;
  /** A run begins at a random time between the first two, so that the requests until then share it. */
  readonly timesMs: readonly [delayMin: number, delayMax: number, retryMax: number];
  /** `isNew`: the run before did not fail in the same way. */
  readonly onFailure: (error: Error, isNew: boolean) => void;
  /** Aborting ends the chore permanently. */
  readonly signal: AbortSignal;
}

export class Chore {
  #isAsked = false;
  /** The next run begins as soon as the current one has succeeded. */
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

  /** Skips the wait of a run that was asked for. Resolves when that run has ended, or an earlier one has failed. */
  async hurry(): Promise<void> {
    if (this.#cancelWait !== undefined) this.#start();
    this.#isHurried = this.#isAsked;
    await this.#running;
    await this.#running;
  }

  /** Ends the long pause after `forbidden`. */
  permitted(): void {
    if (this.#lastFailure === "forbidden") void this.hurry();
  }

  /** The next failure counts as the first. */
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
    // Permissions seldom change, and the node logs each refusal.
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

/** Unlike an outage, this may last until the page is fixed. Only the documented message tells it. */
export function isOverShare(error: Error): boolean {
  return codeOf(error) === "overloaded" && error.message.includes("this user's share of the node is used up");
}

/** Not the client's function of this name: an installed adapter has its own copy of that, with other classes of errors. */
export function isTemporary(error: unknown): boolean {
  return error instanceof KvorumError && (isPassing(error) || error.code === "protocol");
}
