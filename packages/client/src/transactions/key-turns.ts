/**
 * Lets the transactions of one client that need the same keys take turns, first come first served. Running at once, all but one would lose again. No
 * guarantee depends on a turn, so it lapses when its holder is slow: a function that hangs delays the others only briefly.
 */
import { systemClock } from "../base/system-clock.js";

const TURN_MS = 500;

export interface KeyTurn {
  /** Resolves when the earlier turns on these keys have ended. */
  readonly begun: Promise<void>;
  end(): void;
}

export class KeyTurns {
  /** For each key, the end of its last turn. */
  readonly #last = new Map<string, Promise<void>>();
  /** For each key, the end of the last turn that may write it. */
  readonly #lastWrite = new Map<string, Promise<void>>();

  isTaken(names: readonly string[]): boolean {
    return names.some((name) => this.#last.has(name));
  }

  mayChange(names: readonly string[]): boolean {
    return names.some((name) => this.#lastWrite.has(name));
  }

  /** Queues for all keys in one step, so no two turns can wait for each other. `written`: those of them that the turn may write. */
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
