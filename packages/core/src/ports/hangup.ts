/** Tells the reads that came on a connection when it has closed, so that they stop (I154). */
export class Hangup {
  #listeners: Set<() => void> | undefined;
  #hasHappened = false;

  get hasHappened(): boolean {
    return this.#hasHappened;
  }

  /** Calls `listener` when the connection closes, unless the returned function is called before. */
  watch(listener: () => void): () => void {
    const listeners = (this.#listeners ??= new Set());
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }

  /** The connection has closed. */
  happen(): void {
    this.#hasHappened = true;
    for (const listener of this.#listeners ?? []) listener();
  }
}
