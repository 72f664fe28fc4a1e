/**
 * Implements live queries. A live query runs the program's read function again after each change in the buckets that it
 * watches, and reports errors while the cluster is unreachable.
 */
import { ValidationError, type KvorumError } from "../base/errors.js";
import { isOutlasted, retryPauseMs } from "../base/retryable.js";
import { onAbort, pause } from "../base/waits/aborts.js";
import { withReadsTracked, type Read } from "../base/waits/read-tracking.js";
import { errorAt } from "../base/error-at.js";
import { fingerprintOf } from "./fingerprint.js";
import { taken } from "../options/known-options.js";
import { placeOf, scopesOf, ScopeWatches, type LiveScope } from "./live-scopes.js";
import { checkOptions } from "../options/option-check.js";
import type { WatchOptions } from "./watch.js";

/**
 * Something whose changes can make a live query run again: any kind of bucket, or a collection (the items of one key in
 * an ordered bucket).
 */
export interface LiveSource {
  live<R>(read: () => R | Promise<R>, options: LiveOptions): AsyncIterable<Live<R>>;
}

export interface LiveOptions extends Omit<WatchOptions, "cursor"> {
  /**
   * Further buckets or collections whose changes run the function again. The query finds what its function reads by
   * itself, except in a browser after the function has awaited something else, such as `fetch`.
   */
  readonly also?: readonly LiveSource[] | undefined;
}

/**
 * The latest result of a live query. While the query is retrying after an `error`, `value` is the last good result, if
 * there was one.
 */
export type Live<R> =
  | { readonly value: R; readonly error: undefined }
  | { readonly value: R | undefined; readonly error: KvorumError };

/**
 * Runs a live query, which calls `read` at the start and after changes, and yields each result unless it is known to
 * equal the previous one. `own` is the bucket on which it was started, and the options `key` and `prefix` narrow what
 * is watched there.
 */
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
  // Aborting this controller ends the watch requests that are still pending when the program leaves its `for await`
  // loop.
  const end = new AbortController();
  const forget = signal && onAbort(signal, () => end.abort(signal.reason));
  try {
    yield* resultsOf(scopes, read, end.signal);
  } finally {
    forget?.();
    end.abort();
  }
}

/**
 * Yields the result of `read` at the start, and after each change in `scopes` or in what else it has read. All changes that arrive during a read,
 * or while the program is busy, together cause one further read. A result that equals the previous one is skipped, if
 * both are plain data. If a read is due and fails with an error that is worth retrying, the error is yielded with the
 * last result, and the query continues.
 */
async function* resultsOf<R>(
  scopes: readonly LiveScope[],
  read: () => R | Promise<R>,
  signal: AbortSignal,
): AsyncGenerator<Live<R>, void, undefined> {
  const following = new ScopeWatches(scopes, signal);
  const isAborted = (): boolean => signal.aborted;
  let value: R | undefined;
  /**
   * The last result that was yielded, as a text for comparison, so that an equal result can be skipped. It is cleared
   * when an error is yielded, so that the next result is not skipped.
   */
  let shown: string | undefined;
  let isStale = true;
  let hasWorked = false;
  let failures = 0;
  while (!isAborted()) {
    // The watched bucket or collection that an error's message names: the one on which the query was started, unless
    // the watch of another one has failed.
    let scope = scopes[0] as LiveScope;
    const watches = following.all;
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
      const reads: Read[] = [];
      try {
        value = await withReadsTracked(read, (each) => reads.push(each));
      } finally {
        // Also after an error: only a change of what was read can make an invalid value valid.
        if (!isAborted()) following.follow(reads);
      }
      isStale = false;
      hasWorked = true;
      failures = 0;
    } catch (error) {
      if (isAborted()) return;
      const { hasTokenFunction, closed } = scope.transport;
      if (!isOutlasted(error, hasTokenFunction, hasWorked)) throw errorAt(placeOf(scope), error);
      // Yield the error only if a read was due (`isStale`), because only then is the program's result out of date. If a
      // watch has failed while it was waiting for changes, as when one member is lost, first retry without telling the
      // program.
      if (isStale) {
        shown = undefined;
        yield { value, error: errorAt(placeOf(scope), error) as KvorumError };
        // The pause rejects if the query is aborted or the client is closed meanwhile. That can be ignored here,
        // because the loop then ends, or its next request rejects.
        await pause(retryPauseMs(error, ++failures), { signal, closed }).catch(() => {});
      }
      // After an error, run the query's function again, unless the codec has rejected a stored value (`bad-value`).
      // Only a write can make that value valid, so in that case wait for the next change.
      isStale = error.code !== "bad-value";
      continue;
    }
    const before = shown;
    shown = fingerprintOf(value);
    if (!isAborted() && (shown === undefined || shown !== before)) yield { value, error: undefined };
  }
}
