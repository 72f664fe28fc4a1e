/**
 * Maps a key's hash to a position in the cache's slab: a hash table with linear probing over words, because a hundred thousand objects would
 * burden the garbage collector. Entries are only removed all at once.
 *
 * When it is half full, it gets a larger table and moves a few entries with each new one: to move a million at once would stop the node for a tenth of a second.
 */

/** The two halves of the hash, and the position in the slab plus one: 0 marks a free slot. */
const WORDS = 3;
const SLOTS_MIN = 1024;
/** Slots of the smaller table that are moved with each new entry. It has twice as many as there are new entries until the larger table is half full. */
const MOVED_AT_ONCE = 4;

export class PlaceTable {
  #words = new Uint32Array(SLOTS_MIN * WORDS);
  #count = 0;
  /** The smaller table, until all of its entries are moved. */
  #before: Uint32Array | undefined;
  #moved = 0;

  /** By how much it has grown. */
  get grownBytes(): number {
    return 4 * (this.#words.length - SLOTS_MIN * WORDS);
  }

  /** Returns -1 when there is no such entry. */
  get(high: number, low: number): number {
    const where = placeIn(this.#words, high, low);
    return where < 0 && this.#before !== undefined ? placeIn(this.#before, high, low) : where;
  }

  set(high: number, low: number, where: number): void {
    if (this.#count * 2 * WORDS >= this.#words.length) this.#grow();
    this.#put(high, low, where);
    if (this.#before !== undefined) this.#moveSome(this.#before);
  }

  /** Keeps the capacity: the next generation will be about as large. */
  clear(): void {
    this.#before = undefined;
    this.#words.fill(0);
    this.#count = 0;
  }

  #put(high: number, low: number, where: number): void {
    const at = slotOf(this.#words, high, low);
    if (this.#words[at + 2] === 0) this.#count++;
    this.#words[at] = high;
    this.#words[at + 1] = low;
    this.#words[at + 2] = where + 1;
  }

  #grow(): void {
    this.#before = this.#words;
    this.#moved = 0;
    this.#words = new Uint32Array(this.#words.length * 2);
    this.#count = 0;
  }

  #moveSome(before: Uint32Array): void {
    const end = Math.min(before.length, this.#moved + MOVED_AT_ONCE * WORDS);
    for (let from = this.#moved; from < end; from += WORDS) {
      const high = before[from] as number;
      const low = before[from + 1] as number;
      const where = (before[from + 2] as number) - 1;
      // An entry that was set again since is newer in the larger table.
      if (where >= 0 && placeIn(this.#words, high, low) < 0) this.#put(high, low, where);
    }
    this.#moved = end;
    if (end === before.length) this.#before = undefined;
  }
}

function placeIn(words: Uint32Array, high: number, low: number): number {
  return (words[slotOf(words, high, low) + 2] as number) - 1;
}

/** Returns where the words of this entry begin, or of the free slot where it belongs. */
function slotOf(words: Uint32Array, high: number, low: number): number {
  const mask = words.length / WORDS - 1;
  const mixed = Math.imul(low ^ Math.imul(high, 0x85eb_ca6b), 0x9e37_79b1);
  let slot = (mixed ^ (mixed >>> 15)) & mask;
  for (;;) {
    const at = slot * WORDS;
    if (words[at + 2] === 0 || (words[at] === high && words[at + 1] === low)) return at;
    slot = (slot + 1) & mask;
  }
}
