/** Reads a file from start to end in large pieces. */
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
    /** Bytes from here on are ignored. */
    readonly end: number,
    /** Memory for all pieces in turn. A new buffer for each makes V8 collect its whole heap several times a second. */
    readonly room?: Uint8Array,
  ) {}

  /** Gives `length` bytes from `at`, fewer at the end, none when the read fails. Valid until the next call. */
  *at(at: number, length: number): Task<Uint8Array> {
    if (!this.has(at, length)) yield* this.moveTo(at, length);
    return this.bytes.subarray(at - this.from, at - this.from + Math.max(0, Math.min(length, this.end - at)));
  }

  /** Whether the piece contains as many of these bytes as the file has. */
  has(at: number, length: number): boolean {
    const until = Math.min(at + length, this.end);
    return until <= at || (at >= this.from && until <= this.from + this.bytes.length);
  }

  /** Reads a piece that begins with these bytes. It is empty if the read fails. */
  *moveTo(at: number, length: number): Task<void> {
    const size = Math.min(Math.max(length, this.room?.length ?? WINDOW_BYTES), this.end - at);
    const bytes = yield* wait<Uint8Array | undefined>((done) => this.file.read(at, size, done, this.room));
    this.bytes = bytes ?? new Uint8Array(0);
    this.view = new DataView(this.bytes.buffer, this.bytes.byteOffset, this.bytes.length);
    this.from = at;
  }
}
