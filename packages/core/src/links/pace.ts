/**
 * How much a sender may have unconfirmed: what the connection has delivered in a few round trips (I1060). Buffers of the kernel
 * or of a proxy take megabytes, so only the other site's responses tell the rate.
 */
import { linkLimits } from "./limits.js";

export const WINDOW_BYTES = { least: 1_024, first: 8_192 } as const;
/** The window lasts so many round trips, and this time. A response needs the other site's disk, and may wait behind that site's states. */
const SPAN = { roundTrips: 3, ms: 1_500 };

export class Pace {
  #confirmedBytes = 0;
  /** The shortest on this connection. */
  roundTripMs = Infinity;
  /** For the status. It is 0 until bytes have had to wait, since only then the connection shows its limit. */
  bytesPerSecond = 0;

  constructor(public windowBytes: number) {}

  /** Of a batch, a piece or a frame. */
  get batchBytes(): number {
    return Math.ceil(this.windowBytes / 4);
  }

  responded(afterMs: number): void {
    this.roundTripMs = Math.min(this.roundTripMs, afterMs);
  }

  /** Call the result when the other site has confirmed what is sent now. */
  begin(sentMs: number): (bytes: number, nowMs: number) => void {
    const before = this.#confirmedBytes;
    return (bytes, nowMs) => {
      const window = this.windowBytes;
      const tookMs = Math.max(1, nowMs - sentMs);
      this.responded(tookMs);
      this.#confirmedBytes += bytes;
      // The least window causes no queue. So the way has become longer, or a disk slower, and less data would not help.
      if (window === WINDOW_BYTES.least) this.roundTripMs = Math.max(this.roundTripMs, tookMs / 2);
      const rate = (this.#confirmedBytes - before) / tookMs;
      const spanMs = SPAN.roundTrips * this.roundTripMs + SPAN.ms;
      if (tookMs > 0.7 * spanMs) this.bytesPerSecond = 1_000 * rate;
      // A quick response to little data says nothing against the window. Growth is gradual, since a line may allow bursts.
      const next =
        tookMs > spanMs
          ? Math.min(window, Math.max(rate * spanMs, window - bytes / 2))
          : Math.max(window, Math.min(rate * spanMs, window + 2 * bytes));
      this.windowBytes = Math.max(WINDOW_BYTES.least, Math.min(linkLimits.windowBytesMax, Math.floor(next)));
    };
  }
}
