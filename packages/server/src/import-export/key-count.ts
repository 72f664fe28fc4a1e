/**
 * Counts different keys in little memory. It keeps a hash of 64 bits for each key, sorted into parts by some of its bits. Full parts go to a temporary
 * file, and are counted one at a time.
 */
import { randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, unlinkSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const PARTS = 256;

interface Part {
  /** Two numbers for each hash. */
  readonly block: Uint32Array;
  used: number;
  /** Full blocks: their places in the file, or themselves if the file cannot be written. */
  readonly full: (number | Uint32Array)[];
}

export class KeyCount {
  readonly #parts: readonly Part[];
  #file: number | undefined;
  #fileBytes = 0;

  constructor(readonly blockHashes = 2_048) {
    this.#parts = Array.from({ length: PARTS }, () => ({ block: new Uint32Array(2 * blockHashes), used: 0, full: [] }));
  }

  add(key: string): void {
    let a = 0x811c9dc5;
    let b = key.length;
    for (let at = 0; at < key.length; at++) {
      a = Math.imul(a ^ key.charCodeAt(at), 0x85ebca6b);
      a ^= a >>> 15;
      b = Math.imul(b + a, 0xc2b2ae35);
      b ^= b >>> 13;
    }
    const part = this.#parts[b >>> 24] as Part;
    part.block[part.used++] = a;
    part.block[part.used++] = b;
    if (part.used < part.block.length) return;
    part.full.push(this.#spill(part.block));
    part.used = 0;
  }

  /** Returns the number of different keys. Call it once. */
  end(): number {
    let count = 0;
    for (const { block, used, full } of this.#parts) {
      const all = new Uint32Array(full.length * block.length + used);
      for (const [at, kept] of full.entries()) {
        if (typeof kept === "number")
          readSync(this.#file as number, all, at * block.byteLength, block.byteLength, kept);
        else all.set(kept, at * block.length);
      }
      all.set(block.subarray(0, used), full.length * block.length);
      new BigUint64Array(all.buffer).sort();
      for (let at = 0; at < all.length; at += 2) if (all[at] !== all[at - 2] || all[at + 1] !== all[at - 1]) count++;
    }
    if (this.#file !== undefined) closeSync(this.#file);
    return count;
  }

  #spill(block: Uint32Array): number | Uint32Array {
    try {
      if (this.#file === undefined) {
        const path = join(tmpdir(), `kvorum-import-${randomUUID()}`);
        this.#file = openSync(path, "wx+", 0o600);
        // The system frees it when the process ends, also after a kill.
        unlinkSync(path);
      }
      const place = this.#fileBytes;
      this.#fileBytes += block.byteLength;
      if (writeSync(this.#file, block, 0, block.byteLength, place) === block.byteLength) return place;
    } catch {
      // A container may have no folder to write to.
    }
    return block.slice();
  }
}
