/** Signals that a connection has closed, so that the reads which arrived on it can stop early (I154). */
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

  /** Reports that the connection has closed, and calls the listeners. */
  happen(): void {
    this.#hasHappened = true;
    for (const listener of this.#listeners ?? []) listener();
  }
}
