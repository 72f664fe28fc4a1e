/**
 * The deadline of one call of the client. A wait under it ends when the call's time is over, when the caller aborts it,
 * or when the client is closed. So the call ends even if it waits for the program's own code, such as a codec whose
 * promise never settles.
 */
import { TimeoutError, type KvorumErrorDetails, type Wait } from "../errors.js";
import { onEnd, type CallEnds } from "./aborts.js";
import { now, timeOutAfter } from "./time.js";

const SHARED_MARGIN_MS = 50;

export class Deadline {
  readonly endMs: number;
  /**
   * Set by calls on documents if `timeoutMs` is the client's default, and was not chosen by the program. It lets their
   * requests extend that timeout by the time that a slow network takes, for example to transfer a large value.
   */
  mayGrow = false;

  constructor(
    readonly timeoutMs: number,
    readonly ends: CallEnds,
    startedMs = now(),
  ) {
    this.endMs = startedMs + timeoutMs;
  }

  /**
   * Returns the milliseconds that are left for the next request.
   * @throws TimeoutError if none are left. The error names `spentOn` as what the call was waiting for.
   */
  left(spentOn: Wait): number {
    const leftMs = Math.floor(this.endMs - now());
    if (leftMs < 1) throw this.over(spentOn);
    return leftMs;
  }

  /**
   * Returns the result of `work`, unless the call times out, is aborted or its client is closed first. In that case it
   * rejects, and the result of `work` is ignored. `wait` tells a TimeoutError what the call was waiting for. Pass a
   * function if that changes during `work`.
   */
  within<T>(wait: Wait | (() => Wait), work: PromiseLike<T>, details?: KvorumErrorDetails): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const stop = this.watch(wait, reject, details);
      work.then(
        (value) => (stop(), resolve(value)),
        (reason) => (stop(), reject(reason)),
      );
    });
  }

  /**
   * Calls `end` with the error when the call times out, is aborted or its client is closed. If the call was already
   * aborted or closed, that happens at once. The returned function cancels this.
   */
  watch(wait: Wait | (() => Wait), end: (reason: unknown) => void, details?: KvorumErrorDetails): () => void {
    let forget: (() => void) | undefined;
    const stop = (): void => {
      cancel();
      forget?.();
    };
    const ended = (reason: unknown): void => (stop(), end(reason));
    const cancel = timeOutAfter(Math.max(0, this.endMs - now()), () =>
      ended(this.over(typeof wait === "function" ? wait() : wait, details)),
    );
    forget = onEnd(this.ends, ended, details);
    return stop;
  }

  /**
   * Derives the deadline for a request whose result several calls wait for. The signal of this call does not abort that
   * request; only the given `signal` does. The new deadline is a little earlier than this one, so that if the request
   * fails, the waiting calls get its more specific error before they time out themselves.
   */
  shared(signal?: AbortSignal): Deadline {
    const marginMs = Math.min(SHARED_MARGIN_MS, this.timeoutMs / 10);
    return new Deadline(this.timeoutMs, { signal, closed: this.ends.closed }, this.endMs - this.timeoutMs - marginMs);
  }

  /** Creates the TimeoutError for a call that has timed out while waiting for `wait`. */
  over(wait: Wait, details?: KvorumErrorDetails): TimeoutError {
    return new TimeoutError(wait, this.timeoutMs, details);
  }
}

/**
 * Applies the call's deadline to the result of a codec, if that is a promise. A synchronous result is returned as it
 * is.
 */
export function inTime<V>(given: V | Promise<V>, deadline: Deadline): V | Promise<V> {
  return given instanceof Promise ? deadline.within("codec", given) : given;
}
