/**
 * Estimates how much of a request's time is spent in the network, for one connection. The client extends the request's
 * timeout by that much, up to the limit for the whole call, so that a slow network is not mistaken for a slow member.
 */
import { PIECE_BYTES } from "./url-socket.js";

/**
 * The client adds a connection's round-trip time to its timeouts. One of up to this long counts as 0, because it
 * changes no timeout noticeably. The estimate is then final, and is not updated from further responses.
 */
const NEGLIGIBLE_MS = 5;
/**
 * The upper bound for a connection's estimated round-trip time, which is first measured in its handshake. A handshake
 * that took longer was probably delayed by a busy process, not by the network.
 */
const ROUND_TRIP_MAX_MS = 3_000;
/**
 * The slowest transfer rate that the client's timeouts allow for. It is half of 256 kbit/s, the slowest supported
 * connection. The other half is a margin for headers, jitter, and the first piece of a large response.
 */
const SLOWEST_BYTES_PER_MS = 16;
/**
 * From this size on, data in transit counts as a large transfer, for which a client that connects to a URL extends its
 * timeouts. Less data does not delay other responses noticeably.
 */
const TRANSFER_BYTES = 8 * 1024;

export class LineTimes {
  /**
   * The estimated round-trip time, by which the client extends its timeouts. It is the shortest time that the handshake
   * or the response to any request has taken, but at most `ROUND_TRIP_MAX_MS`. It is 0 if that is negligible.
   */
  roundTripMs = 0;
  /**
   * How many bytes of the outgoing stream the member is known to have read, because it has responded to the request
   * that ends there. The bytes beyond that may still be in transit, which can explain a late response.
   */
  #confirmedBytes = 0;
  /**
   * The offset in the outgoing stream at which the latest large request ends. Until the member has responded to that
   * request or a later one, the large request may still be in transit, and delay pings.
   */
  #largeEndBytes = 0;
  /**
   * How many bytes the member had confirmed, and how many this side had received, at the previous call of `isBusy`. The
   * next call compares with them to see whether data has moved. Confirmed bytes are those up to the end of the last
   * request that has a response.
   */
  #seen = { confirmedBytes: 0, receivedBytes: 0 };
  #sendingSinceMs: number | undefined;
  #busyUntilMs = 0;

  greeted(afterMs: number): void {
    this.roundTripMs = afterMs <= NEGLIGIBLE_MS ? 0 : Math.min(afterMs, ROUND_TRIP_MAX_MS);
  }

  /**
   * Notes that a request occupies the bytes from `fromBytes` to `toBytes` of the connection's outgoing stream. Only a
   * large request is remembered, because a ping that is queued behind it may be late through no fault of the member.
   */
  sent(fromBytes: number, toBytes: number): void {
    if (toBytes - fromBytes >= TRANSFER_BYTES) this.#largeEndBytes = toBytes;
  }

  /**
   * Whether a ping may be stuck behind one large request or response, on a connection with noticeable latency. If so,
   * and {@link isBusy} is true too, a late ping is not held against the member. `isBusy` alone would hide a member that
   * hangs, because it stays true for seconds after many small values. `isInFrame` means that a response has arrived in
   * part.
   */
  mayDelayPing(isInFrame: boolean): boolean {
    return this.roundTripMs > 0 && (isInFrame || this.#largeEndBytes > this.#confirmedBytes);
  }

  /**
   * Notes that a response has arrived. `streamBytes` is the offset in the outgoing stream at which its request ends, so
   * nothing before that is in transit any more. `tookMs` is the time from request to response. If that is less than
   * `roundTripMs`, it becomes the new estimate.
   */
  answered(streamBytes: number, tookMs: number): void {
    if (streamBytes > this.#confirmedBytes) this.#confirmedBytes = streamBytes;
    if (tookMs < this.roundTripMs) this.greeted(tookMs);
  }

  /**
   * Whether large values may still be in transit, so that responses are late although the member is healthy. Call this
   * a few times a second, with the connection's totals of outgoing (`streamBytes`) and received bytes. `isInFrame`
   * means that a response has arrived in part. The progress of an upload cannot be observed, because the buffers of the
   * system and of proxies accept it at once. So an upload is assumed to take as long as on the slowest supported
   * connection.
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
    // A large value arrives as several WebSocket messages of up to `PIECE_BYTES`. If such a transfer has made progress,
    // count the connection as busy for as long as one more message takes on the slowest supported connection. That
    // leaves time for the value's next message, and for the responses that were queued behind the value.
    if (hasMoved) this.#busyUntilMs = nowMs + PIECE_BYTES / SLOWEST_BYTES_PER_MS;
    const sentMs = (this.#sendingSinceMs ?? -Infinity) + unconfirmed / SLOWEST_BYTES_PER_MS;
    return nowMs < Math.max(this.#busyUntilMs, sentMs) + this.roundTripMs;
  }
}
