/**
 * Limits how many bytes of writes one bulk call has in flight, and adapts that limit like TCP's congestion window. If
 * many loaders each sent their full window, the writes would wait in the members' queues until they are retried or time
 * out. So the window starts smaller, grows while responses are fast, and shrinks when they are delayed.
 */
import { ByteWindow } from "./byte-window.js";

/**
 * The initial limit on the bytes of writes that a bulk call such as `putMany` has in flight, as a fraction of the
 * largest limit (`bytesMax`). It starts low so that many bulk calls at once do not fill the members' queues. The limit
 * never shrinks below the fraction `LEAST_SHARE`.
 */
const FIRST_SHARE = 1 / 4;
const LEAST_SHARE = 1 / 8;
/**
 * A write that takes this much longer than the fastest write so far of the same bulk call, such as `putMany`, is
 * assumed to have waited in a member's queue, and lowers the limit on bytes in flight.
 */
const QUEUED_MS = 500;

export class WriteWindow extends ByteWindow {
  #share = FIRST_SHARE;
  #quickestMs = Infinity;

  /**
   * Calls `send` for a write of `bytes` bytes, once the limit on bytes in flight allows it. Afterwards it adjusts that
   * limit by how long the write took.
   */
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
          // Lower the limit on bytes in flight if the write was queued, and otherwise raise it, even if the write has
          // failed. During an outage, each set of concurrent writes takes one timeout, so with a low limit the bulk
          // call would take much longer to fail.
          const change = (isQueued ? -bytes / 2 : bytes) / this.bytesMax;
          this.#share = Math.min(1, Math.max(LEAST_SHARE, this.#share + change));
        }
      },
    );
  }
}
