/**
 * Settles a call's promise: when the call ends, when the caller aborts it, or when the first of two members answers (hedging; Dean and
 * Barroso 2013).
 */
import type { Asked, Call, Settle } from "./call.js";
import type { Member } from "./member.js";
import { onAbort } from "../waits/aborts.js";

/** The functions of the client that a hedged call uses. */
export interface Starter {
  nowMs(): number;
  after(delayMs: number, run: () => void): () => void;
  start<T>(asked: Asked<T>, settle: Settle<T>, tried?: readonly Member[]): Call<T>;
}

/**
 * Rejects with the signal's reason when `signal` is aborted, and calls `stop`, which may be set later. Removes its listener when the
 * call has ended.
 */
export function abortable<T>(
  signal: AbortSignal,
  { resolve, reject }: Settle<T>,
  stop: () => (reason: unknown) => void,
): Settle<T> {
  const forget = onAbort(signal, () => stop()(signal.reason));
  const settled =
    <A>(settle: (argument: A) => void) =>
    (argument: A): void => {
      forget();
      settle(argument);
    };
  return { resolve: settled(resolve), reject: settled(reject) };
}

/**
 * Sends the request to a second member if the first has not answered after `hedgeMs`. The first answer counts. The call fails only when
 * both attempts have failed.
 */
export function startHedged<T>(
  starter: Starter,
  asked: Asked<T>,
  hedgeMs: number,
  { resolve, reject }: Settle<T>,
): (reason: unknown) => void {
  const startedMs = starter.nowMs();
  const calls: Call<T>[] = [];
  let open = 0;
  let settled = false;
  const finish = (): void => {
    settled = true;
    cancel();
  };
  const each: Settle<T> = {
    resolve: (value) => {
      if (settled) return;
      finish();
      resolve(value);
    },
    reject: (reason) => {
      open--;
      if (settled || open > 0) return;
      finish();
      reject(reason);
    },
  };
  const begin = (leftMs: number, tried: readonly Member[]): void => {
    open++;
    const limitMs = asked.limitMs && asked.limitMs - (asked.timeoutMs - leftMs);
    calls.push(starter.start({ ...asked, timeoutMs: leftMs, limitMs }, each, tried));
  };
  const cancel = starter.after(hedgeMs, () => {
    const leftMs = asked.timeoutMs - (starter.nowMs() - startedMs);
    const first = calls[0]?.member;
    if (settled || leftMs < 1 || first === undefined) return;
    if (asked.trace !== undefined) asked.trace.hedged = true;
    begin(leftMs, [first]);
  });
  begin(asked.timeoutMs, []);
  return (reason) => {
    if (settled) return;
    finish();
    reject(reason);
  };
}
