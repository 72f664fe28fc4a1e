/**
 * The Merkle tree of one partition (Dynamo §4.7). A tree node's value is a sum over all keys with one hash prefix
 * (sum.ts). Only the leaves and the root are stored, so a write updates one leaf and the root. The value of an inner
 * node is added up from its leaves when a comparison asks for it, which happens only where two trees differ.
 *
 * In an ordered bucket, the hashes of all items of one key begin alike, so these items fall into a few leaves. Such an
 * overfull leaf is subdivided by a subtree of its own (I402).
 */
import { assert } from "../base/assert.js";
import { high32 } from "../base/bytes.js";
import { BITS_PER_LEVEL, LEVEL_MAX, topLevel, type Prefix } from "./prefix.js";
import { NO_DIGEST, shareOf, Sum } from "./sum.js";

/**
 * A Merkle tree is built deep enough that its leaves have at most this many keys on average. When a leaf differs
 * between two replicas, all its keys are listed.
 */
export const LEAF_KEYS_MAX = 32;
/**
 * When the leaves have more than this many keys on average, the tree is rebuilt one level deeper, with sixteen times as
 * many leaves.
 */
const CROWDED_KEYS = 2 * LEAF_KEYS_MAX;

/**
 * A leaf of a Merkle tree with more keys than this is *full*, and is subdivided by a subtree of its own. Evenly spread
 * hashes never put so many keys into one leaf. But in an ordered bucket, the hashes of all items of one key begin
 * alike.
 */
const FULL_LEAF_KEYS = 8 * LEAF_KEYS_MAX;
/**
 * The number of 32-bit words that a leaf takes: two for the halves of its 64-bit sum, and one for its number of keys.
 */
const WORDS = 3;
const NO_SHARE = new Sum();

export class HashTree {
  readonly #leaves: Uint32Array;
  readonly #root = new Sum();
  readonly #leafBits: number;
  #keys = 0;
  /** The subtrees below overfull leaves, by leaf index. `#keysBelow` is their total number of keys. */
  readonly #subtrees = new Map<number, HashTree>();
  #keysBelow = 0;
  /** The leaves that have too many keys and still wait for a subtree, including leaves of subtrees. */
  readonly #full: Prefix[] = [];

  /**
   * `partitionBits` is the number of leading bits that all key hashes in the tree share. `level` is the depth of the
   * leaves. It ranges from the first level whose nodes lie within one partition to {@link LEVEL_MAX}.
   */
  constructor(
    readonly partitionBits: number,
    readonly level: number,
  ) {
    assert(level >= topLevel(partitionBits) && level <= LEVEL_MAX, "each leaf lies within the partition");
    this.#leafBits = level * BITS_PER_LEVEL - partitionBits;
    this.#leaves = new Uint32Array(WORDS << this.#leafBits);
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
    return this.level < LEVEL_MAX && this.#keys - this.#keysBelow > CROWDED_KEYS * (1 << this.#leafBits);
  }

  get memoryBytes(): number {
    return this.#subtrees.values().reduce((sum, { memoryBytes }) => sum + memoryBytes, this.#leaves.byteLength);
  }

  get hasSubtrees(): boolean {
    return this.#subtrees.size > 0;
  }

  get hasFullLeaves(): boolean {
    return this.#full.length > 0;
  }

  /** Removes and returns a leaf that has too many keys and needs a subtree, or undefined if there is none. */
  takeFullLeaf(): Prefix | undefined {
    return this.#full.pop();
  }

