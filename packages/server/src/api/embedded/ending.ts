/** The kind of promise that an embedded node returns as `failed` and `departed`, for events that may never happen. */

/**
 * A promise for an event that may never happen, such as the node's failure. If the node ends without the event, code
 * that awaits the promise must continue, or Node.js would exit with code 13 (an unsettled top-level await). But a
 * callback such as `failed.then(() => process.exit(1))` must not run at each `close`.
 *
 * So without the event, the promise resolves with undefined only if something awaits it: directly, through a promise
 * that `then` has derived from it, or through `Promise.race` and the like.
 */
export class Ending<T> extends Promise<T> {
  #onAwaited = (): void => {};

  /**
   * Creates the promise for an event that may never happen, such as the node's failure. `end` resolves with the event,
   * or with undefined if the node has ended without it. Undefined is passed on only once something awaits the returned
   * promise, so that an `await` continues, but a mere `then` callback does not run at a normal `close`.
   */
  static of<T>(end: Promise<T | undefined>): Promise<T> {
    let resolve = (_event: T): void => {};
    const ending = new Ending<T>((settle) => (resolve = settle));
    const awaited = new Promise<void>((settle) => (ending.#onAwaited = settle));
    void end.then(async (event) => {
      if (event === undefined) await awaited;
      resolve(event as T);
    });
    return ending;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- it is a promise
  override then<A = T, B = never>(
    onEvent?: ((event: T) => A | PromiseLike<A>) | null,
    onError?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    if (isBuiltIn(onEvent)) this.#onAwaited();
    const next = super.then(onEvent, onError) as Ending<A | B>;
    next.#onAwaited = this.#onAwaited;
    return next;
  }
}

/**
 * Whether a callback of `then` comes from `await`, `Promise.race` or the like, which shows that some code is waiting
 * for the promise. These pass built-in functions of the engine, which have neither a name nor source text.
 */
function isBuiltIn(callback: unknown): boolean {
  return typeof callback === "function" && callback.name === "" && String(callback).includes("[native code]");
}
