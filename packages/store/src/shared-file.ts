/** A file that many read at once, and that is closed when the last of them has finished. */
import type { DiskFile } from "./disk.js";

export class SharedFile {
  #readers = 0;
  #onIdle: (() => void) | undefined;

  /** `file` is undefined when it is missing. Then all reads fail. */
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

  /** Keeps the file from being deleted, as a read does, until the result is called. */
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
