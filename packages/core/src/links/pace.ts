/**
 * Congestion control for a link. The sender's *window*, the number of bytes that it may have unconfirmed, is what the
 * connection has delivered in a few round trips (I1060). The buffers of the kernel or of a proxy accept megabytes at
 * once, so only the other site's responses show the real rate.
 */
import { linkLimits } from "./limits.js";

export const WINDOW_BYTES = { least: 1_024, first: 8_192 } as const;
/**
 * A link's window is sized to the bytes that its connection delivers in the time of `roundTrips` round trips plus `ms`
 * milliseconds. The extra time is needed because a confirmation waits for the other site's disk, and may be queued
 * behind the states that the other site is sending.
 */
const SPAN = { roundTrips: 3, ms: 1_500 };

export class Pace {
  #confirmedBytes = 0;
  /** The shortest round-trip time measured on this connection. */
  roundTripMs = Infinity;
  /**
   * The measured throughput, which is only used for the link's status. It is 0 until data has had to queue, because
   * only then does the connection show its limit.
   */
  bytesPerSecond = 0;

  constructor(public windowBytes: number) {}

  /** The target size of a batch, of a piece of a large state, or of a frame: a quarter of the window. */
  get batchBytes(): number {
    return Math.ceil(this.windowBytes / 4);
  }

  responded(afterMs: number): void {
    this.roundTripMs = Math.min(this.roundTripMs, afterMs);
  }

  /**
   * Call this when sending data. Call the returned function when the other site has confirmed that data; it adjusts the
   * window.
   */
  begin(sentMs: number): (bytes: number, nowMs: number) => void {
    const before = this.#confirmedBytes;
    return (bytes, nowMs) => {
      const window = this.windowBytes;
      const tookMs = Math.max(1, nowMs - sentMs);
      this.responded(tookMs);
      this.#confirmedBytes += bytes;
      // With the smallest window, this site cannot be congesting the connection. So a slow confirmation now means that
      // the network path has become longer or a disk slower, and sending less would not help. Raise the round-trip
      // estimate instead. The window is sized to what arrives within a few round trips, so that lets it grow again.
      if (window === WINDOW_BYTES.least) this.roundTripMs = Math.max(this.roundTripMs, tookMs / 2);
      const rate = (this.#confirmedBytes - before) / tookMs;
      const spanMs = SPAN.roundTrips * this.roundTripMs + SPAN.ms;
      if (tookMs > 0.7 * spanMs) this.bytesPerSecond = 1_000 * rate;
      // The window shrinks only after a slow confirmation: a low throughput with a quick confirmation just means that
      // little was sent. The window grows by at most twice the confirmed bytes. A connection may let a short burst
      // through far faster than it can sustain, and a window sized to that rate would overload it.
      const next =
        tookMs > spanMs
          ? Math.min(window, Math.max(rate * spanMs, window - bytes / 2))
          : Math.max(window, Math.min(rate * spanMs, window + 2 * bytes));
      this.windowBytes = Math.max(WINDOW_BYTES.least, Math.min(linkLimits.windowBytesMax, Math.floor(next)));
    };
  }
}
