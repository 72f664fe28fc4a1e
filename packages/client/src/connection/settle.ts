/** Settles a call's promise: when the call ends, when the caller aborts it, or when the first of two members answers. */
import { onAbort } from "../waits/aborts.js";

/** The two ends of a call's promise. */
export interface Settle<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Rejects with the signal's reason when `signal` is aborted, and calls `stop`, which may be set later. Removes its listener when the
 * call has ended.
 */
export function abortable<T>(
  signal: AbortSignal,
  { resolve, reject }: Settle<T>,
  abort: (reason: unknown) => void,
): Settle<T> {
  const forget = onAbort(signal, () => abort(signal.reason));
  const settled =
    <A>(settle: (argument: A) => void) =>
    (argument: A): void => {
      forget();
      settle(argument);
    };
  return { resolve: settled(resolve), reject: settled(reject) };
}

/** For the two attempts of a hedged read. The first answer counts, and the call fails only when both have failed. */
export function eitherOfTwo<T>({ resolve, reject }: Settle<T>, endOther: () => void): Settle<T> {
  let failures = 0;
  return {
    resolve: (value) => {
      resolve(value);
      endOther();
    },
    reject: (reason) => {
      if (++failures === 2) reject(reason);
    },
  };
}
