/**
 * Chooses keys with the scrambled Zipfian distribution of YCSB (Cooper et al., "Benchmarking Cloud Serving Systems with
 * YCSB", 2010), computed as in Gray et al., "Quickly Generating Billion-Record Synthetic Databases" (1994).
 *
 * As in YCSB, an item is drawn from ten billion and hashed to a key. So popular keys are spread over the whole range,
 * and their share of the requests hardly depends on the number of keys: at theta 0.99 the most popular key gets about 1
 * request in 26.
 */
import type { Rng } from "@kvorum/core";

const THETA = 0.99;
const ITEMS = 10_000_000_000;
/**
 * The normalizing constant of the Zipfian distribution: the sum of 1/i^0.99 for i from 1 to `ITEMS`. It is precomputed,
 * as in the YCSB benchmark, because computing it takes minutes.
 */
const ZETA_ITEMS = 26.46902820178302;
const ZETA_TWO = 1 + 0.5 ** THETA;
const ALPHA = 1 / (1 - THETA);
const ETA = (1 - (2 / ITEMS) ** (1 - THETA)) / (1 - ZETA_TWO / ZETA_ITEMS);

/**
 * Turns `u`, a uniform random number in [0, 1), into an item's rank by popularity, with a Zipfian distribution. Ranks
 * go from 0 (the most popular) to ten billion.
 */
export function zipfianRank(u: number): number {
  const scaled = u * ZETA_ITEMS;
  if (scaled < 1) return 0;
  if (scaled < ZETA_TWO) return 1;
  return Math.floor(ITEMS * (ETA * u - ETA + 1) ** ALPHA);
}

/**
 * Hashes an item's rank by popularity to 32 bits, with the finaliser of MurmurHash3. The hash chooses the benchmark's
 * key, so that the popular keys are spread over the whole range instead of being the first few.
 */
function scatter(rank: number): number {
  return mix(mix(Math.floor(rank / 0x1_0000_0000)) ^ (rank >>> 0));
}

function mix(value: number): number {
  let x = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  x = Math.imul(x ^ (x >>> 13), 0xc2b2ae35);
  return (x ^ (x >>> 16)) >>> 0;
}

/**
 * Draws the numbers of the keys that a benchmark requests, from 0 to `keys` - 1. A few are drawn far more often than
 * the rest (a Zipfian distribution), to imitate hot keys, and those are spread over the whole range. The same seed
 * gives the same numbers.
 */
export class ScrambledZipfian {
  constructor(
    readonly keys: number,
    readonly rng: Rng,
  ) {}

  next(): number {
    return scatter(zipfianRank(this.rng.float())) % this.keys;
  }
}
