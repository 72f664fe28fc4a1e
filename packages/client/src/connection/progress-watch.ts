/**
 * Decides when a connection has made no progress for too long: it does not connect, or its peer reads nothing, sends
 * nothing, or does not close. It is checked at intervals, so sending a frame does not read a clock.
 */
import { sharedLimits } from "@kvorum/core/client";

/**
 * Timeouts of a connection: for connecting, for a peer that reads nothing, for no traffic at all, and for a graceful
 * close. Their defaults are in the core's `sharedLimits`.
 */
export interface ProgressLimits {
  readonly dialTimeoutMs?: number;
  readonly stallTimeoutMs?: number;
  readonly idleTimeoutMs?: number;
  readonly lingerMs?: number;
}

export class ProgressWatch {
  #openedMs: number | undefined;
  #endingMs: number | undefined;
  #isEnding = false;
  #movedMs = 0;
  #sentMs = 0;
  #sentBytes = 0;
  #receivedBytes = 0;
  #hasReceived = false;
  #answerDueMs: number | undefined;

  constructor(readonly limits: ProgressLimits) {}

  ending(): void {
    this.#isEnding = true;
  }

  /** Records the total number of bytes received so far, and returns whether it has changed since the last call. */
  received(bytes: number): boolean {
    this.#hasReceived = bytes !== this.#receivedBytes;
    this.#receivedBytes = bytes;
    return this.#hasReceived;
  }

  /**
   * Returns the reason to close the connection, as an error message, or undefined if there is none. `dialling` means
   * that the socket is still connecting, and `waiting` that bytes are queued to be sent. `sentBytes` is the total that
   * the socket has sent so far. `awaitedMs` is how long a response may take, or 0 if none is expected.
   */
  check(nowMs: number, dialling: boolean, waiting: boolean, sentBytes: number, awaitedMs: number): string | undefined {
    const {
      dialTimeoutMs = sharedLimits.dialTimeoutMs,
      stallTimeoutMs = sharedLimits.stallTimeoutMs,
      idleTimeoutMs = sharedLimits.idleTimeoutMs,
      lingerMs = sharedLimits.lingerMs,
    } = this.limits;
    this.#openedMs ??= this.#movedMs = this.#sentMs = nowMs;
    const hasSent = sentBytes !== this.#sentBytes;
    this.#sentBytes = sentBytes;
    if (hasSent || !waiting) this.#sentMs = nowMs;
    if (hasSent || this.#hasReceived) this.#movedMs = nowMs;
    if (awaitedMs === 0) this.#answerDueMs = undefined;
    else this.#answerDueMs ??= nowMs + awaitedMs;
    if (this.#isEnding && nowMs - (this.#endingMs ??= nowMs) >= lingerMs) return "let go";
    if (dialling) return nowMs - this.#openedMs >= dialTimeoutMs ? `not reached in ${dialTimeoutMs} ms` : undefined;
    // A request has timed out, and no byte has arrived since it was sent. Close the connection, because reconnecting is
    // faster than waiting for TCP to detect that it is broken.
    if (this.#answerDueMs !== undefined && nowMs >= this.#answerDueMs) return "an expected response did not arrive";
    if (nowMs - this.#sentMs >= stallTimeoutMs) return `nothing was read by the other side for ${stallTimeoutMs} ms`;
    if (nowMs - this.#movedMs >= idleTimeoutMs) return `nothing was received for ${idleTimeoutMs} ms`;
    return undefined;
  }
}
