/**
 * The live entries of a segment when a merge looked at them. Kept in one typed array: a segment has tens of thousands, and a garbage collector that
 * walks an object for each would stall the writes that go on during the merge.
 */
import { assert } from "@kvorum/core";
import { ENTRY_WORDS, word } from "./index/entry-table.js";

/** The entry's words, then its partition. */
const WORDS = ENTRY_WORDS + 1;
const INITIAL_ENTRIES = 256;
const PARTITION = ENTRY_WORDS;

export class LiveList {
  #words = new Uint32Array(INITIAL_ENTRIES * WORDS);
  #length = 0;

  /** Valid until the next entry is added. */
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

  /** Returns where the words of each entry begin, sorted by position in the segment, so that the merge reads the segment once from start to end. */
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
