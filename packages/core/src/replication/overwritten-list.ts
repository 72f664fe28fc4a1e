/**
 * An in-memory list of the overwritten values that a node keeps on disk for last-write-wins buckets (decision 56), from
 * the oldest to the newest. It decides which values must be deleted to stay within the limits for each key and for the
 * node.
 *
 * Every write in such a bucket adds a value, so the list consists of typed arrays. An object for each value would
 * burden the garbage collector.
 */

import { low32 } from "../base/bytes.js";

export interface OverwrittenLimits {
  /** The most overwritten values that are kept for one key. It must not exceed 255. */
  readonly versionsMax: number;
  /**
   * The most overwritten values of one key that are kept from any one minute. Without this limit, the history of a
   * frequently written key would cover only its last moments, and each of its writes would cost twice as much.
   */
  readonly perMinuteMax: number;
  /**
   * The most KiB of overwritten values that are kept for one key. The newest value is kept even if it alone is larger.
   */
  readonly keyKiBMax: number;
  /**
   * The most KiB of overwritten values that the whole node keeps. Each value counts as at least 1 KiB, so this also
   * bounds their number.
   */
  readonly nodeKiBMax: number;
  /**
   * The sustained rate at which the node saves overwritten values, after a burst of an eighth of `nodeKiBMax`. Values
   * beyond this rate are not saved. Otherwise, under heavy load, the history would cover only the last moments anyway,
   * and each write would cost twice as much.
   */
  readonly kiBPerSecond: number;
}

/**
 * An overwritten value on disk. It is found there by its key's `hash` and its `slot`, which numbers the saved values of
 * that key.
 */
export interface OverwrittenEntry {
  readonly hash: bigint;
  readonly slot: number;
  readonly sizeKiB: number;
  /**
   * When the value was overwritten, in 1,024ths of a millisecond since the epoch. It is unique among the values of a
   * node.
   */
  readonly at: number;
}

/**
 * A node keeps values that were overwritten under last-write-wins as history. This is called for each such value that
 * must be deleted from the disk, because it is too old or the history has reached a size limit.
 */
export type RemoveValue = (hash: bigint, slot: number) => void;

const PARTS_OF_MS = 1_024;
const MINUTE_MS = 60_000;
const ENTRIES_FIRST = 1_024;

export class OverwrittenList {
  #hashes = new BigUint64Array(ENTRIES_FIRST);
  #times = new Float64Array(ENTRIES_FIRST);
  #slots = new Uint8Array(ENTRIES_FIRST);
  /** For each entry of the list, the size of its overwritten value in KiB, or 0 if that value was removed. */
  #sizes = new Uint16Array(ENTRIES_FIRST);
  /**
   * This class has one entry, a position in its arrays, for each overwritten value that the node keeps as history. A
   * hash table with chaining finds a key's entries by the key's hash. For each entry, this is the index of the next
   * older entry in the same hash chain plus 1, or 0 at the chain's end.
   */
  #older = new Uint32Array(ENTRIES_FIRST);
  /**
   * The heads of a chained hash table over key hashes: for each chain, the index of its newest entry plus 1, or 0 if it
   * is empty.
   */
  #newest = new Uint32Array(ENTRIES_FIRST);
  #first = 0;
  #end = 0;
  #count = 0;
  #kiB = 0;
  #lastAt = 0;
  /**
   * A token bucket that limits the rate at which overwritten values are saved as history (`limits.kiBPerSecond`): how
   * many KiB may be saved now, and when the bucket was last refilled.
   */
  #allowedKiB = 0;
  #allowedAtMs = 0;

  constructor(readonly limits: OverwrittenLimits) {}

  get count(): number {
    return this.#count;
  }

  /** When the newest value was overwritten, in the unit of {@link OverwrittenEntry.at}. */
  get lastAt(): number {
    return this.#lastAt;
  }

  get kiB(): number {
    return this.#kiB;
  }

  /**
   * Fills this in-memory list with the overwritten values that the node keeps as history, as they were found on disk at
   * startup.
   */
  load(entries: OverwrittenEntry[]): void {
    for (const entry of entries.sort((a, b) => a.at - b.at)) this.#append(entry);
  }

