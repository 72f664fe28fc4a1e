/// <reference lib="esnext.disposable" preserve="true" />
/** The cleanup that the stages of a start register. It runs when the node stops, and also when a later stage fails. */

export class Shutdown {
  /** Timers and watches. They end first and all at once, so that they start no new work while the node closes. */
  readonly background = new DisposableStack();
  /**
   * Listeners, child processes, files and locks. They close one after the other, in the reverse order of their opening.
   */
  readonly resources = new AsyncDisposableStack();
  #closing: Promise<void> | undefined;

  /** Runs the cleanup once. A second call waits for the first. */
  run(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.background.dispose();
    await this.resources.disposeAsync();
  }
}
