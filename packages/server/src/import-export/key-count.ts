/**
 * Counts distinct keys in little memory, so that an import can report how many of its entries repeated a key. It keeps
 * a 64-bit hash of each key, in one of 256 parts chosen by the hash. A part's full blocks are spilled to a temporary
 * file, and at the end the parts are sorted and counted one at a time.
 */
import { randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, unlinkSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const PARTS = 256;

interface Part {
  /**
   * The buffer that collects the newest key hashes of this part, which is one of 256 ranges of hash values. Each 64-bit
   * hash takes two 32-bit words.
   */
  readonly block: Uint32Array;
  used: number;
  /**
   * The earlier contents of `block`, from each time that it was full. Each is given by its offset in the temporary file
   * to which it was written, or is a copy in memory if that write failed.
   */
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

  /** Returns the number of distinct keys, and closes the temporary file. Call it only once. */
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
        // Delete the name at once, so that the system frees the file when the process ends, also after a kill.
        unlinkSync(path);
      }
      const place = this.#fileBytes;
      this.#fileBytes += block.byteLength;
      if (writeSync(this.#file, block, 0, block.byteLength, place) === block.byteLength) return place;
    } catch {
      // A container may have no writable temporary directory. The block then stays in memory.
    }
    return block.slice();
  }
}
