/**
 * A leaf of a `SortedSet`: up to a few hundred sorted byte strings, packed into one array. The array begins with the
 * prefix that all entries share. Then comes the rest of each entry with its length, in the order of insertion. The
 * array ends with the entries' offsets, which are in sorted order.
 */

/** The overhead of one entry: two bytes for its length, and two for its offset. */
const ENTRY_BYTES = 4;
/**
 * A leaf, one block of a `SortedSet`, packs its entries into a byte array. This is the array's maximum size, not
 * counting the prefix that all entries share. So the entries' offsets within the array fit into 16 bits.
 */
const LEAF_BYTES = 4096;
/**
 * The approximate memory that the JavaScript engine needs for the objects of a leaf (one block of a `SortedSet`), apart
 * from the bytes into which its entries are packed.
 */
const OBJECT_BYTES = 200;

export class Leaf {
  readonly #bytes: Uint8Array;
  readonly #shared: number;
  /**
   * The offset at which the next entry is appended in the byte array of this leaf (one block of a `SortedSet`). Removed
   * entries leave gaps before this offset.
   */
  #end: number;
  count = 0;

  /**
   * Creates an empty leaf (a block of a `SortedSet`) with `room` bytes for entries. All its entries must begin with the
   * first `shared` bytes of `model`, and the leaf stores this prefix only once.
   */
  constructor(model: Uint8Array, shared: number, room: number) {
    this.#bytes = new Uint8Array(shared + room);
    this.#bytes.set(model.subarray(0, shared));
    this.#shared = shared;
    this.#end = shared;
  }

  static of(entry: Uint8Array): Leaf {
    const leaf = new Leaf(entry, entry.length, ENTRY_BYTES);
    leaf.insert(0, entry);
    return leaf;
  }

  get memoryBytes(): number {
    return OBJECT_BYTES + this.#bytes.length;
  }

  /**
   * Whether removals have left more than half of this leaf (one block of a `SortedSet`) unused, so that it is worth
   * copying into a smaller one.
   */
  get isSparse(): boolean {
    return this.#sizeOf(0, this.count, this.#shared) * 2 < this.#bytes.length - this.#shared;
  }

  /** Negative if the entry at `index` comes before `other`. */
  compare(index: number, other: Uint8Array): number {
    return this.#compareShared(other) || this.#compareRest(index, other);
  }

  /** The index of the first entry that does not come before `other`. */
  search(other: Uint8Array): number {
    const side = this.#compareShared(other);
    if (side !== 0) return side < 0 ? this.count : 0;
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#compareRest(middle, other) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  lengthAt(index: number): number {
    return this.#shared + this.#u16(this.#offsetOf(index));
  }

  /** Copies the entry at `index` into `target`, which must be exactly as long as the entry. */
  read(index: number, target: Uint8Array): Uint8Array {
    const bytes = this.#bytes;
    const shared = this.#shared;
    const shift = this.#offsetOf(index) + 2 - shared;
    for (let at = 0; at < shared; at++) target[at] = bytes[at] as number;
    for (let at = shared; at < target.length; at++) target[at] = bytes[shift + at] as number;
    return target;
  }

  /**
   * Inserts an entry at `index` among the sorted entries of this leaf (one block of a `SortedSet`). A leaf stores the
   * bytes with which all its entries begin only once. Returns false if the new entry does not begin with those bytes,
   * or if there is no room.
   */
  insert(index: number, entry: Uint8Array): boolean {
    const slots = this.#slotOf(this.count - 1);
    const length = entry.length - this.#shared;
    if (this.#end + length + ENTRY_BYTES > slots || this.#compareShared(entry) !== 0) return false;
    this.#bytes.copyWithin(slots - 2, slots, this.#slotOf(index) + 2);
    this.#begin(index, length);
    this.#append(entry, this.#shared, entry.length);
    return true;
  }

  remove(index: number): void {
    const slots = this.#slotOf(--this.count);
    this.#bytes.copyWithin(slots + 2, slots, this.#slotOf(index));
  }

  /**
   * Copies the entries from `from` up to `end` into a new leaf, with room for some more. If `entry` is given, the new
   * leaf is prepared so that this entry can be inserted, and the result is undefined if it would then be too large.
   */
  copy(from: number, end: number): Leaf;
  copy(from: number, end: number, entry: Uint8Array): Leaf | undefined;
  copy(from: number, end: number, entry?: Uint8Array): Leaf | undefined {
    const first = this.read(from, new Uint8Array(this.lengthAt(from)));
    const last = this.read(end - 1, new Uint8Array(this.lengthAt(end - 1)));
    const shared = Math.min(sharedLength(first, last), sharedLength(first, entry ?? first));
    const size = this.#sizeOf(from, end, shared) + (entry === undefined ? 0 : ENTRY_BYTES + entry.length - shared);
    if (size > LEAF_BYTES) return undefined;
    const leaf = new Leaf(first, shared, Math.min(LEAF_BYTES, size + (size >>> 1)));
    for (let index = from; index < end; index++) {
      const rest = this.#offsetOf(index) + 2;
      const length = this.lengthAt(index);
      leaf.#begin(index - from, length - shared);
      leaf.#append(this.#bytes, shared, this.#shared);
      leaf.#append(this.#bytes, rest + Math.max(0, shared - this.#shared), rest + length - this.#shared);
    }
    return leaf;
  }

  #sizeOf(from: number, end: number, shared: number): number {
    let size = 0;
    for (let index = from; index < end; index++) size += ENTRY_BYTES + this.lengthAt(index) - shared;
    return size;
  }

  #begin(index: number, length: number): void {
    this.#setU16(this.#slotOf(index), this.#end - this.#shared);
    this.#setU16(this.#end, length);
    this.#end += 2;
    this.count++;
  }

  #append(source: Uint8Array, from: number, end: number): void {
    for (let at = from; at < end; at++) this.#bytes[this.#end++] = source[at] as number;
  }

  /**
   * Compares the prefix that all entries share with the beginning of `other`. Returns 0 if `other` begins with that
   * prefix.
   */
  #compareShared(other: Uint8Array): number {
    const bytes = this.#bytes;
    const length = Math.min(this.#shared, other.length);
    for (let at = 0; at < length; at++)
      if (bytes[at] !== other[at]) return (bytes[at] as number) - (other[at] as number);
    return this.#shared - length;
  }

  #compareRest(index: number, other: Uint8Array): number {
    const bytes = this.#bytes;
    const offset = this.#offsetOf(index);
    const own = this.#shared + this.#u16(offset);
    const shift = offset + 2 - this.#shared;
    for (let at = this.#shared, end = Math.min(own, other.length); at < end; at++) {
      const difference = (bytes[shift + at] as number) - (other[at] as number);
      if (difference !== 0) return difference;
    }
    return own - other.length;
  }

  #slotOf(index: number): number {
    return this.#bytes.length - 2 * index - 2;
  }

  #offsetOf(index: number): number {
    return this.#shared + this.#u16(this.#slotOf(index));
  }

  #u16(at: number): number {
    return ((this.#bytes[at] as number) << 8) | (this.#bytes[at + 1] as number);
  }

  #setU16(at: number, value: number): void {
    this.#bytes[at] = value >>> 8;
    this.#bytes[at + 1] = value;
  }
}

function sharedLength(a: Uint8Array, b: Uint8Array): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}
