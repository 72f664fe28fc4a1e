/**
 * Promise helpers for the start and stop of a node: the core and its ports take callbacks, and the server awaits them.
 */

export function called(run: (done: () => void) => void): Promise<void> {
  return new Promise((resolve) => run(resolve));
}

/** A promise that is resolved from outside. Only the first value counts. */
export class Signal<T> {
  #resolve: (value: T) => void = () => {};
  readonly received = new Promise<T>((resolve) => (this.#resolve = resolve));

  send(value: T): void {
    this.#resolve(value);
  }
}
