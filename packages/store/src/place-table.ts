/**
 * Maps a key's hash to an offset in the record cache's buffer. It is a hash table with linear probing in a typed array,
 * because a hundred thousand objects would burden the garbage collector. Entries are only removed all at once.
 *
 * When the table is half full, it allocates a larger one and rehashes incrementally, moving a few entries with each
 * insert. Moving a million at once would block the node for a tenth of a second.
 */

/**
 * The 32-bit words in each slot: the two halves of the hash, and the offset in the cache's buffer plus one, so that 0
 * marks a free slot.
 */
const WORDS = 3;
const SLOTS_MIN = 1024;
/**
 * During a resize, each insert moves this many slots of the old table. That is enough to finish before the new table is
 * half full, because the old table has only about twice as many slots as there are inserts until then.
 */
const MOVED_AT_ONCE = 4;

export class PlaceTable {
  #words = new Uint32Array(SLOTS_MIN * WORDS);
  #count = 0;
  /** During a resize: the old, smaller table, until all of its entries are moved. */
  #before: Uint32Array | undefined;
  #moved = 0;

  /** The memory that the table takes beyond its initial size. */
  get grownBytes(): number {
    return 4 * (this.#words.length - SLOTS_MIN * WORDS);
  }

  /** Returns the buffer offset that is stored for this hash, or -1 if there is none. */
  get(high: number, low: number): number {
    const where = placeIn(this.#words, high, low);
    return where < 0 && this.#before !== undefined ? placeIn(this.#before, high, low) : where;
  }

  set(high: number, low: number, where: number): void {
    if (this.#count * 2 * WORDS >= this.#words.length) this.#grow();
    this.#put(high, low, where);
    if (this.#before !== undefined) this.#moveSome(this.#before);
  }

  /** Removes all entries. The table keeps its capacity, because the cache's next generation will be about as large. */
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
      // Skip an entry that was set again during the resize: the new table already has its newer value.
      if (where >= 0 && placeIn(this.#words, high, low) < 0) this.#put(high, low, where);
    }
    this.#moved = end;
    if (end === before.length) this.#before = undefined;
  }
}

function placeIn(words: Uint32Array, high: number, low: number): number {
  return (words[slotOf(words, high, low) + 2] as number) - 1;
}

/** Returns the offset in `words` of the slot that has this hash, or of the free slot where it belongs. */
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
