/**
 * The deadline of one call. Every wait of the call ends when its time is over, when the caller aborts it, or when the client is closed.
 * So a function of the program that never settles blocks only its own call.
 */
import { TimeoutError, type KvorumErrorDetails, type Wait } from "../errors.js";
import { onEnd, type CallEnds } from "./aborts.js";
import { now, timeOutAfter } from "./time.js";

const SHARED_MARGIN_MS = 50;

export class Deadline {
  readonly endMs: number;
  /** Set if the timeout is the default. A request then goes on for as long as a large value is travelling. */
  mayGrow = false;

  constructor(
    readonly timeoutMs: number,
    readonly ends: CallEnds,
    startedMs = now(),
  ) {
    this.endMs = startedMs + timeoutMs;
  }

  /** Milliseconds left for the next request. @throws TimeoutError if nothing is left after `spentOn`. */
  left(spentOn: Wait): number {
    const leftMs = Math.floor(this.endMs - now());
    if (leftMs < 1) throw this.over(spentOn);
    return leftMs;
  }

  /** Returns the result of `work`, or rejects if the call ends first; the result of `work` is then ignored. `wait` is a function if it changes meanwhile. */
  within<T>(wait: Wait | (() => Wait), work: PromiseLike<T>, details?: KvorumErrorDetails): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const stop = this.watch(wait, reject, details);
      work.then(
        (value) => (stop(), resolve(value)),
        (reason) => (stop(), reject(reason)),
      );
    });
  }

  /** Calls `end` with the error if the call ends, perhaps at once, unless the returned function is called first. */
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
   * For a request that several calls wait for. Only `signal` can abort it. It ends a little sooner, so that they get the cluster's reason
   * for a failure instead of their own timeout.
   */
  shared(signal?: AbortSignal): Deadline {
    const marginMs = Math.min(SHARED_MARGIN_MS, this.timeoutMs / 10);
    return new Deadline(this.timeoutMs, { signal, closed: this.ends.closed }, this.endMs - this.timeoutMs - marginMs);
  }

  /** The error of a call whose time ended during this wait. */
  over(wait: Wait, details?: KvorumErrorDetails): TimeoutError {
    return new TimeoutError(wait, this.timeoutMs, details);
  }
}

/** What a codec gives, within the call's time. */
export function inTime<V>(given: V | Promise<V>, deadline: Deadline): V | Promise<V> {
  return given instanceof Promise ? deadline.within("codec", given) : given;
}
