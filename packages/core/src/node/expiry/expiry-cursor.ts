/**
 * Reports when values expire, by following the entries for expiry times in a span of the sorted index. Each entry is
 * reported once, when its time has come. The span may also cover the space `open`, whose entries stand for conflicts,
 * intents and outboxes. Those have no time, and are reported at once.
 *
 * The cursor keeps only a time and a position, and reads nothing until the next expiry is due (I569).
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
  /**
   * The cursor starts after this time: index entries for expiries up to then are not reported. With -1, all entries are
   * reported.
   */
  readonly afterMs: number;
  readonly onPassed: (entry: Uint8Array) => void;
  /**
   * An `ExpiryCursor` calls `onPassed` for each expiry entry of the sorted index when its time has come. This is called
   * instead when a write adds or removes an entry whose time the cursor has already passed.
   */
  readonly onChange?: (entry: Uint8Array, isAdded: boolean) => void;
  /** Called each time the `ExpiryCursor` has called `onPassed` for all entries whose expiry time has come. */
  readonly onCaughtUp?: () => void;
}

/**
 * How often an `ExpiryCursor`, which reports values as they expire, compares the clock with the next expiry time. It
 * polls instead of setting a timer, because the cluster's time may jump.
 */
const LOOK_MS = 250;
/**
 * The cursor finds due expiries in passes over the sorted index. A pass needs one seek for each bucket and each kind of
 * expiry (*lane*). After a pass, the cursor pauses this long for each of those seeks. So with many buckets, passes
 * become rarer instead of using all the CPU.
 */
const PAUSE_FOR_SEEK_MS = 2;

export class ExpiryCursor {
  readonly #pacing: Pacing;
  /**
   * This cursor passes each expiry entry of the sorted index to `task.onPassed` when its time has come. It has done so
   * for all entries whose expiry time is this one or earlier.
   */
  #doneMs: number;
  /**
   * The cursor's current pass over the sorted index handles the entries that expire after `#doneMs`, up to this time.
   */
  #untilMs: number;
  /** The position in the sorted index that the current pass has reached. The entries before it have been handled. */
  #cut: Uint8Array;
  /**
   * A lower bound of the next expiry time after `#untilMs`, the time up to which expiries are being reported. The
   * cursor need not read the index again before then.
   */
  #nextMs = Infinity;
  /**
   * The expiry entries that writes have added to or removed from the sorted index while a read of that index is
   * running. The read may or may not reflect those writes. The map goes from an entry's text form to the entry if it
   * was added, and to undefined if it was removed.
   */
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

  /**
   * Scans the sorted index for values that have expired since the previous scan, and passes their entries to
   * `task.onPassed`, whose owner may count them, for example. These are the entries with an expiry time after `#doneMs`
   * and up to `#untilMs`. The scan seeks past all others. It continues from the position `#cut`, in case an earlier try
   * was interrupted.
   *
   * Returns the number of seeks, by which the caller lengthens its pause before the next scan. Returns undefined if the
   * index could not be read.
   */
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
