/** Virtual time: a heap of events, ordered by time and then by creation. Nothing else in a world happens by itself. */
import type { RunDigest } from "../digest.js";

interface Event {
  readonly atMs: number;
  readonly order: number;
  /** Undefined once the event is cancelled. It stays in the heap until its time. */
  run: (() => void) | undefined;
}

export class Timeline {
  nowMs: number;
  /** The number of events so far. */
  steps = 0;
  #order = 0;
  readonly #heap: Event[] = [];

  constructor(
    readonly digest: RunDigest,
    startMs = 0,
  ) {
    this.nowMs = startMs;
  }

  /** Calls `run` after `delayMs`, never within this call. The returned function cancels it. */
  after(delayMs: number, run: () => void): () => void {
    return this.at(this.nowMs + Math.max(0, delayMs), run);
  }

  /** Like {@link after}, at an exact time, which must not be past. Events of the same time run in the order of the calls. */
  at(atMs: number, run: () => void): () => void {
    const event: Event = { atMs, order: this.#order++, run };
    this.#push(event);
    return () => {
      event.run = undefined;
    };
  }

  /** Runs all events of the next `forMs`. */
  run(forMs: number): void {
    const untilMs = this.nowMs + forMs;
    while (this.step(untilMs));
    this.nowMs = untilMs;
  }

  /** Runs events until `condition` holds, checking it every `everyMs`. Returns false if it did not within `limitMs`. */
  until(condition: () => boolean, limitMs: number, everyMs = 1): boolean {
    const endMs = this.nowMs + limitMs;
    let lookAtMs = this.nowMs;
    for (;;) {
      if (this.nowMs >= lookAtMs) {
        if (condition()) return true;
        lookAtMs = this.nowMs + everyMs;
      }
      if (!this.step(endMs)) break;
    }
    this.nowMs = endMs;
    return condition();
  }

  /** Runs the next event, unless it comes after `untilMs`. */
  step(untilMs: number): boolean {
    const first = this.#heap[0];
    if (first === undefined || first.atMs > untilMs) return false;
    this.#pop();
    const { run } = first;
    if (run === undefined) return true;
    this.nowMs = first.atMs;
    this.steps++;
    this.digest.number(first.atMs);
    first.run = undefined;
    run();
    return true;
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = heap[above] as Event;
      if (!isBefore(event, parent)) break;
      heap[at] = parent;
      at = above;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Event;
    const size = heap.length;
    if (size === 0) return;
    let at = 0;
    for (;;) {
      let child = at * 2 + 1;
      if (child >= size) break;
      if (child + 1 < size && isBefore(heap[child + 1] as Event, heap[child] as Event)) child++;
      if (!isBefore(heap[child] as Event, last)) break;
      heap[at] = heap[child] as Event;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
