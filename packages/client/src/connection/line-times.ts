/** How much of a request's time the network takes on one connection. The client's timers grow by that, so that only a member's own delay counts. */
import { PIECE_BYTES } from "./url-socket.js";

/** A shorter round trip changes no timer noticeably, so replies are not timed any more. */
const NEGLIGIBLE_MS = 5;
/** A greeting that took longer has waited for a process, not for the network. */
const ROUND_TRIP_MAX_MS = 3_000;
/** Half of 256 kbit/s, the slowest line that is waited for. The rest is for headers, jitter, and the first piece of a large response. */
const SLOWEST_BYTES_PER_MS = 16;
/** Less than this delays no reply by much. */
const TRANSFER_BYTES = 8 * 1024;

export class LineTimes {
  /** The shortest time that the greeting or a reply has taken. */
  roundTripMs = 0;
  /** The bytes of the stream that the member has shown to have read, by replying. */
  #confirmedBytes = 0;
  /** Where the last large request ends in the stream. */
  #largeEndBytes = 0;
  /** What the last look saw. */
  #seen = { confirmedBytes: 0, receivedBytes: 0 };
  #sendingSinceMs: number | undefined;
  #busyUntilMs = 0;

  greeted(afterMs: number): void {
    this.roundTripMs = afterMs <= NEGLIGIBLE_MS ? 0 : Math.min(afterMs, ROUND_TRIP_MAX_MS);
  }

  /** A request takes this part of the stream. */
  sent(fromBytes: number, toBytes: number): void {
    if (toBytes - fromBytes >= TRANSFER_BYTES) this.#largeEndBytes = toBytes;
  }

  /**
   * Whether a ping may be waiting behind one large value on a long line. This is narrower than {@link isBusy}, which
   * also holds for seconds after many small ones, and would hide a member that hangs.
   */
  mayDelayPing(isInFrame: boolean): boolean {
    return this.roundTripMs > 0 && (isInFrame || this.#largeEndBytes > this.#confirmedBytes);
  }

  /** `streamBytes`: where the request ends in the stream. `tookMs` is only needed while the round trip is not 0. */
  answered(streamBytes: number, tookMs: number): void {
    if (streamBytes > this.#confirmedBytes) this.#confirmedBytes = streamBytes;
    if (tookMs < this.roundTripMs) this.greeted(tookMs);
  }

  /**
   * Whether large values may still be travelling, so that replies are late although the member is well. Call it a few times a second.
   * An upload cannot be watched, because the system's buffers and proxies take it at once. So it gets the time of the slowest line.
   */
  isBusy(nowMs: number, streamBytes: number, receivedBytes: number, isInFrame: boolean): boolean {
    const seen = this.#seen;
    const confirmedBytes = this.#confirmedBytes;
    this.#seen = { confirmedBytes, receivedBytes };
    const unconfirmed = streamBytes - confirmedBytes;
    const wasSending = this.#sendingSinceMs !== undefined;
    if (unconfirmed < TRANSFER_BYTES) this.#sendingSinceMs = undefined;
    else if (!wasSending || confirmedBytes !== seen.confirmedBytes) this.#sendingSinceMs = nowMs;
    const arrived = receivedBytes - seen.receivedBytes;
    const hasMoved = arrived >= TRANSFER_BYTES || (arrived > 0 && (isInFrame || wasSending));
    // Time for the next piece, and for the requests that have waited behind the value.
    if (hasMoved) this.#busyUntilMs = nowMs + PIECE_BYTES / SLOWEST_BYTES_PER_MS;
    const sentMs = (this.#sendingSinceMs ?? -Infinity) + unconfirmed / SLOWEST_BYTES_PER_MS;
    return nowMs < Math.max(this.#busyUntilMs, sentMs) + this.roundTripMs;
  }
}
