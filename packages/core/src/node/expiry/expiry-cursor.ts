/**
 * Passes each entry of a span once, when its value expires; entries of `open` at once. It keeps a time and a position, and
 * reads nothing until the next expiry (I569).
 */
import { compareBytes } from "../../base/bytes.js";
import { IDLE, Signal, waitFor, type Task } from "../../base/task.js";
import { ALL_DUE, cutInLane, dueIn, lanes } from "../../ordering/due-entries.js";
import { entryText, spaces } from "../../ordering/spaces.js";
import { contains, within, type Span } from "../../ordering/span.js";
import type { Environment } from "../environment.js";
import type { EntryWriter } from "../order/entry-writer.js";
import type { OwnOrder } from "../order/own-order.js";
import { Pacing } from "../replica/pacing.js";

export interface CursorParts {
  readonly environment: Pick<Environment, "clock">;
  readonly order: Pick<OwnOrder, "base" | "read" | "waitBriefly">;
  readonly entries: Pick<EntryWriter, "listeners">;
}

export interface CursorTask {
  readonly span: Span;
  /** Entries up to this time count as passed; -1 for none. */
  readonly afterMs: number;
  readonly onPassed: (entry: Uint8Array) => void;
  /** A write adds or removes an entry behind the cursor. */
  readonly onChange?: (entry: Uint8Array, isAdded: boolean) => void;
  /** The cursor has reached the present. */
  readonly onCaughtUp?: () => void;
}

/** The cluster's time may leap, so the cursor compares it with the next expiry instead of setting a timer for that. */
const LOOK_MS = 250;
/** A pass seeks in each lane of its span. With many buckets, passes become rarer instead of taking all the time. */
const PAUSE_FOR_SEEK_MS = 2;

export class ExpiryCursor {
  readonly #pacing: Pacing;
  /** Passed are all entries up to `#doneMs`, and those up to `#untilMs` that lie before `#cut`. */
  #doneMs: number;
  #untilMs: number;
  #cut: Uint8Array;
  /** No entry behind `#untilMs` is earlier. */
  #nextMs = Infinity;
  /** The entries that writes have changed during the running read, which may or may not show that. Undefined: removed. */
  #changed: Map<string, Uint8Array | undefined> | undefined;
  readonly #hasExpiry = new Signal();

  constructor(
    readonly parts: CursorParts,
    readonly task: CursorTask,
  ) {
    this.#pacing = new Pacing(parts.environment.clock);
    this.#doneMs = this.#untilMs = task.afterMs;
    this.#cut = task.span.from;
  }

  *run(): Task {
    const { environment, order, entries } = this.parts;
    entries.listeners.add(this.#written);
    try {
      for (;;) {
        this.#untilMs = Math.max(0, this.#doneMs, Math.floor(environment.clock.wallMs()));
        this.#cut = this.task.span.from;
        this.#nextMs = Infinity;
        let seeks: number | undefined;
        while ((seeks = yield* this.#pass()) === undefined)
          yield* waitFor("the sorted index to be built", (done) => order.waitBriefly(done));
        this.#doneMs = this.#untilMs;
        this.task.onCaughtUp?.();
        yield* this.#waitForExpiry(Math.max(LOOK_MS, seeks * PAUSE_FOR_SEEK_MS));
      }
    } finally {
      entries.listeners.delete(this.#written);
    }
  }

  hasReached(atMs: number): boolean {
    return atMs <= this.#untilMs;
  }

  readonly #written = (entry: Uint8Array, isAdded: boolean): void => {
    if (!contains(this.task.span, entry)) return;
    const atMs = expiryOf(entry);
    if (this.#isPassed(entry, atMs)) this.task.onChange?.(entry, isAdded);
    else if (atMs <= this.#untilMs) this.#changed?.set(entryText(entry), isAdded ? entry : undefined);
    else if (isAdded) this.#nextMs = Math.min(this.#nextMs, atMs);
    if (this.#nextMs !== Infinity) this.#hasExpiry.wake();
  };

  #isPassed(entry: Uint8Array, atMs: number): boolean {
    return atMs <= this.#doneMs || (atMs <= this.#untilMs && compareBytes(entry, this.#cut) < 0);
  }

  *#waitForExpiry(pauseMs: number): Task {
    const { clock } = this.parts.environment;
    const isIdle = this.#nextMs === Infinity;
    if (isIdle) yield* this.#hasExpiry.wait(IDLE);
    yield* this.#pacing.rest(isIdle ? LOOK_MS : pauseMs, IDLE);
    while (clock.wallMs() < this.#nextMs) yield* this.#pacing.rest(LOOK_MS, IDLE);
  }

  /** Passes the entries from `#cut` on that have expired by `#untilMs`. Gives the number of seeks, or undefined if a read failed. */
  *#pass(): Task<number | undefined> {
    const { order } = this.parts;
    const { span } = this.task;
    let seeks = 0;
    const walk = this.#pacing.inOrder(
      within(span, { from: this.#cut, to: this.#doneMs < 0 ? span.to : ALL_DUE.to }),
      (rest, limit, done) => {
        this.#changed = new Map();
        order.read(order.base, rest, limit, done);
      },
      (last) => {
        const atMs = expiryOf(last);
        if (atMs > this.#doneMs && atMs <= this.#untilMs) return undefined;
        seeks++;
        return cutInLane(last, atMs > this.#untilMs ? Infinity : this.#doneMs + 1);
      },
    );
    for (let step; (step = yield* walk.next());) this.#advance(step.entries, step.next);
    this.#changed = undefined;
    return walk.isRead ? seeks : undefined;
  }

  #advance(read: readonly Uint8Array[], next: Uint8Array): void {
    const changed = this.#changed ?? new Map<string, undefined>();
    this.#changed = undefined;
    this.#cut = next;
    for (const entry of read) {
      const atMs = expiryOf(entry);
      if (atMs > this.#untilMs) this.#nextMs = Math.min(this.#nextMs, atMs);
      else if (atMs > this.#doneMs && (changed.size === 0 || !changed.has(entryText(entry)))) this.task.onPassed(entry);
    }
    for (const entry of changed.values())
      if (entry !== undefined && compareBytes(entry, next) < 0) this.task.onPassed(entry);
  }
}

function expiryOf(entry: Uint8Array): number {
  if (entry[0] === spaces.open) return 0;
  const { lane, atMs } = dueIn(entry);
  return lane === lanes.dead ? Infinity : atMs;
}
