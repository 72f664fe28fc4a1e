/**
 * A hash table from a key's 64-bit hash to whatever a node keeps for that key while requests work on it.
 *
 * It replaces `Map` to save memory. A `Map` that is constantly filled and emptied replaces its internal table again and
 * again, and each old table points to the next. Once V8 has promoted one of them to the old generation, all later ones
 * survive until a full garbage collection, together with their keys and the buffers in which these arrived. This table
 * is changed in place.
 */
import { high32, low32 } from "./bytes.js";

interface BusyKey<T> {
  readonly high: number;
  readonly low: number;
  value: T;
  next: BusyKey<T> | undefined;
}

const SLOT_BITS_FIRST = 7;

export class BusyKeys<T> {
  #slotBits = SLOT_BITS_FIRST;
  #slots = emptySlots<T>(SLOT_BITS_FIRST);
  #size = 0;

  get(hash: bigint): T | undefined {
    return this.#size === 0 ? undefined : this.#find(high32(hash) | 0, low32(hash) | 0)?.value;
  }

  set(hash: bigint, value: T): void {
    const high = high32(hash) | 0;
    const low = low32(hash) | 0;
    const known = this.#find(high, low);
    if (known !== undefined) return void (known.value = value);
    if (++this.#size > this.#slots.length) this.#grow();
    this.#link({ high, low, value, next: undefined });
  }

  delete(hash: bigint): void {
    const entry = this.#find(high32(hash) | 0, low32(hash) | 0);
    if (entry === undefined) return;
    this.#size--;
    const slot = this.#slotOf(entry.high, entry.low);
    let before = this.#slots[slot] as BusyKey<T>;
    if (before === entry) return void (this.#slots[slot] = entry.next);
    while (before.next !== entry) before = before.next as BusyKey<T>;
    before.next = entry.next;
  }

  /** All values in the table, in no particular order. */
  values(): T[] {
    return this.#entries().map(({ value }) => value);
  }

  #find(high: number, low: number): BusyKey<T> | undefined {
    let entry = this.#slots[this.#slotOf(high, low)];
    while (entry !== undefined && (entry.low !== low || entry.high !== high)) entry = entry.next;
    return entry;
  }

  #slotOf(high: number, low: number): number {
    return Math.imul(high ^ low, 0x9e3779b1) >>> (32 - this.#slotBits);
  }

  #link(entry: BusyKey<T>): void {
    const slot = this.#slotOf(entry.high, entry.low);
    entry.next = this.#slots[slot];
    this.#slots[slot] = entry;
  }

  #grow(): void {
    const entries = this.#entries();
    this.#slots = emptySlots(++this.#slotBits);
    for (const entry of entries) this.#link(entry);
  }

  #entries(): BusyKey<T>[] {
    const entries: BusyKey<T>[] = [];
    for (let entry of this.#slots) for (; entry !== undefined; entry = entry.next) entries.push(entry);
    return entries;
  }
}

function emptySlots<T>(bits: number): (BusyKey<T> | undefined)[] {
  return new Array<BusyKey<T> | undefined>(1 << bits).fill(undefined);
}
