/**
 * A snapshot of the index entries that point into one segment, taken by a compaction. It is kept in one typed array: a
 * segment has tens of thousands of entries, and a garbage collector that had to scan an object for each would stall the
 * writes during the compaction.
 */
import { assert } from "@kvorum/core";
import { ENTRY_WORDS, word } from "./index/entry-table.js";

/** The number of 32-bit words for each item of the list: the words of its index entry, followed by its partition. */
const WORDS = ENTRY_WORDS + 1;
const INITIAL_ENTRIES = 256;
const PARTITION = ENTRY_WORDS;

export class LiveList {
  #words = new Uint32Array(INITIAL_ENTRIES * WORDS);
  #length = 0;

  /** The array that holds the entries. It is valid only until the next entry is added. */
  get words(): Uint32Array {
    return this.#words;
  }

  partitionAt(at: number): number {
    return this.#words[at + PARTITION] as number;
  }

  add(partition: number, entries: Uint32Array, from: number): void {
    const at = this.#length++ * WORDS;
    if (at + WORDS > this.#words.length) {
      const grown = new Uint32Array(this.#words.length * 2);
      grown.set(this.#words);
      this.#words = grown;
    }
    for (let w = 0; w < ENTRY_WORDS; w++) this.#words[at + w] = entries[from + w] as number;
    this.#words[at + PARTITION] = partition;
  }

  /**
   * Returns the offset of each entry in `words`, sorted by the position of its record in the segment. The compaction
   * can then read the segment once from start to end.
   */
  inOrder(): Float64Array {
    const count = this.#length;
    assert(count < 2 ** 21, "an offset and the number of an entry fit one number");
    const order = new Float64Array(count);
    for (let i = 0; i < count; i++) order[i] = (this.#words[i * WORDS + word.offset] as number) * count + i;
    order.sort();
    for (let i = 0; i < count; i++) order[i] = ((order[i] as number) % count) * WORDS;
    return order;
  }
}
