/**
 * The pending promises of `whenSynced`, `flush` and `destroy`. Each resolves when its condition holds, or rejects on an
 * error.
 */
import { isTemporary } from "./chore.js";

export class Waiters {
  readonly #waiting = new Set<(error?: Error) => void>();

  /**
   * Resolves when `isDone` returns true, and rejects with an error that is passed to `settle` before that. With
   * `isPatient`, temporary errors are ignored. `failure` is an error that has occurred already, and is treated as if
   * `settle` had just got it.
   */
  until(isDone: () => boolean, isPatient: boolean, failure: Error | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const waiter = (error?: Error): void => {
        if (isDone()) resolve();
        else if (error !== undefined && !(isPatient && isTemporary(error))) reject(error);
        else return;
        this.#waiting.delete(waiter);
      };
      this.#waiting.add(waiter);
      waiter(failure);
    });
  }

  /**
   * Resolves each waiting promise whose condition now holds. Call it whenever a condition may have changed. After a
   * failed request, pass its `error`, which rejects the other promises, except those that wait through a temporary
   * error.
   */
  settle(error?: Error): void {
    for (const waiter of this.#waiting) waiter(error);
  }
}
