/**
 * A sorted set of byte strings. Neighbouring entries share their common prefix, so the set takes little more memory
 * than the bytes in which they differ.
 */
import { Leaf } from "./leaf.js";
import type { Span } from "./span.js";

/**
 * The entries that a read returns are copied into shared arrays of this size, because allocating an array for each
 * would cost more than the read.
 */
const CHUNK_BYTES = 16 * 1024;
let chunk = new Uint8Array(CHUNK_BYTES);
let used = 0;

function roomFor(length: number): Uint8Array {
  if (used + length > chunk.length) {
    chunk = new Uint8Array(Math.max(CHUNK_BYTES, length));
    used = 0;
  }
  return chunk.subarray(used, (used += length));
}

export class SortedSet {
  /** The leaves that hold the entries, in sorted order. No leaf is empty. */
  readonly #leaves: Leaf[] = [];
  size = 0;
  memoryBytes = 0;

  /** Adds a copy of the entry to the set. Returns false if it was there already. */
  add(entry: Uint8Array): boolean {
    const at = this.#leafOf(entry);
    const leaf = this.#leaves[at];
    const index = leaf?.search(entry) ?? 0;
    if (leaf !== undefined && index < leaf.count && leaf.compare(index, entry) === 0) return false;
    if (leaf?.insert(index, entry) !== true) {
      const larger = leaf?.copy(0, leaf.count, entry);
      if (larger?.insert(index, entry) === true) this.#replace(at, 1, larger);
      else if (leaf !== undefined && leaf.count > 1) return this.#split(at, leaf, entry);
      else this.#replace(at + index, 0, Leaf.of(entry));
    }
    this.size++;
    return true;
  }

  /** Removes the entry from the set. Returns whether it was there. */
  delete(entry: Uint8Array): boolean {
    const at = this.#leafOf(entry);
    const leaf = this.#leaves[at];
    const index = leaf?.search(entry) ?? 0;
    if (leaf === undefined || index === leaf.count || leaf.compare(index, entry) !== 0) return false;
    leaf.remove(index);
    this.size--;
    if (leaf.count === 0) this.#replace(at, 1);
    else if (leaf.isSparse) this.#replace(at, 1, leaf.copy(0, leaf.count));
    return true;
  }

  clone(): SortedSet {
    const copy = new SortedSet();
    for (const leaf of this.#leaves) copy.#replace(copy.#leaves.length, 0, leaf.copy(0, leaf.count));
    copy.size = this.size;
    return copy;
  }

  /** Copies of the first `most` entries in the span, in the span's direction. */
  take({ from, to, reverse }: Span, most: number): Uint8Array[] {
    const entries: Uint8Array[] = [];
    const first = this.#leafOf(from);
    const last = this.#leafOf(to);
    for (let step = 0; step <= last - first && entries.length < most; step++) {
      const at = reverse ? last - step : first + step;
      const leaf = this.#leaves[at];
      if (leaf === undefined) break;
      const low = at === first ? leaf.search(from) : 0;
      const high = at === last ? leaf.search(to) : leaf.count;
      for (let taken = 0; taken < high - low && entries.length < most; taken++) {
        const index = reverse ? high - 1 - taken : low + taken;
        entries.push(leaf.read(index, roomFor(leaf.lengthAt(index))));
      }
    }
    return entries;
  }

  /**
   * The index of the leaf in which the entry belongs: the last leaf whose first entry is not greater, or 0 if there is
   * none.
   */
  #leafOf(entry: Uint8Array): number {
    let low = 0;
    let high = this.#leaves.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#leaves[middle] as Leaf).compare(0, entry) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #split(at: number, leaf: Leaf, entry: Uint8Array): boolean {
    const half = leaf.count >>> 1;
    this.#replace(at, 1, leaf.copy(0, half), leaf.copy(half, leaf.count));
    return this.add(entry);
  }

  #replace(at: number, count: number, ...leaves: Leaf[]): void {
    for (const gone of this.#leaves.splice(at, count, ...leaves)) this.memoryBytes -= gone.memoryBytes;
    for (const leaf of leaves) this.memoryBytes += leaf.memoryBytes;
  }
}
