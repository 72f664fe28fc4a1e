/**
 * A pool of send buffers (slabs), into which frames are encoded. A connection holds a buffer only while it has
 * something to send, so idle connections use no memory for them.
 */
import { Writer, type TextCodec } from "@kvorum/core/client";

/**
 * A send buffer (slab) counts as full at this size. It is queued for the socket, and further frames go into a new one.
 */
export const SLAB_BYTES_FULL = 128 * 1024;
/**
 * The initial size of a send buffer (slab). It starts small and grows, because a node may need thousands of buffers at
 * once: when a watched key changes, it sends a short frame on the connection of each client that watches the key.
 */
const SLAB_BYTES_FIRST = 1024;
/**
 * A send buffer (slab) that a large frame has enlarged beyond this size is not reused, so that the pool does not hold
 * on to that much memory.
 */
const SLAB_BYTES_KEPT = 3 * SLAB_BYTES_FULL;
const SLABS_KEPT = 16;

export class SlabPool {
  readonly #free: Writer[] = [];

  constructor(readonly text: TextCodec) {}

  take(): Writer {
    return this.#free.pop() ?? new Writer(this.text, SLAB_BYTES_FIRST);
  }

  /** Returns a send buffer to the pool. Call this only when the socket no longer reads the buffer's memory. */
  giveBack(slab: Writer): void {
    if (this.#free.length >= SLABS_KEPT || slab.capacity > SLAB_BYTES_KEPT) return;
    slab.reset();
    this.#free.push(slab);
  }
}
