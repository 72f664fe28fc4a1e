/** Runs a program's read again after each change in the scopes that it follows, and tells the program while the cluster cannot be reached. */
import { ValidationError, type KvorumError } from "../errors.js";
import { isOutlasted, retryPauseMs } from "../base/retryable.js";
import { onAbort, pause } from "../waits/aborts.js";
import { withReadsTracked } from "../waits/read-tracking.js";
import { errorAt } from "./error-at.js";
import { fingerprintOf } from "./fingerprint.js";
import { taken } from "./known-options.js";
import { placeOf, scopesOf, ScopeWatch, warnIfUnfollowed, type LiveScope } from "./live-scopes.js";
import { checkOptions } from "./option-check.js";
import type { WatchOptions } from "./watch.js";

/** Any kind of bucket, or a collection. */
export interface LiveSource {
  live<R>(read: () => R | Promise<R>, options: LiveOptions): AsyncIterable<Live<R>>;
}

export interface LiveOptions extends Omit<WatchOptions, "cursor"> {
  /** Further buckets or collections that the function reads. Any change in them runs it again too. */
  readonly also?: readonly LiveSource[] | undefined;
}

/** The newest result of a read. While a temporary `error` lasts, `value` is the last good result, if there was one. */
export type Live<R> =
  | { readonly value: R; readonly error: undefined }
  | { readonly value: R | undefined; readonly error: KvorumError };

/** `own` gets its `key` and `prefix` from the options. */
export async function* liveOf<R>(
  own: LiveScope,
  read: () => R | Promise<R>,
  options: LiveOptions,
): AsyncGenerator<Live<R>, void, undefined> {
  checkOptions(taken("live", options));
  const { key, prefix, also, signal } = options;
  let scopes: LiveScope[];
  try {
    if (typeof read !== "function")
      throw new ValidationError("bad-parameter", "live takes a function that reads the data");
    scopes = scopesOf({ ...own, key, prefix }, also);
  } catch (error) {
    throw errorAt(own.bucket, error);
  }
  if (signal?.aborted === true) return;
  // When the program leaves its loop, some watches are still waiting.
  const end = new AbortController();
  const forget = signal && onAbort(signal, () => end.abort(signal.reason));
  try {
    yield* resultsOf(scopes, () => withReadsTracked(read, (each) => warnIfUnfollowed(scopes, each)), end.signal);
  } finally {
    forget?.();
    end.abort();
  }
}

/** Changes that arrive during a read, or while the program is busy, cause one further read together. A result that equals the last one is skipped. */
async function* resultsOf<R>(
  scopes: readonly LiveScope[],
  read: () => Promise<R>,
  signal: AbortSignal,
): AsyncGenerator<Live<R>, void, undefined> {
  const watches = scopes.map((scope) => new ScopeWatch(scope, signal));
  const isAborted = (): boolean => signal.aborted;
  let value: R | undefined;
  /** Of the last result that the program got, unless an error came after it. */
  let shown: string | undefined;
  let isStale = true;
  let hasWorked = false;
  let failures = 0;
  while (!isAborted()) {
    // An error is that of the first scope, unless another watch has failed.
    let scope = scopes[0] as LiveScope;
    try {
      if (isStale) await Promise.all(watches.flatMap((each) => (each.asking ? [] : each.ask(false))));
      else if (!watches.some((each) => each.hasNews || each.failure))
        await Promise.race(watches.map((each) => each.ask(true)));
      const failed = watches.find((each) => each.failure);
      if (failed?.failure !== undefined) {
        const { error } = failed.failure;
        scope = failed.scope;
        failed.failure = undefined;
        throw error;
      }
      isStale ||= watches.some((each) => each.hasNews);
      if (!isStale) continue;
      for (const each of watches) each.hasNews = false;
      value = await read();
      isStale = false;
      hasWorked = true;
      failures = 0;
    } catch (error) {
      if (isAborted()) return;
      const { hasTokenFunction, closed } = scope.transport;
      if (!isOutlasted(error, hasTokenFunction, hasWorked)) throw errorAt(placeOf(scope), error);
      // The loss of one member is no trouble for the program, unless the next attempt fails too.
      if (isStale) {
        shown = undefined;
        yield { value, error: errorAt(placeOf(scope), error) as KvorumError };
        // If the loop is aborted or the client is closed meanwhile, the next request rejects.
        await pause(retryPauseMs(error, ++failures), { signal, closed }).catch(() => {});
      }
      // Only a change can make a value valid again.
      isStale = error.code !== "bad-value";
      continue;
    }
    const before = shown;
    shown = fingerprintOf(value);
    if (!isAborted() && (shown === undefined || shown !== before)) yield { value, error: undefined };
  }
}
