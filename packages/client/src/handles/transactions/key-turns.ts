/**
 * Queues the transactions of one client that use the same keys, first come first served. If they ran concurrently, the
 * first to commit could change what the others have read, and make them run again. A transaction's *turn* is the time
 * in which it is first in the queues of all its keys. No guarantee depends on this order, so a turn ends by itself
 * after `TURN_MS`, and a function that hangs delays the others only briefly.
 */
import { systemClock } from "../../base/system-clock.js";

const TURN_MS = 500;

export interface KeyTurn {
  /**
   * Resolves when this transaction may proceed, because the same client's transactions that were queued earlier for any
   * of its keys have finished. One that is still running `TURN_MS` after it was allowed to proceed counts as finished.
   */
  readonly begun: Promise<void>;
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
    const begun = Promise.all(names.flatMap((name) => this.#last.get(name) ?? [])).then(() => {});
    const ended = begun.then(async () => {
      const cancelLapse = systemClock.after(TURN_MS, end);
      await given;
      cancelLapse();
      for (const ends of [this.#last, this.#lastWrite])
        for (const name of names) if (ends.get(name) === ended) ends.delete(name);
    });
    for (const name of names) this.#last.set(name, ended);
    for (const name of written) this.#lastWrite.set(name, ended);
    return { begun, end };
  }
}
