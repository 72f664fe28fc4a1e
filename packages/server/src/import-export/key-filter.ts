/**
 * A Bloom filter (Bloom 1970): remembers any number of keys in a fixed amount of memory. It never forgets a key, but
 * may take a new key for a known one. After ten million keys, that happens to about one new key in 250. An import uses
 * it to find the keys that are new, which it can write without reading them first, so such a mistake costs only a
 * needless read.
 */
const BITS = 2 ** 27;
const PROBES = 4;

export class KeyFilter {
  readonly #bits = new Uint32Array(BITS / 32);

  /** Adds a key by its 64-bit hash, and returns whether the key may have been added before. */
  add(hash: bigint): boolean {
    const step = Number(BigInt.asUintN(32, hash >> 32n)) | 1;
    let at = Number(BigInt.asUintN(32, hash)) | 0;
    let isKnown = true;
    for (let probe = 0; probe < PROBES; probe++, at = (at + step) | 0) {
      const word = (at & (BITS - 1)) >>> 5;
      const mask = 1 << (at & 31);
      const bits = this.#bits[word] as number;
      if ((bits & mask) !== 0) continue;
      isKnown = false;
      this.#bits[word] = bits | mask;
    }
    return isKnown;
  }
}
