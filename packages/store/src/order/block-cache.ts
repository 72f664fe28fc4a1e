/**
 * A cache of the most recently read blocks of the sorted index, in decoded form. Blocks of a deleted file are not
 * removed explicitly, but age out.
 */
import type { Block } from "../format/run-block.js";

/**
 * The estimated memory overhead of a block's JavaScript objects. `CHILD_BYTES` is added for each of its child blocks.
 */
const BLOCK_BYTES = 600;
const CHILD_BYTES = 48;

export class BlockCache {
  /**
   * The cache approximates LRU with two generations. Blocks are added to `#young`. When that is full, it becomes
   * `#old`, and the previous `#old` is dropped.
   */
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
