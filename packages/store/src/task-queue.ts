/** Runs tasks one after the other. */
import { run, type Task } from "@kvorum/core";

export class TaskQueue {
  readonly #waiting: (() => void)[] = [];
  #isBusy = false;

  run<T>(task: () => Task<T>, done: (result: T) => void): void {
    const begin = (): void => {
      this.#isBusy = true;
      run(task(), (result) => {
        this.#isBusy = false;
        done(result);
        if (!this.#isBusy) this.#waiting.shift()?.();
      });
    };
    if (this.#isBusy) this.#waiting.push(begin);
    else begin();
  }
}
