/**
 * The value of a Merkle tree node: a sum over its keys, in which their order does not matter. One write updates it in
 * O(1), and trees of different depths can be compared (Dynamo §4.7; the paper hashes the children's hashes instead).
 *
 * Each key adds a mix of its hash and its state's digest. Without the mixing, the digests of two keys might cancel out,
 * because they come from one hash function with two seeds. The values are added, and not XORed, because a key that is
 * counted twice by mistake would vanish from an XOR.
 *
 * A sum consists of two independent signed 32-bit halves (*lanes*), because JavaScript allocates memory for larger
 * integers.
 */

import { high32, joined, low32 } from "../base/bytes.js";

/**
 * The digest that stands for a key which is absent from the Merkle tree: the key has no state, or its tombstone is
 * marked for garbage collection.
 */
export const NO_DIGEST = 0n;

export class Sum {
  constructor(
    public high = 0,
    public low = 0,
  ) {}

  add({ high, low }: Sum): void {
    this.addLanes(high, low);
  }

  addLanes(high: number, low: number): void {
    this.high = (this.high + high) | 0;
    this.low = (this.low + low) | 0;
  }

  get value(): bigint {
    return joined(this.high, this.low);
  }
}

/**
 * The amount that a key with this hash and digest adds to the sums of all Merkle tree nodes above it. It is the same on
 * all members.
 */
export function shareOf(hash: bigint, digest: bigint): Sum {
  return new Sum(absorb(0x9e3779b9, hash, digest), absorb(0x85ebca6b, hash, digest));
}

function absorb(seed: number, hash: bigint, digest: bigint): number {
  let lane = avalanche((seed ^ high32(hash)) + seed);
  lane = avalanche((lane ^ low32(hash)) + seed);
  lane = avalanche((lane ^ high32(digest)) + seed);
  return avalanche((lane ^ low32(digest)) + seed);
}

/** The finaliser of MurmurHash3: each input bit changes about half of the output bits. */
function avalanche(word: number): number {
  let h = word | 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
