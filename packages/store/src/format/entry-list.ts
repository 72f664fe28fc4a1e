/**
 * The list of one segment's records for its index file, in the order in which they were written. It is kept as 32-bit
 * words in one typed array, so that the garbage collector has no objects to scan.
 */
import { word } from "../index/entry-table.js";

/**
 * The number of 32-bit words for each listed record: the eight words of its entry in the in-memory index, then
 * `partition << 16 | kind`, then the record's size in units of 16 bytes.
 */
export const LISTED_WORDS = 10;
export const LISTED_BYTES = LISTED_WORDS * 4;
export const listed = { ...word, partitionAndKind: 8, size: 9 } as const;

const INITIAL_ENTRIES = 256;

export interface ListedFact {
  readonly name: string;
  /** The fact's value; undefined if the fact was removed or is damaged. */
  readonly value: Uint8Array | undefined;
  readonly isDamaged?: boolean;
  readonly offset: number;
  readonly units: number;
}

export class EntryList {
  #words: Uint32Array;
  #length: number;
  readonly facts: ListedFact[] = [];

  constructor(words: Uint32Array = new Uint32Array(INITIAL_ENTRIES * LISTED_WORDS), length = 0) {
    this.#words = words;
    this.#length = length;
  }

  /** The number of entries. */
  get length(): number {
    return this.#length;
  }

  /**
   * The list's approximate size in the index file. A fact counts only as one entry here, because its value is already
   * counted in the segment's size.
   */
  get bytes(): number {
    return (this.#length + this.facts.length) * LISTED_BYTES;
  }

  /** Adds an entry and returns where its words begin in {@link words}. */
  grow(): number {
    const at = this.#length * LISTED_WORDS;
    if (at + LISTED_WORDS > this.#words.length) {
      const grown = new Uint32Array(this.#words.length * 2);
      grown.set(this.#words);
      this.#words = grown;
    }
    this.#length++;
    return at;
  }

  /** Appends a copy of the entry that begins at offset `from` in `words`, the array of another list. */
  add(words: Uint32Array, from: number): void {
    const to = this.grow();
    const own = this.#words;
    for (let w = 0; w < LISTED_WORDS; w++) own[to + w] = words[from + w] as number;
  }

  get words(): Uint32Array {
    return this.#words;
  }

  /** Shortens the lists to this many entries and facts. */
  cut(entries: number, facts: number): void {
    this.#length = entries;
    this.facts.length = facts;
  }
}
