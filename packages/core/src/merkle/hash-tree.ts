/**
 * The hash tree of one partition (Dynamo §4.7). Only the leaves are stored, each the sum over all keys with one prefix;
 * so a write updates one leaf and the root. Inner nodes are added up when an exchange asks for them, which it does only
 * for the few that differ.
 */
import { assert } from "../base/assert.js";
import { high32 } from "../base/bytes.js";
import { BITS_PER_LEVEL, LEVEL_MAX, topLevel, type Prefix } from "./prefix.js";
import { NO_DIGEST, shareOf, Sum } from "./sum.js";

/** A tree is built deep enough that a leaf has about this many keys at most. An exchange lists all keys of a differing leaf. */
export const LEAF_KEYS_MAX = 32;
/** When leaves have twice that many keys, the tree is rebuilt one level deeper, with sixteen times as many leaves. */
const CROWDED_KEYS = 2 * LEAF_KEYS_MAX;

export class HashTree {
  readonly #leaves: Uint32Array;
  readonly #root = new Sum();
  readonly #leafBits: number;
  #keys = 0;

  /** `level`: the level of the leaves, from the first one within the partition to {@link LEVEL_MAX}. */
  constructor(
    readonly partitionBits: number,
    readonly level: number,
  ) {
    assert(level >= topLevel(partitionBits) && level <= LEVEL_MAX, "each leaf lies within the partition");
    this.#leafBits = level * BITS_PER_LEVEL - partitionBits;
    this.#leaves = new Uint32Array(2 << this.#leafBits);
  }

  /** The level at which this many keys make leaves of at most {@link LEAF_KEYS_MAX} on average. */
  static levelFor(keys: number, partitionBits: number): number {
    let level = topLevel(partitionBits);
    while (level < LEVEL_MAX && keys > LEAF_KEYS_MAX * 2 ** (level * BITS_PER_LEVEL - partitionBits)) level++;
    return level;
  }

  /** The number of keys whose digest is not {@link NO_DIGEST}. */
  get keys(): number {
    return this.#keys;
  }

  /** Whether the tree should be rebuilt with more leaves. */
  get isCrowded(): boolean {
    return this.level < LEVEL_MAX && this.#keys > CROWDED_KEYS * (1 << this.#leafBits);
  }

  get root(): Sum {
    return this.#root;
  }

  /** Replaces the digest of a key; {@link NO_DIGEST} where it has no state that counts. */
  changed(hash: bigint, before: bigint, after: bigint): void {
    if (before === after) return;
    if (before !== NO_DIGEST) this.#add(hash, before, -1);
    if (after !== NO_DIGEST) this.#add(hash, after, 1);
  }

  /** Adds the sum over the partition's keys with this prefix, which must not be below the leaves. */
  addTo(sum: Sum, { level, path }: Prefix): void {
    const bits = level * BITS_PER_LEVEL - this.partitionBits;
    if (bits <= 0) return sum.add(this.#root);
    assert(level <= this.level, "a node at or above the leaves");
    const width = 2 ** (this.#leafBits - bits);
    const from = (path % 2 ** bits) * width;
    for (let leaf = from; leaf < from + width; leaf++) {
      sum.addLanes(this.#leaves[2 * leaf] as number, this.#leaves[2 * leaf + 1] as number);
    }
  }

  equals(other: HashTree): boolean {
    if (this.#root.value !== other.#root.value || this.#keys !== other.#keys) return false;
    return this.level !== other.level || this.#leaves.every((lane, i) => lane === other.#leaves[i]);
  }

  #add(hash: bigint, digest: bigint, sign: 1 | -1): void {
    const share = shareOf(hash, digest);
    const high = Math.imul(sign, share.high);
    const low = Math.imul(sign, share.low);
    const at = 2 * this.#leafOf(hash);
    this.#leaves[at] = (this.#leaves[at] as number) + high;
    this.#leaves[at + 1] = (this.#leaves[at + 1] as number) + low;
    this.#root.addLanes(high, low);
    this.#keys += sign;
  }

  #leafOf(hash: bigint): number {
    const top = high32(hash) >>> (32 - this.level * BITS_PER_LEVEL);
    return top & ((1 << this.#leafBits) - 1);
  }
}
