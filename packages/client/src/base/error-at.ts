/**
 * Adds to an error the bucket and key of the call that failed, and a stack trace that leads to the line of the program
 * that made the call.
 */
import { KvorumError, TimeoutError } from "./errors.js";

/**
 * The errors whose message already names a bucket and key, so that none gets a second such prefix. For example, if a
 * call inside an update's `change` function fails, the update passes that error on unchanged.
 */
const located = new WeakSet<Error>();

/**
 * Prefixes a KvorumError's message with `place`, such as the bucket and key, and replaces its stack trace. Other
 * errors, and those that already have such a prefix, are returned unchanged. Call this in an `async` method of a
 * bucket, and throw the result. An error is created when a response arrives, so its original stack does not contain the
 * program's call.
 *
 * `timeoutMs` is the timeout of the whole call. A TimeoutError that reports another timeout, such as that of one
 * request of the call, is replaced by one that reports this timeout.
 */
export function errorAt(place: string, error: unknown, timeoutMs?: number): unknown {
  if (!(error instanceof KvorumError) || located.has(error)) return error;
  const { effect, cause, trace } = error;
  const isOfPart = error instanceof TimeoutError && timeoutMs !== undefined && error.timeoutMs !== timeoutMs;
  const told = isOfPart ? new TimeoutError(error.waitedFor, timeoutMs, { effect, cause, trace }) : error;
  told.message = `${place}: ${told.message}`;
  // Older browsers lack `Error.captureStackTrace`.
  Error.captureStackTrace?.(told, errorAt);
  located.add(told);
  return told;
}

/**
 * Awaits `work`. If it rejects, {@link errorAt} prefixes the error's message with `place`, such as the bucket and key.
 */
export async function at<T>(place: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw errorAt(place, error);
  }
}
