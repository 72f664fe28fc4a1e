/**
 * A cache of recently written and read records, bounded in bytes. It has two generations; a record that is read from
 * the older one moves to the younger. For each record it holds the key and the value, whose checksums were verified
 * before they were added.
 *
 * A record is found by its key's hash, and the key's next record reuses its space. So keys that are written often do
 * not evict the others. A record is returned only if it has the position in the log that the caller asks for.
 *
 * The cache also remembers that the index has confirmed a record as its key's current one, until the index changes that
 * entry. So most reads need not look into the index.
 */
import { word } from "./index/entry-table.js";
import { PlaceTable } from "./place-table.js";
import type { SegmentSet } from "./segment.js";

/**
 * Identifies a record: the two halves of its key's hash, its segment's number, and its offset there in units of 16
 * bytes.
 */
export interface RecordId {
  readonly high: number;
  readonly low: number;
  readonly segment: number;
  readonly offset: number;
}

/** Returns the id of the record that the index entry at offset `at` points to. */
export function idAt(segments: SegmentSet, entry: Uint32Array, at: number): RecordId {
  return {
    high: entry[at + word.hashHigh] as number,
    low: entry[at + word.hashLow] as number,
    segment: segments.at((entry[at + word.slotAndSize] as number) >>> 16).id,
    offset: entry[at + word.offset] as number,
  };
}

/**
 * A record in the cache. `bytes` has the key followed by the value, and is valid only until the next call of the cache.
 */
export interface CachedRecord {
  readonly keyLength: number;
  readonly bytes: Uint8Array;
}

export class RecordCache {
  /**
   * The size of one of the cache's two generations. A record stays cached until about this many bytes were added after
   * it, or longer.
   */
  readonly generationBytes: number;
  #young: Generation;
  #old: Generation;

  constructor(bytesMax: number) {
    this.generationBytes = Math.floor(bytesMax / 2);
    this.#young = new Generation(this.generationBytes);
    this.#old = new Generation(this.generationBytes);
  }

  get memoryBytes(): number {
    return this.#young.memoryBytes + this.#old.memoryBytes;
  }

  /**
   * Returns a cached record for a scan. This does not protect the record from eviction as a normal read does, because a
   * scan reads each record only once.
   */
  get(id: RecordId): CachedRecord | undefined {
    return this.#young.get(id) ?? this.#old.get(id);
  }

  /**
   * Returns a key's current value without asking the index. That works if {@link confirm} has returned the value
   * before, and {@link doubt} has not been called for the key since. The bytes are valid only until the next call of
   * the cache.
   */
  current(partition: number, high: number, low: number, key: Uint8Array): Uint8Array | undefined {
    return this.#young.current(partition, high, low, key);
  }

  /**
   * Returns the value of the record `id`, which the index says is the key's current one, and remembers that for
   * `current`. Returns undefined if the record is not cached, or belongs to another key. The bytes are valid only until
   * the next call of the cache.
   */
  confirm(partition: number, id: RecordId, key: Uint8Array): Uint8Array | undefined {
    const young = this.#young.confirm(partition, id, key);
    if (young !== undefined) return young;
    const old = this.#old.value(this.#old.find(id), key);
    // The record was used again, so copy it to the younger generation. If that is full, do not rotate the generations,
    // because that would clear the older one, which holds the returned bytes.
    if (old !== undefined) this.#young.add(id, key, old);
    return old;
  }

  /**
   * Forgets that the cached record with this hash is its key's current one. It must be called whenever the index
   * changes or removes an entry with this hash.
   */
  doubt(high: number, low: number): void {
    this.#young.doubt(high, low);
  }

  add(id: RecordId, key: Uint8Array, value: Uint8Array): void {
    // A record that fills more than an eighth of a generation would evict too many others.
    if (HEAD_BYTES + key.length + value.length > this.generationBytes >>> 3) return;
    if (this.#young.add(id, key, value)) return;
    this.#rotate();
    this.#young.add(id, key, value);
  }

  /** Updates a cached record's position in the log, after a compaction has copied it there. */
  move(id: RecordId, segment: number, offset: number): void {
    this.#young.move(id, segment, offset);
    this.#old.move(id, segment, offset);
  }

  /**
   * Forgets all records. This is needed after writes were undone, because their positions in the log may be reused for
   * other records.
   */
  clear(): void {
    this.#young.clear();
    this.#old.clear();
  }

  /** Forgets all records, and lets go of their memory. */
  release(): void {
    if (this.memoryBytes < FIRST_SLAB_BYTES) return;
    this.#young = new Generation(this.generationBytes);
    this.#old = new Generation(this.generationBytes);
  }

  #rotate(): void {
    const emptied = this.#old;
    emptied.clear();
    this.#old = this.#young;
    this.#young = emptied;
  }
}

/**
 * The byte offsets of the fields in the header that precedes each cached key and value. `spare` is the number of unused
 * bytes after the value. `currentIn` is the partition in which the index has confirmed the record as current, or
 * {@link NOWHERE}.
 */
const head = { segment: 0, offset: 4, valueLength: 8, keyLength: 12, spare: 14, currentIn: 16 } as const;
const HEAD_BYTES = 20;
const NOWHERE = -1;
const SPARE_BYTES_MAX = 0xffff;
const GROWTH_BYTES = 96;
const GROWTH_FROM_BYTES = 8 * GROWTH_BYTES;

/**
 * How many spare bytes to allocate after a cached record, because the key's next record is often a little larger and
 * can then reuse the space. A small record gets none if its key was not cached before (`isFirst`). A key that has
 * outgrown its space gets more, because each move wastes the old space.
 */
