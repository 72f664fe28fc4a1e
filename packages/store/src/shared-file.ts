/** A file with concurrent readers. Closing it waits until the last of them has finished. */
import type { DiskFile } from "./disk.js";

export class SharedFile {
  #readers = 0;
  #onIdle: (() => void) | undefined;

  /** `file` is undefined if the file is missing. All reads then fail. */
  constructor(readonly file: DiskFile | undefined) {}

  read(at: number, length: number, done: (bytes: Uint8Array | undefined) => void, room?: Uint8Array): void {
    if (this.file === undefined) return done(undefined);
    this.#readers++;
    const take = (bytes: Uint8Array | undefined): void => {
      this.#readers--;
      done(bytes);
      if (this.#readers === 0) this.#onIdle?.();
    };
    this.file.read(at, length, take, room);
  }

  /** Keeps the file from being closed and deleted, as a running read does, until the returned function is called. */
  hold(): () => void {
    this.#readers++;
    return () => {
      if (--this.#readers === 0) this.#onIdle?.();
    };
  }

  /** Closes the file when the last read has ended. */
  release(done: () => void): void {
    const close = (): void => {
      this.#onIdle = undefined;
      if (this.file === undefined) done();
      else this.file.close(done);
    };
    if (this.#readers > 0) this.#onIdle = close;
    else close();
  }
}
