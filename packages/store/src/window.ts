/** A read-ahead buffer for reading a file from start to end in large pieces. */
import { wait, type Task } from "@kvorum/core";

export const WINDOW_BYTES = 1024 * 1024;

export interface Readable {
  read(at: number, length: number, done: (bytes: Uint8Array | undefined) => void, room?: Uint8Array): void;
}

export class Window {
  /** The piece that was read last, and where it begins in the file. */
  bytes: Uint8Array = new Uint8Array(0);
  view = new DataView(this.bytes.buffer);
  from = 0;

  constructor(
    readonly file: Readable,
    /** The offset at which reading stops. Any bytes of the file after it are ignored. */
    readonly end: number,
    /**
     * A buffer that is reused for every piece. Allocating a new one for each would make V8 collect its whole heap
     * several times a second.
     */
    readonly room?: Uint8Array,
  ) {}

  /**
   * Returns `length` bytes from offset `at`: fewer at the end of the file, and none if the read fails. They are valid
   * only until the next call.
   */
  *at(at: number, length: number): Task<Uint8Array> {
    if (!this.has(at, length)) yield* this.moveTo(at, length);
    return this.bytes.subarray(at - this.from, at - this.from + Math.max(0, Math.min(length, this.end - at)));
  }

  /** Whether the buffered piece contains this range, or as much of it as the file has. */
  has(at: number, length: number): boolean {
    const until = Math.min(at + length, this.end);
    return until <= at || (at >= this.from && until <= this.from + this.bytes.length);
  }

  /**
   * Reads a new piece of at least `length` bytes from offset `at`, or up to the end. The piece is empty if the read
   * fails.
   */
  *moveTo(at: number, length: number): Task<void> {
    const size = Math.min(Math.max(length, this.room?.length ?? WINDOW_BYTES), this.end - at);
    const bytes = yield* wait<Uint8Array | undefined>((done) => this.file.read(at, size, done, this.room));
    this.bytes = bytes ?? new Uint8Array(0);
    this.view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length);
    this.from = at;
  }
}
