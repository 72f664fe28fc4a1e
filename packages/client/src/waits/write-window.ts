/**
 * How many bytes of writes one batch sends at once. The full window of each of many loaders would wait in the members'
 * queues until it is sent again or times out. So a batch begins with less, and follows the delay of its answers, as TCP does.
 */
import { ByteWindow } from "./byte-window.js";

/** Shares of the full window. */
const FIRST_SHARE = 1 / 4;
const LEAST_SHARE = 1 / 8;
/** A write that takes this much longer than the batch's quickest has waited in a queue. */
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
          // A failure widens the window too: during an outage, each windowful uses up a timeout.
          const change = (isQueued ? -bytes / 2 : bytes) / this.bytesMax;
          this.#share = Math.min(1, Math.max(LEAST_SHARE, this.#share + change));
        }
      },
    );
  }
}
