/**
 * Ends the waits of a call when the caller aborts it or the client is closed. All calls that share a signal share one
 * listener on it, because Node warns of a memory leak if a signal has more than ten listeners, and a batch would add
 * one for each key.
 */
import { ClosedError, type KvorumErrorDetails } from "../errors.js";
import { wakeAfter } from "./time.js";

export interface CallEnds {
  readonly signal?: AbortSignal | undefined;
  /** Aborted when the client is closed. */
  readonly closed: AbortSignal;
}

interface Listener {
  readonly runs: Set<() => void>;
  readonly abort: () => void;
}

const listeners = new WeakMap<AbortSignal, Listener>();

/** Calls `run` when `signal` is aborted. The signal must not be aborted yet. The returned function cancels this. */
export function onAbort(signal: AbortSignal, run: () => void): () => void {
  const { runs, abort } = listeners.get(signal) ?? listenTo(signal);
  runs.add(run);
  return () => {
    // Remove the listener when its last user is gone, because a signal from `AbortSignal.any()` is not garbage
    // collected while it has a listener.
    if (!runs.delete(run) || runs.size > 0) return;
    signal.removeEventListener("abort", abort);
    listeners.delete(signal);
  };
}

function listenTo(signal: AbortSignal): Listener {
  const runs = new Set<() => void>();
  const abort = (): void => {
    listeners.delete(signal);
    for (const run of runs) run();
  };
  const listener = { runs, abort };
  listeners.set(signal, listener);
  signal.addEventListener("abort", abort, { once: true });
  return listener;
}

/**
 * Calls `end` once when the caller aborts or the client is closed, or immediately if that has already happened. It
 * passes the signal's reason, or a ClosedError with `details`. The returned function cancels this.
 */
export function onEnd(
  { signal, closed }: CallEnds,
  end: (reason: unknown) => void,
  details?: KvorumErrorDetails,
): () => void {
  if (signal?.aborted === true || closed.aborted) {
    end(signal?.aborted === true ? signal.reason : new ClosedError(details));
    return () => {};
  }
  const forgetClosed = onAbort(closed, () => end(new ClosedError(details)));
  const forgetSignal = signal && onAbort(signal, () => end(signal.reason));
  return () => {
    forgetClosed();
    forgetSignal?.();
  };
}

/** Resolves after `ms`. Rejects as soon as the caller aborts or the client is closed. */
export function pause(ms: number, ends: CallEnds): Promise<void> {
  return new Promise((resolve, reject) => {
    const cancel = wakeAfter(ms, () => {
      forget();
      resolve();
    });
    const forget = onEnd(ends, (reason) => {
      cancel();
      reject(reason);
    });
  });
}
