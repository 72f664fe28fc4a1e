/** Gets the first ring of a new client, from whichever seed responds first. */
import { sharedLimits } from "@kvorum/core/client";
import type { ClientSession } from "./client-session.js";
import { KvorumError, TimeoutError, UnreachableError } from "../base/errors.js";
import { URL_OPENING_MS } from "./member-connection.js";
import { isPassing } from "../base/retryable.js";
import { UnopenedError } from "./url-socket.js";
import { onAbort } from "../base/waits/aborts.js";
import { now, timeOutAfter } from "../base/waits/time.js";

/**
 * While a new client has no ring yet, the time between two of its requests for it. The next request is sent even if the
 * previous one is still pending, so that a seed which does not respond does not hold up `connect`.
 */
const ASK_AGAIN_MS = 250;
const LOOPBACK = /^(127\.|::1$)/;
/**
 * Advice that is appended to the error of `connect`, if nothing listens at a local address (`NO_PROCESS`) or a
 * WebSocket does not open (`NO_WEB_SOCKET`). Later errors have no such advice: if a client that has worked loses its
 * connections, its setup is not the cause.
 */
const NO_PROCESS = ". Is a cluster running? `npx kvorum dev` starts one here";
const NO_WEB_SOCKET =
  ". Check that the URL leads to the HTTP port of a node, that its --cors-origin " +
  "allows this page's origin, and that each proxy forwards WebSocket upgrades of /v1/client";

/**
 * Asks the seeds for the ring, until one responds, the timeout passes or `signal` is aborted. It retries after
 * temporary errors, because seeds may still be starting, and their names may not resolve yet. A permanent error, or a
 * failure of the program's token function, makes it reject at once. It sends a further request every `ASK_AGAIN_MS`,
 * without waiting for a seed that does not respond.
 *
 * `givenMs` is the program's timeout. Without it, the timeout is `URL_OPENING_MS` while some URL has not failed yet,
 * because a WebSocket can take long to open on a slow network. Otherwise it is the default timeout of requests.
 */
export function firstRing(session: ClientSession, givenMs: number | undefined, signal?: AbortSignal): Promise<void> {
  const begunMs = now();
  const unfailed = new Set(session.dialer.hasUrls ? session.dialer.seeds : []);
  let timeoutMs = givenMs ?? (unfailed.size > 0 ? URL_OPENING_MS : sharedLimits.requestTimeoutMs);
  return new Promise((resolve, reject) => {
    let failure: unknown = new TimeoutError("read", timeoutMs);
    let cancelAsk = (): void => {};
    const end = (settle: () => void): void => {
      cancelAsk();
      session.watchUnmet(undefined);
      forget?.();
      settle();
    };
    const forget = signal && onAbort(signal, () => end(() => reject(signal.reason)));
    let hint = "";
    session.watchUnmet((seed, error) => {
      if (unfailed.delete(seed) && unfailed.size === 0)
        timeoutMs = givenMs ?? Math.max(sharedLimits.requestTimeoutMs, Math.round(now() - begunMs));
      if (error instanceof UnopenedError) hint = NO_WEB_SOCKET;
      else if (error?.code === "ECONNREFUSED" && LOOPBACK.test(error.address ?? "")) hint ||= NO_PROCESS;
    });
    const ask = (): void => {
      const leftMs = begunMs + timeoutMs - now();
      if (leftMs <= 0) return end(() => reject(afterAll(failure, timeoutMs, hint)));
      cancelAsk = timeOutAfter(Math.min(ASK_AGAIN_MS, leftMs), ask);
      session.refreshRing().then(
        () => end(resolve),
        (error: unknown) => {
          failure = error;
          // Stop at a permanent error. Also stop if the token function has failed, because a failure of its very first
          // call is probably a bug in that function.
          if (!(error instanceof KvorumError && isPassing(error)) || session.tokens.failure) end(() => reject(error));
        },
      );
    };
    ask();
  });
}

/**
 * Builds the error that `connect` reports when its whole timeout has passed, from the `failure` of the last attempt.
 * `hint` is advice for the user, which is appended if no seed could be reached.
 */
function afterAll(failure: unknown, timeoutMs: number, hint: string): unknown {
  if (failure instanceof TimeoutError) return new TimeoutError("read", timeoutMs);
  if (!(failure instanceof UnreachableError)) return failure;
  return new UnreachableError(`${failure.message}; tried for ${timeoutMs} ms${hint}`);
}
