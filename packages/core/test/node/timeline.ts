/** Virtual time for tests. */

interface Event {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
  cancelled: boolean;
}

/**
 * Virtual time: runs events in the order of their time, and those of the same time in the order in which they were
 * added.
 */
export class Timeline {
  nowMs = 1_000;
  #order = 0;
  #events: Event[] = [];

  after(delayMs: number, run: () => void): () => void {
    const event: Event = { atMs: this.nowMs + delayMs, order: this.#order++, run, cancelled: false };
    let at = this.#events.length;
    while (at > 0 && (this.#events[at - 1] as Event).atMs > event.atMs) at--;
    this.#events.splice(at, 0, event);
    return () => (event.cancelled = true);
  }

  run(forMs: number): void {
    const until = this.nowMs + forMs;
    for (let next = this.#events[0]; next !== undefined && next.atMs <= until; next = this.#events[0]) {
      this.#events.shift();
      this.nowMs = Math.max(this.nowMs, next.atMs);
      if (!next.cancelled) next.run();
    }
    this.nowMs = until;
  }

  /** Goes on to the time of the next event. */
  runNext(): void {
    this.run(Math.max(0, (this.#events[0]?.atMs ?? this.nowMs + 1) - this.nowMs));
  }

  /** Runs until `condition` is true; throws if it is not after `limitMs`. */
  until(condition: () => boolean, limitMs: number, what: string, stepMs = 1): void {
    const end = this.nowMs + limitMs;
    while (!condition()) {
      if (this.nowMs >= end) throw new Error(`not within ${limitMs} ms: ${what}`);
      this.run(stepMs);
    }
  }
}
