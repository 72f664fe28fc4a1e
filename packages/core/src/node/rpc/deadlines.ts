/**
 * Many deadlines that share one timer. They are rounded up to 10 ms, because most of them are cancelled long before.
 */
import type { Clock } from "../../ports/clock.js";

const TICK_MS = 10;

export interface Deadline {
  cancel(): void;
}

/**
 * A link in the ring of one tick's deadlines. Every request sets and cancels some, and a link does both without
 * hashing. The ring's head has no callback.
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
  /** The head of each tick's ring. Empty rings are removed when the timer fires. */
  readonly #ticks = new Map<number, Link>();
  /** The tick at which the timer will fire. */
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
