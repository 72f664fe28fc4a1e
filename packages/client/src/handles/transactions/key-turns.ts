/**
 * Queues the transactions of one client that use the same keys, first come first served. If they ran concurrently, all
 * but one would have to run again. A transaction's *turn* is the time in which it is first in the queues of all its
 * keys. No guarantee depends on this order, so a turn ends by itself after `TURN_MS`, and a function that hangs delays
 * the others only briefly.
 */
import { systemClock } from "../../base/system-clock.js";

const TURN_MS = 500;

export interface KeyTurn {
  /**
   * Resolves when the transactions that were queued earlier for these keys have finished. One that is still running
   * after `TURN_MS` at the head of the queue counts as finished.
   */
  readonly begun: Promise<void>;
  end(): void;
}

export class KeyTurns {
  /** For each key, a promise that resolves when the last transaction in its queue has finished. */
  readonly #last = new Map<string, Promise<void>>();
  /** For each key, a promise that resolves when the last queued transaction that may write it has finished. */
  readonly #lastWrite = new Map<string, Promise<void>>();

  isTaken(names: readonly string[]): boolean {
    return names.some((name) => this.#last.has(name));
  }

  mayChange(names: readonly string[]): boolean {
    return names.some((name) => this.#lastWrite.has(name));
  }

  /**
   * Queues a transaction for all the keys in `names`. It does that in one step, so two transactions can never wait for
   * each other. `written` lists the keys that the transaction may write.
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
