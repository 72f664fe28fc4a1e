/** Helpers that settle a call's promise when its caller aborts it, or when the first of two members responds. */
import { onAbort } from "../base/waits/aborts.js";

/** The `resolve` and `reject` functions of a call's promise. */
export interface Settle<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Calls `abort` with the signal's reason when `signal` is aborted. Returns wrappers of `resolve` and `reject` that also
 * remove the listener from the signal.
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

/**
 * Returns a `Settle` that the two attempts of a hedged read share. The first response resolves the call, and `endOther`
 * then stops the other attempt. The call fails only when both attempts have failed.
 */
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