  /**
   * Attaches `subtree`, which was built from the keys with this prefix, below the overfull leaf for that prefix. Does
   * nothing if the leaf has a subtree already, or no longer has too many keys.
   */
  graft(prefix: Prefix, subtree: HashTree): void {
    const tree = this.#holderOf(prefix);
    if (prefix.level !== tree.level || prefix.level === LEVEL_MAX || subtree.#keys <= FULL_LEAF_KEYS) return;
    const leaf = tree.#leafAt(prefix);
    if (tree.#subtrees.has(leaf)) return;
    // A leaf with too many keys is subdivided by a subtree of its own. The depth of `subtree` was fixed when its
    // background build began, from the number of keys at that time, and writes may have added many since. If that
    // number was small, `subtree` consists of a single leaf, and so would subdivide nothing. Queue the overfull leaf
    // again, so that a deeper subtree is built for it.
    if (subtree.level === prefix.level) return void this.#full.push(prefix);
    tree.#subtrees.set(leaf, subtree);
    tree.#keysBelow += subtree.#keys;
    for (const full of subtree.#full.splice(0)) this.#full.push(full);
  }

  /**
   * The depth of the Merkle tree's leaves at this prefix of key hashes, which must lie within the tree's partition. The
   * depth is not the same everywhere: a leaf with too many keys is subdivided by a further tree, whose leaves are
   * deeper.
   */
  levelAt(prefix: Prefix): number {
    const tree = this.#holderOf(prefix);
    return prefix.level === tree.level ? (tree.#subtrees.get(tree.#leafAt(prefix)) ?? tree).level : tree.level;
  }

  /**
   * The number of keys whose hashes begin with this prefix, which must lie within the tree's partition. For a prefix
   * that is longer than a leaf's, it is the number of keys in that whole leaf.
   */
  keysAt(prefix: Prefix): number {
    const tree = this.#holderOf(prefix);
    const from = tree.#leafAt(prefix);
    let keys = 0;
    for (let leaf = from; leaf < from + tree.#widthOf(prefix); leaf++) keys += tree.#leaves[WORDS * leaf + 2] as number;
    return keys;
  }

  get root(): Sum {
    return this.#root;
  }

  /**
   * Updates the tree for a key whose digest changes from `before` to `after`. {@link NO_DIGEST} stands for a key that
   * is absent, or whose tombstone is being removed.
   */
  changed(hash: bigint, before: bigint, after: bigint): void {
    if (before === after) return;
    const old = before === NO_DIGEST ? NO_SHARE : shareOf(hash, before);
    const now = after === NO_DIGEST ? NO_SHARE : shareOf(hash, after);
    const gained = Number(now !== NO_SHARE) - Number(old !== NO_SHARE);
    this.#add(high32(hash), (now.high - old.high) | 0, (now.low - old.low) | 0, gained, this.#full);
  }

  /**
   * Adds to `sum` the value of the tree node `prefix`, counting only this partition's keys. The prefix must not be
   * longer than those of the leaves.
   */
  addTo(sum: Sum, prefix: Prefix): void {
    if (prefix.level * BITS_PER_LEVEL <= this.partitionBits) return sum.add(this.#root);
    const tree = this.#holderOf(prefix);
    assert(prefix.level <= tree.level, "a node at or above the leaves");
    const from = tree.#leafAt(prefix);
    for (let leaf = from, end = from + tree.#widthOf(prefix); leaf < end; leaf++) {
      sum.addLanes(tree.#leaves[WORDS * leaf] as number, tree.#leaves[WORDS * leaf + 1] as number);
    }
  }

  equals(other: HashTree): boolean {
    if (this.#root.value !== other.#root.value || this.#keys !== other.#keys) return false;
    return this.level !== other.level || this.#leaves.every((lane, i) => lane === other.#leaves[i]);
  }

  /**
   * Updates the Merkle tree for a change of one key, whose hash begins with `hashHigh`. `high` and `low` are the halves
   * of the 64-bit amount by which the key's contribution to the tree's sums has changed. That amount is added to the
   * root and to the key's leaf.
   *
   * `gained` is 1 for a new key, -1 for a removed one, and otherwise 0. A leaf that now has too many keys is appended
   * to `full`.
   */
  #add(hashHigh: number, high: number, low: number, gained: number, full: Prefix[]): void {
    const path = this.level === 0 ? 0 : hashHigh >>> (32 - this.level * BITS_PER_LEVEL);
    const leaf = path & ((1 << this.#leafBits) - 1);
    const at = WORDS * leaf;
    const keys = (this.#leaves[at + 2] as number) + gained;
    this.#leaves[at] = (this.#leaves[at] as number) + high;
    this.#leaves[at + 1] = (this.#leaves[at + 1] as number) + low;
    this.#leaves[at + 2] = keys;
    this.#root.addLanes(high, low);
    this.#keys += gained;
    const subtree = this.#subtrees.size > 0 ? this.#subtrees.get(leaf) : undefined;
    if (subtree !== undefined) {
      this.#keysBelow += gained;
      subtree.#add(hashHigh, high, low, gained, full);
    } else if (gained === 1 && keys === FULL_LEAF_KEYS + 1 && this.level < LEVEL_MAX) {
      full.push({ level: this.level, path });
    }
  }

  /**
   * The tree that contains the node `prefix`: this tree, or one of its nested subtrees. For a prefix below all leaves,
   * it is the deepest tree above that prefix.
   */
  #holderOf(prefix: Prefix): HashTree {
    const subtree = prefix.level > this.level ? this.#subtrees.get(this.#leafAt(prefix)) : undefined;
    return subtree === undefined ? this : subtree.#holderOf(prefix);
  }

  /**
   * The index of the first leaf below the prefix. If the prefix is deeper than the leaves, it is the leaf that contains
   * it.
   */
  #leafAt({ level, path }: Prefix): number {
    return Math.floor(path * 2 ** ((this.level - level) * BITS_PER_LEVEL)) % 2 ** this.#leafBits;
  }

  #widthOf({ level }: Prefix): number {
    return 2 ** (Math.max(0, this.level - level) * BITS_PER_LEVEL);
  }
}