  /**
   * Adds an entry for a value that is being overwritten now, and that is to be kept as history. The caller must store
   * the value on disk under the key's hash and the returned `slot` number, where it may replace the key's oldest saved
   * value. Returns undefined if a rate limit says not to save the value.
   */
  add(hash: bigint, bytes: number, nowMs: number, remove: RemoveValue): OverwrittenEntry | undefined {
    const sizeKiB = Math.min(0xffff, Math.ceil(bytes / 1_024));
    if (!this.#isAllowed(nowMs) || this.#isBusy(hash, (nowMs - MINUTE_MS) * PARTS_OF_MS)) return undefined;
    this.#allowedKiB -= sizeKiB;
    const slot = this.#makeRoomFor(hash, sizeKiB, remove);
    const entry = { hash, slot, sizeKiB, at: Math.max(nowMs * PARTS_OF_MS, this.#lastAt + 1) };
    this.#append(entry);
    while (this.#kiB > this.limits.nodeKiBMax && this.#count > 1) this.#removeFirst(remove);
    return entry;
  }

  has(hash: bigint): boolean {
    for (let at = this.#newestOf(hash); at >= this.#first; at = (this.#older[at] as number) - 1)
      if (this.#hashes[at] === hash && this.#sizes[at] !== 0) return true;
    return false;
  }

  /** Removes the values that were overwritten before `ms`, at most `most` of them. */
  removeBefore(ms: number, most: number, remove: RemoveValue): void {
    for (let left = most; left > 0 && this.#count > 0; left--) {
      this.#skipGone();
      if ((this.#times[this.#first] as number) >= ms * PARTS_OF_MS) return;
      this.#removeFirst(remove);
    }
  }

  /**
   * Takes an overwritten value off this in-memory list, because the caller is about to delete it from the disk, where
   * it is stored under `hash` and `slot`.
   *
   * Slots are reused, so this one may hold a newer value by now. To detect that, the caller passes what {@link lastAt},
   * the time of the newest value in the list, was before it chose what to delete. If the slot's value was added after
   * that time, it stays in the list, the result is false, and the caller must not delete it.
   */
  drop(hash: bigint, slot: number, lastAt: number): boolean {
    for (let at = this.#newestOf(hash); at >= this.#first; at = (this.#older[at] as number) - 1) {
      if (this.#hashes[at] !== hash || this.#slots[at] !== slot || this.#sizes[at] === 0) continue;
      if ((this.#times[at] as number) > lastAt) return false;
      this.#forget(at);
    }
    return true;
  }

  #isAllowed(nowMs: number): boolean {
    const { kiBPerSecond, nodeKiBMax } = this.limits;
    if (nowMs !== this.#allowedAtMs) {
      const earned = (Math.max(0, nowMs - this.#allowedAtMs) / 1_000) * kiBPerSecond;
      this.#allowedKiB = Math.min(nodeKiBMax / 8, this.#allowedKiB + earned);
      this.#allowedAtMs = nowMs;
    }
    return this.#allowedKiB > 0;
  }

  /**
   * Whether `limits.perMinuteMax` values of the key were already saved after the time `since`, so that no more may be.
   */
  #isBusy(hash: bigint, since: number): boolean {
    let left = this.limits.perMinuteMax;
    for (let at = this.#newestOf(hash); at >= this.#first; at = (this.#older[at] as number) - 1) {
      if ((this.#times[at] as number) <= since) return false;
      if (this.#hashes[at] === hash && this.#sizes[at] !== 0 && --left === 0) return true;
    }
    return false;
  }

  #newestOf(hash: bigint): number {
    return (this.#newest[this.#chainOf(hash)] as number) - 1;
  }

  /**
   * Makes room for one more overwritten value of the key, by removing its older saved values as far as the limits for
   * one key require. Returns the `slot` number under which to store the new value on disk.
   */
  #makeRoomFor(hash: bigint, sizeKiB: number, remove: RemoveValue): number {
    const { versionsMax, keyKiBMax } = this.limits;
    let slot = -1;
    let kiB = sizeKiB;
    let newer = -1;
    const chain = this.#chainOf(hash);
    for (let at = this.#newestOf(hash); at >= this.#first; at = (this.#older[at] as number) - 1) {
      if (this.#sizes[at] === 0) {
        // Unlink the entry of a removed value. Otherwise the hash chain of a frequently written key would grow long.
        if (newer < 0) this.#newest[chain] = this.#older[at] as number;
        else this.#older[newer] = this.#older[at] as number;
        continue;
      }
      newer = at;
      if (this.#hashes[at] !== hash) continue;
      const its = this.#slots[at] as number;
      if (slot < 0) slot = (its + 1) % versionsMax;
      kiB += this.#sizes[at] as number;
      if (its !== slot && kiB <= keyKiBMax) continue;
      if (its !== slot) remove(hash, its);
      this.#forget(at);
    }
    return Math.max(0, slot);
  }

  #append({ hash, slot, sizeKiB, at }: OverwrittenEntry): void {
    if (this.#end === this.#sizes.length) this.#rebuild();
    const place = this.#end++;
    const chain = this.#chainOf(hash);
    this.#hashes[place] = hash;
    this.#times[place] = at;
    this.#slots[place] = slot;
    this.#sizes[place] = Math.max(1, sizeKiB);
    this.#older[place] = this.#newest[chain] as number;
    this.#newest[chain] = place + 1;
    this.#lastAt = at;
    this.#count++;
    this.#kiB += this.#sizes[place] as number;
  }

  #removeFirst(remove: RemoveValue): void {
    this.#skipGone();
    remove(this.#hashes[this.#first] as bigint, this.#slots[this.#first] as number);
    this.#forget(this.#first++);
  }

  #skipGone(): void {
    while (this.#first < this.#end && this.#sizes[this.#first] === 0) this.#first++;
  }

  #forget(at: number): void {
    this.#count--;
    this.#kiB -= this.#sizes[at] as number;
    this.#sizes[at] = 0;
  }

  #chainOf(hash: bigint): number {
    return low32(hash) & (this.#newest.length - 1);
  }

  /**
   * Compacts the arrays by leaving out the entries of removed values. Doubles their capacity if more than half of it is
   * still in use.
   */
  #rebuild(): void {
    const hashes = this.#hashes;
    const times = this.#times;
    const slots = this.#slots;
    const sizes = this.#sizes;
    const first = this.#first;
    const end = this.#end;
    const capacity = this.#count * 2 > sizes.length ? sizes.length * 2 : sizes.length;
    this.#hashes = new BigUint64Array(capacity);
    this.#times = new Float64Array(capacity);
    this.#slots = new Uint8Array(capacity);
    this.#sizes = new Uint16Array(capacity);
    this.#older = new Uint32Array(capacity);
    this.#newest = new Uint32Array(capacity);
    this.#first = this.#end = this.#count = this.#kiB = 0;
    for (let at = first; at < end; at++) {
      const sizeKiB = sizes[at] as number;
      if (sizeKiB === 0) continue;
      this.#append({ hash: hashes[at] as bigint, slot: slots[at] as number, sizeKiB, at: times[at] as number });
    }
  }
}
