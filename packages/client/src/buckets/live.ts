/** Runs a program's read again after each change in a watch's scope, and tells the program while the cluster cannot be reached. */
import { sharedLimits } from "@kvorum/core/client";
import { ValidationError, type KvorumError } from "../errors.js";
import { shownKey } from "../base/key.js";
import { isOutlasted, retryPauseMs } from "../base/retryable.js";
import type { Transport } from "../transports/transport.js";
import { pause } from "../waits/aborts.js";
import { errorAt } from "./error-at.js";
import { fingerprintOf } from "./fingerprint.js";
import { taken } from "./known-options.js";
import { checkOptions } from "./option-check.js";
import { nextPage, watchProblem, type WatchOptions } from "./watch.js";

export type LiveOptions = Omit<WatchOptions, "cursor">;

/** The newest result of a read. While a temporary `error` lasts, `value` is the last good result, if there was one. */
export type Live<R> =
  | { readonly value: R; readonly error: undefined }
  | { readonly value: R | undefined; readonly error: KvorumError };

/**
 * A watch reports a write once, perhaps before a quorum has it, and the read that follows can miss it. So one more read comes when
 * the changes have paused for this long.
 */
const CONFIRM_MS = 1_000;

/** Changes that arrive during a read, or while the program is busy, cause one further read together. A result that equals the last one is skipped. `prepare`: as in `watchOf`. */
export async function* liveOf<R>(
  { name: bucket, transport }: { readonly name: string; readonly transport: Transport },
  read: () => R | Promise<R>,
  options: LiveOptions,
  prepare?: () => Promise<unknown>,
): AsyncGenerator<Live<R>, void, undefined> {
  checkOptions(taken("live", options));
  const { key, prefix, signal } = options;
  const problem =
    typeof read === "function" ? watchProblem({ key, prefix }) : "live takes a function that reads the data";
  if (problem !== undefined) throw errorAt(bucket, new ValidationError("bad-parameter", problem));
  const place = key === undefined ? bucket : shownKey(bucket, key);
  const scope = { bucket, key: key ?? "", prefix: prefix ?? "" };
  const isAborted = (): boolean => signal?.aborted === true;
  let value: R | undefined;
  /** Of the last result that the program got, unless an error came after it. */
  let shown: string | undefined;
  let cursor = "";
  let isStale = true;
  let isUnconfirmed = false;
  let hasWorked = false;
  let failures = 0;
  while (!isAborted()) {
    try {
      if (cursor === "") await prepare?.();
      const waitMs = isStale ? 0 : isUnconfirmed ? CONFIRM_MS : sharedLimits.watchWaitMs;
      const page = await nextPage(transport, { ...scope, cursor, waitMs }, signal);
      cursor = page.cursor;
      const hasChanges = page.isReset || page.changes.length > 0;
      isStale ||= hasChanges || isUnconfirmed;
      isUnconfirmed = hasChanges;
      if (!isStale) continue;
      value = await read();
      [isStale, hasWorked, failures] = [false, true, 0];
    } catch (error) {
      if (isAborted()) return;
      if (!isOutlasted(error, transport.hasTokenFunction, hasWorked)) throw errorAt(place, error);
      // The loss of one member is no trouble for the program, unless the next attempt fails too.
      if (isStale) {
        shown = undefined;
        yield { value, error: errorAt(place, error) as KvorumError };
        // If the loop is aborted or the client is closed meanwhile, the next request rejects.
        await pause(retryPauseMs(error, ++failures), { signal, closed: transport.closed }).catch(() => {});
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
