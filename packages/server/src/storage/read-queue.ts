/**
 * Limits the bytes that are being read from a disk at once (I1391). A read needs its buffer from the moment that it
 * enters the thread pool, so a thousand waiting reads of large values would otherwise take a gigabyte.
 */

/**
 * The most bytes that may be allocated together for the buffers of running disk reads. Further reads wait, without a
 * buffer, and a single larger read runs alone. A read into a buffer that its caller supplies does not count. The limit
 * is far more than the few threads of Node's pool work on at a time, so they are not left idle.
 */
export const READING_BYTES_MAX = 16 * 1024 * 1024;

interface WaitingRead {
  readonly bytes: number;
  readonly start: () => void;
  next: WaitingRead | undefined;
}

export class ReadQueue {
  #bytes = 0;
  #first: WaitingRead | undefined;
  #last: WaitingRead | undefined;

  /**
   * Calls `start` when a read of `bytes` fits into `READING_BYTES_MAX`, which limits the memory for the buffers of
   * running reads. Reads start in the order of their arrival, and one that is larger than the limit runs alone. Each
   * must call {@link leave} when it has ended.
   */
  enter(bytes: number, start: () => void): void {
    const read: WaitingRead = { bytes, start, next: undefined };
    if (this.#last === undefined) this.#first = read;
    else this.#last.next = read;
    this.#last = read;
    this.#admit();
  }

  leave(bytes: number): void {
    this.#bytes -= bytes;
    this.#admit();
  }

  #admit(): void {
    for (let read = this.#first; read !== undefined; read = this.#first) {
      if (this.#bytes > 0 && this.#bytes + read.bytes > READING_BYTES_MAX) return;
      this.#first = read.next;
      if (read.next === undefined) this.#last = undefined;
      this.#bytes += read.bytes;
      read.start();
    }
  }
}
