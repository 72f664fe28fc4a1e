/**
 * Limits how many bytes of writes one bulk call has in flight, and adapts that limit like TCP's congestion window. If
 * many loaders each sent their full window, the writes would wait in the members' queues until they are retried or time
 * out. So the window starts smaller, grows while responses are fast, and shrinks when they are delayed.
 */
import { ByteWindow } from "./byte-window.js";

/** The window's initial size, as a fraction of the full window. It never shrinks below `LEAST_SHARE`. */
const FIRST_SHARE = 1 / 4;
const LEAST_SHARE = 1 / 8;
/** A write that takes this much longer than the fastest one so far is assumed to have waited in a member's queue. */
const QUEUED_MS = 500;

export class WriteWindow extends ByteWindow {
  #share = FIRST_SHARE;
  #quickestMs = Infinity;

  /** Runs a write of so many bytes when there is room for it. */
  write<T>(bytes: number, send: () => Promise<T>): Promise<T> {
    return this.run(
      () => bytes / this.#share,
      async () => {
        const begunMs = performance.now();
        let isQueued = false;
        try {
          const result = await send();
          const tookMs = performance.now() - begunMs;
          this.#quickestMs = Math.min(this.#quickestMs, tookMs);
          isQueued = tookMs > this.#quickestMs + QUEUED_MS;
          return result;
        } finally {
          // A failed write also widens the window. During an outage, each full window of writes takes one timeout, so a
          // small window would make the call take much longer to fail.
          const change = (isQueued ? -bytes / 2 : bytes) / this.bytesMax;
          this.#share = Math.min(1, Math.max(LEAST_SHARE, this.#share + change));
        }
      },
    );
  }
}
