/** Adds to an error which call of a bucket failed, and a stack trace that leads to the line of the program that made the call. */
import { KvorumError, TimeoutError } from "../errors.js";

/** Errors that have their place already. If a call inside an update's `change` function fails, the update passes its error on unchanged. */
const located = new WeakSet<Error>();

/**
 * Call this in an `async` method of a bucket and throw the result. Errors are created when an answer arrives, so their stack does not
 * contain the caller; this one's does. `timeoutMs` is the timeout of the whole call, because `error` may be about a part of it.
 */
export function errorAt(place: string, error: unknown, timeoutMs?: number): unknown {
  if (!(error instanceof KvorumError) || located.has(error)) return error;
  const { effect, cause, trace } = error;
  const isOfPart = error instanceof TimeoutError && timeoutMs !== undefined && error.timeoutMs !== timeoutMs;
  const told = isOfPart ? new TimeoutError(error.waitedFor, timeoutMs, { effect, cause, trace }) : error;
  told.message = `${place}: ${told.message}`;
  // Older browsers lack it.
  Error.captureStackTrace?.(told, errorAt);
  located.add(told);
  return told;
}

/** Awaits `work`, and passes its error through {@link errorAt}. */
export async function at<T>(place: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw errorAt(place, error);
  }
}
