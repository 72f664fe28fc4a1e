/**
 * Many deadlines that share one timer. They are rounded up to a multiple of 10 ms, a *tick*. That is precise enough,
 * because most deadlines are cancelled long before they are due.
 */
import type { Clock } from "../../ports/clock.js";

const TICK_MS = 10;

export interface Deadline {
  cancel(): void;
}

/**
 * An element of a circular, doubly linked list of the deadlines that are due in the same 10 ms. Every request sets and
 * cancels deadlines, and a linked list does both without hashing. The list's head has no callback.
 */
class Link implements Deadline {
  before: Link = this;
  after: Link = this;

  constructor(readonly run: (() => void) | undefined) {}

  append(link: Link): void {
    link.before = this.before;
    link.after = this;
    this.before.after = link;
    this.before = link;
  }

  cancel(): void {
    this.before.after = this.after;
    this.after.before = this.before;
    this.before = this.after = this;
  }
}

export class Deadlines {
  /**
   * For each tick (a time in units of 10 ms), the head of the list of deadlines that are due then. Empty lists are
   * removed when the timer fires.
   */
  readonly #ticks = new Map<number, Link>();
  /** When the timer will fire next, in units of `TICK_MS` on the monotonic clock. */
  #next = Infinity;
  #stopTimer: () => void = () => {};

  constructor(readonly clock: Clock) {}

  /** Calls `run` once, at `atMs` on the monotonic clock or up to 20 ms later. */
  at(atMs: number, run: () => void): Deadline {
    const tick = Math.ceil(atMs / TICK_MS);
    let head = this.#ticks.get(tick);
    if (head === undefined) this.#ticks.set(tick, (head = new Link(undefined)));
    const link = new Link(run);
    head.append(link);
    this.#wakeBy(tick);
    return link;
  }

  #wakeBy(tick: number): void {
    if (tick >= this.#next) return;
    this.#stopTimer();
    this.#next = tick;
    const inMs = tick * TICK_MS - this.clock.monotonicMs();
    this.#stopTimer = this.clock.after(Math.max(TICK_MS, inMs), () => this.#tick());
  }

  #tick(): void {
    this.#next = Infinity;
    const now = Math.floor(this.clock.monotonicMs() / TICK_MS);
    const due = [...this.#ticks.keys()].filter((tick) => tick <= now).sort((a, b) => a - b);
    for (const tick of due) {
      const head = this.#ticks.get(tick) as Link;
      this.#ticks.delete(tick);
      for (let link = head.after; link !== head; link = head.after) {
        link.cancel();
        link.run?.();
      }
    }
    let first = Infinity;
    for (const [tick, head] of this.#ticks) {
      if (head.after === head) this.#ticks.delete(tick);
      else if (tick < first) first = tick;
    }
    if (first < Infinity) this.#wakeBy(first);
  }
}
