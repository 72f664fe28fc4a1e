/**
 * A part of a partition's in-memory index. For each key it has the hash, the digest, some flags and the record's
 * position in the log. The table is ordered by hash, so that a range of hashes is contiguous and a key is found within
 * a few slots.
 *
 * This is linear probing in hash order (Amble and Knuth, 1974). An entry's *home slot* is its hash, scaled to the size
 * of the table. The entry is in that slot or a later one, and never after an entry with a larger hash. An entry is
 * eight 32-bit words, not an object: at a load factor of 0.82 to 0.92, that is 35 to 39 bytes a key.
 */

export const ENTRY_WORDS = 8;

/** The offsets of the fields within the eight 32-bit words of an index entry. */
export const word = {
  hashHigh: 0,
  hashLow: 1,
  digestHigh: 2,
  digestLow: 3,
  /** A second, salted hash of the key. It tells two keys with the same hash apart without reading their records. */
  fingerprint: 4,
  /** The record's offset in its segment, in units of 16 bytes. */
  offset: 5,
  /**
   * The upper 16 bits are the number by which the index refers to the record's segment (`Segment.slot`), which is never
   * 0. The lower 16 bits are the record's size in units of 16 bytes, capped at 65,535. This word is 0 in an unused slot
   * of the table.
   */
  slotAndSize: 6,
  /**
   * From the highest byte down: mark u8, flags u8, tag u16. The store only keeps `mark` and `tag` for the node, which
   * puts the number of live siblings and a number for the bucket there.
   */
  marks: 7,
} as const;

export const FLAG_DAMAGED = 1 << 16;
export const SIZE_MAX = 0xffff;

/** Whether the record of the entry at `at` is known to be damaged. */
export function isDamaged(words: Uint32Array, at: number): boolean {
  return ((words[at + word.marks] as number) & FLAG_DAMAGED) !== 0;
}

const LOAD_MAX = 0.92;
/**
 * The factor by which a full table grows; 1.12 leaves a load factor of 0.82. While a store is being opened, tables grow
 * by `GROWTH_LOADING` instead, and are shrunk to fit at the end.
 */
const GROWTH = 1.12;
const GROWTH_LOADING = 1.6;
const GROWTH_FITTED = 1.08;
/**
 * A table is split if an entry is more than this many slots from its home slot. With evenly spread hashes, that happens
 * once in billions. It soon happens for the items of one key in an ordered bucket, whose hashes are close together.
 */
const DISTANCE_MAX = 128;
/** A full table with this many entries is split in two, so that no write waits long for a huge table to be rebuilt. */
const GROWN_ENTRIES_MAX = 65_536;
/** A table with at least `slotsMin` slots is shrunk when removals have left it with less than this load. */
const SPARSE = { load: 0.5, slotsMin: 64 } as const;
const SLOTS_MIN = 4;
const TWO_32 = 0x1_0000_0000;

/** A filter for scans: whether the index entry that begins at offset `at` of `words` should be returned. */
export type IsWanted = (words: Uint32Array, at: number) => boolean;

/**
 * What a table is expected to hold: at most `count` entries, whose hashes have their upper 32 bits between `firstHigh`
 * and `lastHigh`.
 */
export interface Expected {
  count: number;
  firstHigh: number;
  lastHigh: number;
}

export class EntryTable {
  #words = new Uint32Array(0);
  /**
   * The number of slots that hashes map to. The array has some spare slots after them, for entries that overflow from
   * the last ones.
   */
  #slots = 0;
  /** A hash's home slot is (hash - base) * scale. */
  #base = 0;
  #scale = 0;
  #count = 0;
  #wantsSplit = false;

  /**
   * With `expected`, the table is allocated at its final size. Growing the tables step by step would take half of a
   * node's startup time.
   */
  constructor(expected?: Expected) {
    if (expected === undefined) return;
    this.#slots = fittedSlots(expected.count);
    this.#cover(expected.firstHigh, 0, expected.lastHigh, 0);
    this.#words = new Uint32Array((this.#slots + spareSlots(this.#slots)) * ENTRY_WORDS);
  }

