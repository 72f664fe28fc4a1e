/**
 * The journal's index in memory: a FIFO queue of fingerprints (hashes of receipts) that is also a hash table. Entries
 * get consecutive numbers as they are added, and are removed in that order. So a hash chain simply ends at the first
 * entry that has been removed, and nothing is ever unlinked.
 */

/**
 * The memory that the journal's index of receipts needs for each receipt: 4 bytes for its fingerprint, 4 for its link
 * in a hash chain, and a quarter of the 8 bytes for that chain's head.
 */
export const BYTES_PER_FINGERPRINT = 10;
const CHAIN_LENGTH = 4;
const CAPACITY_MIN = 64;
const NONE: readonly number[] = [];

export class FingerprintQueue {
  #fingerprints = new Uint32Array(CAPACITY_MIN);
  /**
   * The collision lists of this hash table. Fingerprints are numbered in the order in which they were added. For each
   * one, this array has the distance back to the previous fingerprint in the same hash bucket, or 0 if there is none.
   */
  #links = new Uint32Array(CAPACITY_MIN);
  #heads = new Float64Array(CAPACITY_MIN / CHAIN_LENGTH);
  #first = 1;
  #end = 1;

  /**
   * `usualMax` is the number of entries that the memory budget allows. The arrays double when they grow, but beyond
   * that size they grow by only 5%.
   */
  constructor(readonly usualMax: number) {}

  get size(): number {
    return this.#end - this.#first;
  }

  get memoryBytes(): number {
    return this.#links.length * BYTES_PER_FINGERPRINT;
  }

  /** Appends the fingerprints, which get consecutive numbers. Returns the number that the next entry will get. */
  push(fingerprints: ArrayLike<number>): number {
    const needed = this.size + fingerprints.length;
    if (needed > this.#links.length) this.#resize(Math.max(needed * 1.05, Math.min(needed * 2, this.usualMax)));
    for (let at = 0; at < fingerprints.length; at++) this.#link(this.#end++, fingerprints[at] as number);
    return this.#end;
  }

  dropBefore(number: number): void {
    this.#first = number;
    if (this.#links.length > CAPACITY_MIN && this.size < this.#links.length / 4) this.#resize(this.size * 2);
  }

  /** The sequence numbers of all entries in the queue that have this fingerprint. */
  find(fingerprint: number): readonly number[] {
    let found: number[] | undefined;
    for (let number = this.#heads[fingerprint % this.#heads.length] as number; number >= this.#first;) {
      const slot = number % this.#links.length;
      if (this.#fingerprints[slot] === fingerprint) (found ??= []).push(number);
      number -= this.#links[slot] || number;
    }
    return found ?? NONE;
  }

  #link(number: number, fingerprint: number): void {
    const slot = number % this.#links.length;
    const chain = fingerprint % this.#heads.length;
    const older = this.#heads[chain] as number;
    this.#fingerprints[slot] = fingerprint;
    this.#links[slot] = older < this.#first ? 0 : number - older;
    this.#heads[chain] = number;
  }

  #resize(wanted: number): void {
    const before = this.#fingerprints;
    const capacity = Math.max(CAPACITY_MIN, Math.ceil(wanted));
    this.#fingerprints = new Uint32Array(capacity);
    this.#links = new Uint32Array(capacity);
    this.#heads = new Float64Array(Math.ceil(capacity / CHAIN_LENGTH));
    for (let number = this.#first; number < this.#end; number++)
      this.#link(number, before[number % before.length] as number);
  }
}