function spareFor(length: number, isFirst: boolean): number {
  if (isFirst) return length < GROWTH_FROM_BYTES ? 0 : GROWTH_BYTES;
  return Math.min(SPARE_BYTES_MAX, Math.max(GROWTH_BYTES, length >>> 2));
}

/**
 * The initial size of a cache generation's buffer, which grows to its full size only when needed. Allocating a large
 * buffer makes V8 collect the whole heap, and a store that holds little, or has just started, avoids that.
 */
const FIRST_SLAB_BYTES = 2 * 1024 * 1024;

class Generation {
  #slab: Uint8Array;
  #view: DataView;
  readonly #places = new PlaceTable();
  used = 0;

  constructor(readonly bytesMax: number) {
    this.#slab = new Uint8Array(Math.min(bytesMax, FIRST_SLAB_BYTES));
    this.#view = new DataView(this.#slab.buffer);
  }

  /**
   * The memory in use, including the hash table that locates the records. With small records, that table is a third of
   * the total.
   */
  get memoryBytes(): number {
    return this.used + this.#places.grownBytes;
  }

  fits(length: number): boolean {
    return this.memoryBytes + HEAD_BYTES + length <= this.bytesMax;
  }

  /** Returns the offset of the cached record's header in the buffer, or -1 if that record is not cached. */
  find({ high, low, segment, offset }: RecordId): number {
    const view = this.#view;
    const at = this.#places.get(high, low);
    return at >= 0 && view.getUint32(at + head.segment) === segment && view.getUint32(at + head.offset) === offset
      ? at
      : -1;
  }

  get(id: RecordId): CachedRecord | undefined {
    const at = this.find(id);
    if (at < 0) return undefined;
    return { keyLength: this.#keyLength(at), bytes: this.#bytes(at + HEAD_BYTES, this.#length(at)) };
  }

  current(partition: number, high: number, low: number, key: Uint8Array): Uint8Array | undefined {
    const at = this.#places.get(high, low);
    return at >= 0 && this.#view.getInt32(at + head.currentIn) === partition ? this.value(at, key) : undefined;
  }

  confirm(partition: number, id: RecordId, key: Uint8Array): Uint8Array | undefined {
    const at = this.find(id);
    if (at >= 0) this.#view.setInt32(at + head.currentIn, partition);
    return this.value(at, key);
  }

  doubt(high: number, low: number): void {
    const at = this.#places.get(high, low);
    if (at >= 0) this.#view.setInt32(at + head.currentIn, NOWHERE);
  }

  /**
   * Returns the value of the cached record at offset `at`, which {@link find} has returned. Returns undefined if `at`
   * is -1, or the record has another key.
   */
  value(at: number, key: Uint8Array): Uint8Array | undefined {
    if (at < 0 || this.#keyLength(at) !== key.length || !this.#keyBeginsWith(at, key)) return undefined;
    return this.#bytes(at + HEAD_BYTES + key.length, this.#view.getUint32(at + head.valueLength));
  }

  /** Returns false if there is no room. */
  add(id: RecordId, key: Uint8Array, value: Uint8Array): boolean {
    const length = key.length + value.length;
    let at = this.#places.get(id.high, id.low);
    let room = at < 0 ? -1 : this.#room(at);
    if (room < length || room - length > SPARE_BYTES_MAX) {
      room = length + spareFor(length, at < 0);
      if (!this.fits(room)) return false;
      at = this.used;
      this.used += HEAD_BYTES + room;
      if (this.used > this.#slab.length) this.#grow();
      this.#places.set(id.high, id.low, at);
    }
    const view = this.#view;
    this.#setPosition(at, id.segment, id.offset);
    view.setUint32(at + head.valueLength, value.length);
    view.setUint16(at + head.keyLength, key.length);
    view.setUint16(at + head.spare, room - length);
    view.setInt32(at + head.currentIn, NOWHERE);
    this.#slab.set(key, at + HEAD_BYTES);
    this.#slab.set(value, at + HEAD_BYTES + key.length);
    return true;
  }

  move(id: RecordId, segment: number, offset: number): void {
    const at = this.find(id);
    if (at >= 0) this.#setPosition(at, segment, offset);
  }

  clear(): void {
    this.#places.clear();
    this.used = 0;
  }

  #grow(): void {
    const slab = new Uint8Array(this.bytesMax);
    slab.set(this.#slab);
    this.#slab = slab;
    this.#view = new DataView(slab.buffer);
  }

  #setPosition(at: number, segment: number, offset: number): void {
    this.#view.setUint32(at + head.segment, segment);
    this.#view.setUint32(at + head.offset, offset);
  }

  #bytes(from: number, length: number): Uint8Array {
    return this.#slab.subarray(from, from + length);
  }

  #keyLength(at: number): number {
    return this.#view.getUint16(at + head.keyLength);
  }

  /** The length of the cached record's key and value together. */
  #length(at: number): number {
    return this.#keyLength(at) + this.#view.getUint32(at + head.valueLength);
  }

  #room(at: number): number {
    return this.#length(at) + this.#view.getUint16(at + head.spare);
  }

  /**
   * Whether the cached record's key begins with `prefix`. It compares from the end, because the keys of a bucket often
   * have the same beginning.
   */
  #keyBeginsWith(at: number, prefix: Uint8Array): boolean {
    if (this.#keyLength(at) < prefix.length) return false;
    const slab = this.#slab;
    const from = at + HEAD_BYTES;
    for (let i = prefix.length - 1; i >= 0; i--) if (slab[from + i] !== prefix[i]) return false;
    return true;
  }
}
