/** The promises of `whenSynced`, `flush` and `destroy`, which wait for a condition and end with a failure. */
import { isTemporary } from "./chore.js";

export class Waiters {
  readonly #waiting = new Set<(error?: Error) => void>();

  /** `isPatient`: an outage does not reject it. `failure`: what has gone wrong already. */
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

  /** Call it after each success and failure. */
  settle(error?: Error): void {
    for (const waiter of this.#waiting) waiter(error);
  }
}
