/**
 * Queues the transactions of one client that use the same keys, first come first served. If they ran concurrently, the
 * first to commit could change what the others have read, and make them run again. A transaction's *turn* is the time
 * in which it is first in the queues of all its keys. No guarantee depends on this order, so a turn ends by itself
 * after `TURN_MS`, and a function that hangs delays the others only briefly.
 *
 * During a flood, a transaction that has waited for more than a moment is refused when its turn comes (decision 115).
 * The growth of all unfinished transactions shows a flood. That of the queues would not: a burst joins them only
 * gradually, as its first reads end.
 */
import { FloodWatch } from "@kvorum/core/client";
import { OverloadedError } from "../../base/errors.js";
import { systemClock } from "../../base/system-clock.js";
import { now } from "../../base/waits/time.js";

const TURN_MS = 500;
/** A flood has ended when no transaction was refused for this long. A contended key serves only a few in a second. */
const CALM_MS = 3_000;
const RETRY_AFTER_MS = 1_000;
const SHED =
  "this client begins transactions on the same keys faster than they end, so this one was refused; slow down";

export interface KeyTurn {
  /**
   * Resolves when this transaction may proceed, because the same client's transactions that were queued earlier for any
   * of its keys have finished. One that is still running `TURN_MS` after it was allowed to proceed counts as finished.
   */
  readonly begun: Promise<void>;
  /**
   * Call this after a wait for `begun`. How long that may take during a flood depends on `timeoutMs`.
   * @throws OverloadedError if it has taken longer.
   */
  readonly throwIfShed: (timeoutMs: number) => void;
  end(): void;
}

export class KeyTurns {
  /**
   * For each key, a promise that resolves when the last of this client's transactions that are queued for the key has
   * finished, or has used up its time (`TURN_MS`). The next transaction on that key waits for this promise.
   */
  readonly #last = new Map<string, Promise<void>>();
  /**
   * Has an entry for each key that one of this client's queued transactions may write: the promise for the end of the
   * last such transaction. A transaction that has read such a key, and is not queued yet, runs its function again
   * instead of sending a commit that would probably fail (`mayChange`).
   */
  readonly #lastWrite = new Map<string, Promise<void>>();
  readonly #watch = new FloodWatch(CALM_MS);
  /** How many transactions wait for their turn. */
  #waiting = 0;

  /** Call this when a transaction begins, before its keys are known. */
  arrived(): void {
    this.#watch.arrived(now(), this.#waiting === 0);
  }

  /** Call this when a transaction has ended, unless it has timed out or was refused. */
  served(): void {
    this.#watch.served();
  }

  isTaken(names: readonly string[]): boolean {
    return names.some((name) => this.#last.has(name));
  }

  mayChange(names: readonly string[]): boolean {
    return names.some((name) => this.#lastWrite.has(name));
  }

  /**
   * Queues a transaction behind this client's other transactions on any of the keys in `names`, so that they do not
   * make each other run again. It joins the queues of all keys in one step, so two transactions can never wait for each
   * other. `written` lists the keys that the transaction may write, so that a later one that has read any of them can
   * learn from `mayChange` that its commit would probably fail.
   */
  take(names: readonly string[], written = names): KeyTurn {
    let end = (): void => {};
    const given = new Promise<void>((resolve) => (end = resolve));
    const sinceMs = now();
    this.#waiting++;
    const begun = Promise.all(names.flatMap((name) => this.#last.get(name) ?? [])).then(() => void this.#waiting--);
    const throwIfShed = (timeoutMs: number): void => {
      const nowMs = now();
      if (this.#watch.sheds(nowMs, nowMs - sinceMs, timeoutMs)) throw new OverloadedError(SHED, RETRY_AFTER_MS);
    };
    const ended = begun.then(async () => {
      const cancelLapse = systemClock.after(TURN_MS, end);
      await given;
      cancelLapse();
      for (const ends of [this.#last, this.#lastWrite])
        for (const name of names) if (ends.get(name) === ended) ends.delete(name);
    });
    for (const name of names) this.#last.set(name, ended);
    for (const name of written) this.#lastWrite.set(name, ended);
    return { begun, throwIfShed, end };
  }
}
