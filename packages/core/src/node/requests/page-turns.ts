/**
 * A queue for requests that collect a page of keys or values. Only a few run at once, because a page takes much more
 * memory and time than the message that asks for it. During a flood, the queue sheds its oldest requests (decision 115).
 */
import { fail, type Outcome } from "../../base/failure.js";
import { FloodWatch } from "../../base/flood-watch.js";
import type { Clock } from "../../ports/clock.js";
import type { Reply } from "../api/api.js";

export const PAGE_RETRY_MS = 1_000;
const PAGE_TOO_LATE = fail("overloaded", "other lists took all of this one's time; try again", "none", {
  retryAfterMs: PAGE_RETRY_MS,
});

interface Waiting {
  readonly sinceMs: number;
  readonly timeoutMs: number;
  run(): void;
  refuse(): void;
}

const PAGE_SHED: Outcome<never> = { ok: false, failure: { ...PAGE_TOO_LATE.failure, reason: "flood" } };

export class PageTurns {
  #running = 0;
  readonly #waiting: Waiting[] = [];
  readonly #watch = new FloodWatch();

  /**
   * This queue is for requests that collect a page of keys or values. `mayBegin` decides whether a further one may
   * start while `running` of them are in progress.
   */
  constructor(
    private readonly clock: Pick<Clock, "monotonicMs" | "after">,
    private readonly mayBegin: (running: number) => boolean,
  ) {}

  get running(): number {
    return this.#running;
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  /**
   * Queues a request that collects a page of keys or values, because only a few of them may run at once. Calls `begin`
   * when it may start, or refuses it if it is still queued after `leftMs`.
   */
  take<T>(leftMs: number, answer: Reply<T>, begin: (leftMs: number, answer: Reply<T>) => void): void {
    const { clock } = this;
    const sinceMs = clock.monotonicMs();
    const untilMs = sinceMs + leftMs;
    const end: Reply<T> = (outcome) => {
      this.#running--;
      answer(outcome);
      // The next waiting request for a page of keys or values starts in a later turn of the event loop, so that reads
      // and writes of single keys can run between two such requests.
      if (this.#waiting.length > 0) clock.after(0, () => this.#next());
    };
    let cancel: (() => void) | undefined;
    const run = (): void => {
      cancel?.();
      const nowMs = clock.monotonicMs();
      if (nowMs < untilMs) begin(untilMs - nowMs, end);
      else end(PAGE_TOO_LATE);
    };
    const refuse = (): void => {
      cancel?.();
      this.#waiting.splice(this.#waiting.indexOf(waiting), 1);
      answer(this.#watch.isFlooded(clock.monotonicMs()) ? PAGE_SHED : PAGE_TOO_LATE);
    };
    const waiting = { sinceMs, timeoutMs: leftMs, run, refuse };
    this.#watch.arrived(sinceMs, this.#waiting.length === 0);
    this.#waiting.push(waiting);
    this.#next();
    if (!this.#waiting.includes(waiting)) return;
    // A request that waits in this queue needs a timer for its own timeout, because the requests ahead of it may have
    // much later deadlines.
    cancel = clock.after(leftMs, refuse);
  }

  #next(): void {
    const nowMs = this.clock.monotonicMs();
    const isShed = ({ sinceMs, timeoutMs }: Waiting): boolean => this.#watch.sheds(nowMs, nowMs - sinceMs, timeoutMs);
    while (this.#waiting[0] !== undefined && isShed(this.#waiting[0])) this.#waiting[0].refuse();
    if (!this.mayBegin(this.#running)) return;
    const next = this.#waiting.shift();
    if (next === undefined) return;
    this.#watch.served();
    this.#running++;
    next.run();
  }
}
