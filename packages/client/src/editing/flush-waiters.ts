/**
 * The calls of an editor's `flush` and `close` that are waiting for a save. The editor counts its changes (the calls of
 * `set` and `remove`), and each call waits until the changes that came before it are saved.
 */

interface Waiter {
  /**
   * How many changes (calls of `set` or `remove`) the editor had when `flush` or `close` was called. The call resolves
   * once that many are saved.
   */
  readonly changes: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

export class FlushWaiters {
  #waiters: Waiter[] = [];

  get isEmpty(): boolean {
    return this.#waiters.length === 0;
  }

  /** Returns a promise that resolves when the editor's first `changes` changes are saved. */
  until(changes: number): Promise<void> {
    return new Promise((resolve, reject) => this.#waiters.push({ changes, resolve, reject }));
  }

  /**
   * Call it when the editor's first `changes` changes (calls of `set` or `remove`) are saved or discarded. It resolves
   * the calls of `flush` and `close` that wait for no later change.
   */
  resolve(changes: number): void {
    for (const { resolve } of this.#take(changes)) resolve();
  }

  /**
   * Rejects the calls of `flush` and `close` that wait for no more than the editor's first `changes` changes (calls of
   * `set` or `remove`). The others keep waiting: if one value is invalid, a later one may still be saved.
   */
  reject(changes: number, error: Error): void {
    for (const { reject } of this.#take(changes)) reject(error);
  }

  /**
   * Removes all waiting calls, because another editor takes over the changes. The returned function takes the promise
   * of that editor's `flush`, and settles the calls with its result.
   */
  handOver(): (flushed: Promise<void>) => void {
    const waiters = this.#take(Infinity);
    return (flushed) => {
      flushed.catch(() => {});
      for (const { resolve, reject } of waiters) flushed.then(resolve, reject);
    };
  }

  #take(changes: number): Waiter[] {
    const taken = this.#waiters.filter((each) => each.changes <= changes);
    this.#waiters = this.#waiters.filter((each) => each.changes > changes);
    return taken;
  }
}