  get count(): number {
    return this.#count;
  }

  /** Whether the table has become slow, because it is very large or its hashes are unevenly spread. */
  get wantsSplit(): boolean {
    return this.#wantsSplit;
  }

  /** Whether so many entries were removed that {@link fit} would free much of the table's memory. */
  get isSparse(): boolean {
    return this.#slots >= SPARSE.slotsMin && this.#count < this.#slots * SPARSE.load;
  }

  get bytes(): number {
    return this.#words.byteLength;
  }

  /** The table's array of entries. It is valid only until the table changes. */
  get words(): Uint32Array {
    return this.#words;
  }

  /**
   * Returns the offset in `words` of the entry with this hash and fingerprint, or -1. Without a fingerprint, it returns
   * the first entry with this hash.
   */
  find(hashHigh: number, hashLow: number, fingerprint?: number): number {
    const words = this.#words;
    if (this.#count === 0) return -1;
    for (let at = this.#home(hashHigh, hashLow) * ENTRY_WORDS; at < words.length; at += ENTRY_WORDS) {
      if (words[at + word.slotAndSize] === 0) return -1;
      const high = words[at] as number;
      if (high < hashHigh) continue;
      if (high > hashHigh) return -1;
      const low = words[at + word.hashLow] as number;
      if (low < hashLow) continue;
      if (low > hashLow) return -1;
      if (fingerprint === undefined || words[at + word.fingerprint] === fingerprint) return at;
    }
    return -1;
  }

  /** How many slots the entry with this hash is from its home slot, which is how many a search for it has to skip. */
  distanceOf(hashHigh: number, hashLow: number): number {
    return this.find(hashHigh, hashLow) / ENTRY_WORDS - this.#home(hashHigh, hashLow);
  }

  /** Adds the entry that begins at offset `from` of `entry`. Its key must not be in the table yet. */
  insert(entry: Uint32Array, from: number, isLoading = false): void {
    const isFull = this.#count + 1 > this.#slots * LOAD_MAX;
    if (isFull || !this.#place(entry, from))
      this.#fill(isFull ? this.#grown(isLoading) : this.#slots, withEntry(this.all(), entry, from));
    this.#wantsSplit ||= isFull && this.#count >= GROWN_ENTRIES_MAX;
    this.#count++;
  }

  /**
   * Splits the table at the highest bit in which its hashes differ, and moves the entries with a 1 there to a new
   * table. Returns the new table, and the upper 32 bits of the lowest hash that belongs in it. Returns undefined if the
   * upper 32 bits of all hashes are equal.
   */
  split(): { readonly table: EntryTable; readonly firstHigh: number } | undefined {
    const entries = this.all();
    const lastHigh = entries[entries.length - ENTRY_WORDS] as number;
    this.#wantsSplit = false;
    if (entries[0] === lastHigh) return undefined;
    const shift = 31 - Math.clz32((entries[0] as number) ^ lastHigh);
    const firstHigh = ((lastHigh >>> shift) << shift) >>> 0;
    let at = 0;
    while ((entries[at] as number) < firstHigh) at += ENTRY_WORDS;
    const table = new EntryTable();
    table.#take(entries.subarray(at));
    this.#take(entries.subarray(0, at));
    return { table, firstHigh };
  }

  /**
   * Returns the upper 32 bits of a hash that maps to about `slots` slots after the hashes that begin with `high`.
   * Returns Infinity if the table ends before that. Scans use this to read a table in portions.
   */
  highAfter(high: number, slots: number): number {
    const home = this.#home(high, 0) + slots;
    return home >= this.#slots ? Infinity : Math.max(high, Math.floor((this.#base + home / this.#scale) / TWO_32));
  }

  /** Removes the entry at `at` and moves the following ones closer to their home slots. */
  removeAt(at: number): void {
    const words = this.#words;
    let end = at + ENTRY_WORDS;
    while (end < words.length && words[end + word.slotAndSize] !== 0 && this.#homeOf(words, end) < end / ENTRY_WORDS) {
      end += ENTRY_WORDS;
    }
    words.copyWithin(at, at + ENTRY_WORDS, end);
    words.fill(0, end - ENTRY_WORDS, end);
    this.#count--;
  }

  /** Returns a copy of the entries with `from <= hash <= to` that `isWanted` accepts, eight words each, in order. */
  range(fromHigh: number, fromLow: number, toHigh: number, toLow: number, isWanted?: IsWanted): Uint32Array {
    const words = this.#words;
    if (this.#count === 0) return new Uint32Array(0);
    let at = this.#home(fromHigh, fromLow) * ENTRY_WORDS;
    const isBefore = (high: number, low: number): boolean => high < fromHigh || (high === fromHigh && low < fromLow);
    while (at < words.length && (words[at + 6] === 0 || isBefore(words[at] as number, words[at + 1] as number))) {
      at += ENTRY_WORDS;
    }
    const end = Math.min(words.length, this.#endOf(toHigh, toLow, at));
    return isWanted === undefined ? packed(words, at, end) : chosen(words, at, end, isWanted);
  }

  /** Returns a copy of all entries, in order. */
  all(): Uint32Array {
    return packed(this.#words, 0, this.#words.length);
  }

  /** Shrinks the table to fit its entries. */
  fit(): void {
    const slots = fittedSlots(this.#count);
    if (slots < this.#slots) this.#fill(slots, this.all());
  }

  #take(entries: Uint32Array): void {
    this.#count = entries.length / ENTRY_WORDS;
    this.#fill(fittedSlots(this.#count), entries);
  }

  #endOf(toHigh: number, toLow: number, from: number): number {
    const words = this.#words;
    let at = from;
    for (; at < words.length; at += ENTRY_WORDS) {
      if (words[at + word.slotAndSize] === 0) continue;
      const high = words[at] as number;
      if (high > toHigh || (high === toHigh && (words[at + 1] as number) > toLow)) break;
    }
    return at;
  }

  #home(high: number, low: number): number {
    const home = Math.floor((high * TWO_32 + low - this.#base) * this.#scale);
    return home <= 0 ? 0 : home >= this.#slots ? this.#slots - 1 : home;
  }

  #homeOf(words: Uint32Array, at: number): number {
    return this.#home(words[at] as number, words[at + 1] as number);
  }

  /**
   * Inserts an entry at its position in hash order, and shifts the following entries along. Returns false, without
   * inserting, if the spare slots at the end of the table are used up.
   */
  #place(entry: Uint32Array, from: number): boolean {
    const words = this.#words;
    const high = entry[from] as number;
    const low = entry[from + 1] as number;
    const home = this.#home(high, low) * ENTRY_WORDS;
    let at = home;
    for (; at < words.length && words[at + word.slotAndSize] !== 0; at += ENTRY_WORDS) {
      const other = words[at] as number;
      if (other > high || (other === high && (words[at + 1] as number) > low)) break;
    }
    let end = at;
    while (end < words.length && words[end + word.slotAndSize] !== 0) end += ENTRY_WORDS;
    if (end >= words.length) return false;
    if (at - home > DISTANCE_MAX * ENTRY_WORDS) this.#wantsSplit = true;
    if (end > at) words.copyWithin(at + ENTRY_WORDS, at, end);
    for (let i = 0; i < ENTRY_WORDS; i++) words[at + i] = entry[from + i] as number;
    return true;
  }

  #grown(isLoading: boolean): number {
    const factor = isLoading ? GROWTH_LOADING : GROWTH;
    return Math.max(SLOTS_MIN, Math.ceil(((this.#count + 1) * factor) / LOAD_MAX));
  }

  /**
   * Rebuilds the table with `slots` slots from the sorted `entries`. The slots cover only the smallest aligned
   * power-of-two range that contains these hashes, since a partition has only a part of the hash space.
   */
  #fill(slots: number, entries: Uint32Array): void {
    this.#slots = slots;
    const last = entries.length - ENTRY_WORDS;
    this.#cover(entries[0] ?? 0, entries[1] ?? 0, entries[last] ?? 0, entries[last + 1] ?? 0);
    const places = new Uint32Array(entries.length / ENTRY_WORDS);
    let next = 0;
    for (let i = 0; i < places.length; i++) {
      const home = this.#homeOf(entries, i * ENTRY_WORDS);
      if (next - home > DISTANCE_MAX) this.#wantsSplit = true;
      next = Math.max(next, home);
      places[i] = next++;
    }
    const room = Math.max(slots, next) + spareSlots(slots);
    const words = new Uint32Array(room * ENTRY_WORDS);
    places.forEach((place, i) => {
      const at = i * ENTRY_WORDS;
      for (let w = 0; w < ENTRY_WORDS; w++) words[place * ENTRY_WORDS + w] = entries[at + w] as number;
    });
    this.#words = words;
  }

  #cover(firstHigh: number, firstLow: number, lastHigh: number, lastLow: number): void {
    const bits = firstHigh === lastHigh ? 32 + Math.clz32(firstLow ^ lastLow) : Math.clz32(firstHigh ^ lastHigh);
    const span = 2 ** (64 - bits);
    this.#base = Math.floor((firstHigh * TWO_32 + firstLow) / span) * span;
    this.#scale = this.#slots / span;
  }
}

function fittedSlots(count: number): number {
  return Math.max(SLOTS_MIN, Math.ceil((count * GROWTH_FITTED) / LOAD_MAX));
}

function spareSlots(slots: number): number {
  return 1 + (slots >>> 6);
}

/**
 * Returns a copy of the sorted `entries` with one entry inserted in hash order, after any entries with the same hash.
 */
function withEntry(entries: Uint32Array, entry: Uint32Array, from: number): Uint32Array {
  const all = new Uint32Array(entries.length + ENTRY_WORDS);
  const high = entry[from] as number;
  const low = entry[from + 1] as number;
  let at = 0;
  while (
    at < entries.length &&
    ((entries[at] as number) < high || (entries[at] === high && (entries[at + 1] as number) <= low))
  ) {
    at += ENTRY_WORDS;
  }
  all.set(entries.subarray(0, at));
  all.set(entry.subarray(from, from + ENTRY_WORDS), at);
  all.set(entries.subarray(at), at + ENTRY_WORDS);
  return all;
}

function packed(words: Uint32Array, from: number, end: number): Uint32Array {
  let count = 0;
  for (let at = from; at < end; at += ENTRY_WORDS) if (words[at + word.slotAndSize] !== 0) count++;
  const entries = new Uint32Array(count * ENTRY_WORDS);
  let to = 0;
  for (let at = from; at < end; at += ENTRY_WORDS) {
    if (words[at + word.slotAndSize] === 0) continue;
    for (let w = 0; w < ENTRY_WORDS; w++) entries[to + w] = words[at + w] as number;
    to += ENTRY_WORDS;
  }
  return entries;
}

function chosen(words: Uint32Array, from: number, end: number, isWanted: IsWanted): Uint32Array {
  const places: number[] = [];
  for (let at = from; at < end; at += ENTRY_WORDS) {
    if (words[at + word.slotAndSize] !== 0 && isWanted(words, at)) places.push(at);
  }
  const entries = new Uint32Array(places.length * ENTRY_WORDS);
  places.forEach((at, i) => entries.set(words.subarray(at, at + ENTRY_WORDS), i * ENTRY_WORDS));
  return entries;
}
