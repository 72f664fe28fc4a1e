/**
 * The records of one segment as its index file lists them, in the order of the segment. Kept as words in one typed array, so that the garbage
 * collector has nothing to walk.
 */
import { word } from "../index/entry-table.js";

/** The eight words of an index entry, then `partition << 16 | kind`, then the record's size in units of 16 bytes. */
export const LISTED_WORDS = 10;
export const LISTED_BYTES = LISTED_WORDS * 4;
export const listed = { ...word, partitionAndKind: 8, size: 9 } as const;

const INITIAL_ENTRIES = 256;

export interface ListedFact {
  readonly name: string;
  /** Undefined when the fact was removed or is damaged. */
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

  /** Its approximate size in the index file. A fact counts as one entry, since its value is counted with the segment. */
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

  /** Adds a copy of the entry whose words begin at `from` in another list. */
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
