/**
 * The simplest possible durable log, to compare with: copies bytes into a buffer, and writes everything that arrives during a flush with one append
 * and one fdatasync. It has no index and no checksums.
 */
import * as fs from "node:fs";
import { join } from "node:path";

const SLAB_BYTES = 4 * 1024 * 1024;
/** When the file is this long, it is overwritten from the start, so that a long run does not fill the disk. */
const FILE_BYTES_MAX = 2 ** 31;

export class BareLog {
  readonly #descriptor: number;
  #slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
  #other = Buffer.allocUnsafeSlow(SLAB_BYTES);
  #used = 0;
  #waiting: (() => void)[] = [];
  #isFlushing = false;
  #isScheduled = false;
  #length = 0;

  constructor(folder: string) {
    fs.mkdirSync(folder, { recursive: true });
    this.#descriptor = fs.openSync(join(folder, "bare"), "w+");
  }

  /** `key` must have one byte for each character. */
  append(key: string, value: Uint8Array, done: () => void): void {
    const needed = this.#used + key.length + value.length;
    // With W = 2 of 3, writers do not wait for the slowest node, so its buffer may grow.
    if (needed > this.#slab.length) this.#slab = Buffer.concat([this.#slab], this.#slab.length * 2);
    this.#slab.write(key, this.#used, "latin1");
    this.#slab.set(value, this.#used + key.length);
    this.#used = needed;
    this.#waiting.push(done);
    if (this.#isFlushing || this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(this.#flush);
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }

  readonly #flush = (): void => {
    this.#isScheduled = false;
    this.#isFlushing = true;
    const bytes = this.#slab;
    const length = this.#used;
    const waiting = this.#waiting;
    this.#slab = this.#other;
    this.#other = bytes;
    this.#used = 0;
    this.#waiting = [];
    const at = this.#length > FILE_BYTES_MAX ? 0 : this.#length;
    fs.write(this.#descriptor, bytes, 0, length, at, (error) => {
      if (error !== null) throw error;
      this.#length = at + length;
      fs.fdatasync(this.#descriptor, (failed) => {
        if (failed !== null) throw failed;
        this.#isFlushing = false;
        for (const done of waiting) done();
        if (this.#waiting.length > 0 && !this.#isScheduled) this.#flush();
      });
    });
  };
}
