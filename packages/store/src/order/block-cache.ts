/** The blocks of runs that were read last, decoded. Those of a deleted run age out. */
import type { Block } from "../format/run-block.js";

/** What the engine needs for the objects of a block, and for the place of each child. */
const BLOCK_BYTES = 600;
const CHILD_BYTES = 48;

export class BlockCache {
  /** Two generations, as in the record cache. */
  #young = new Map<string, Block>();
  #old = new Map<string, Block>();
  #youngBytes = 0;
  #oldBytes = 0;

  constructor(readonly bytesMax: number) {}

  get memoryBytes(): number {
    return this.#youngBytes + this.#oldBytes;
  }

  get(name: string): Block | undefined {
    const young = this.#young.get(name);
    if (young !== undefined) return young;
    const old = this.#old.get(name);
    if (old !== undefined) this.add(name, old);
    return old;
  }

  add(name: string, block: Block): void {
    const bytes = BLOCK_BYTES + block.bytes.buffer.byteLength + block.children.length * CHILD_BYTES;
    if (2 * bytes > this.bytesMax) return;
    if (2 * (this.#youngBytes + bytes) > this.bytesMax) {
      this.#old = this.#young;
      this.#oldBytes = this.#youngBytes;
      this.#young = new Map();
      this.#youngBytes = 0;
    }
    this.#young.set(name, block);
    this.#youngBytes += bytes;
  }
}
