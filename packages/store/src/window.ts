/** Reads a file from start to end in large pieces. */
import type { Task } from "./task.js";
import { wait } from "./task.js";

export const WINDOW_BYTES = 1024 * 1024;

export interface Readable {
  read(at: number, length: number, done: (bytes: Uint8Array | undefined) => void, room?: Uint8Array): void;
}

export class Window {
  #bytes: Uint8Array = new Uint8Array(0);
  #from = 0;

  constructor(
    readonly file: Readable,
    /** Bytes from here on are ignored. */
    readonly end: number,
    /** Memory for all pieces in turn. A new buffer for each makes V8 collect its whole heap several times a second. */
    readonly room?: Uint8Array,
  ) {}

  /** Gives `length` bytes from `at`, fewer at the end, none when the read fails. Valid until the next call. */
  *at(at: number, length: number): Task<Uint8Array> {
    const wanted = Math.min(length, this.end - at);
    const isHere = at >= this.#from && at + wanted <= this.#from + this.#bytes.length;
    if (!isHere && wanted > 0) {
      const size = Math.min(Math.max(wanted, WINDOW_BYTES), this.end - at);
      const bytes = yield* wait<Uint8Array | undefined>((done) => this.file.read(at, size, done, this.room));
      this.#bytes = bytes ?? new Uint8Array(0);
      this.#from = at;
    }
    return this.#bytes.subarray(at - this.#from, at - this.#from + Math.max(0, wanted));
  }
}
