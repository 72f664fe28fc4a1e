/**
 * The hash trees of the partitions that this node holds (Dynamo §4.7). They are built from the store's index and
 * updated with every write. A tree is never written to disk: its digests are stored in the same batches as the values,
 * so tree and data cannot disagree after a crash (known disaster 24).
 */
import { assert } from "../base/assert.js";
import { HashTree } from "./hash-tree.js";
import type { PartitionSet } from "./partition-set.js";
import { BITS_PER_LEVEL, hashesUnder, partitionsUnder, ROOT, type Prefix } from "./prefix.js";
import { NO_DIGEST, Sum } from "./sum.js";

/**
 * A Merkle tree that is being built while writes continue. It covers a partition, or the keys below one tree node. The
 * keys come from a scan of the store's index, page by page in the order of their hashes.
 *
 * Keys of finished pages are in the tree already, so a write of such a key updates the tree. A write of a key that the
 * scan has not finished with is remembered until the current page ends, and overrides what the scan found for that key.
 */
class Build {
  #tree: HashTree | undefined;
  #scanned: { readonly hash: bigint; readonly digest: bigint }[] = [];
  /**
   * The tree is built from a paged scan of the store's index. These are the keys that were written since the current
   * page began: for each key hash, the digest after its latest write.
   */
  readonly #written = new Map<bigint, bigint>();
  readonly #range: { from: bigint; to: bigint };
  #pageFrom: bigint;

  /**
   * Prepares to build a Merkle tree from a scan of the store's index, which returns the keys in pages. `sharedBits` is
   * the number of leading bits that all key hashes in the tree share. `expected` is the estimated number of keys, which
   * sizes the tree if they do not all come in the first page. `node` restricts the scan to the keys below that tree
   * node.
   */
  constructor(
    readonly sharedBits: number,
    readonly expected: number,
    readonly node: Prefix | undefined,
  ) {
    this.#range = hashesUnder(node ?? ROOT);
    this.#pageFrom = this.#range.from;
  }

  found(hash: bigint, digest: bigint): void {
    this.#scanned.push({ hash, digest });
  }

  changed(hash: bigint, before: bigint, after: bigint): void {
    if (hash < this.#range.from || hash > this.#range.to) return;
    if (hash < this.#pageFrom) this.#tree?.changed(hash, before, after);
    else this.#written.set(hash, after);
  }

  /**
   * Ends a page of the index scan from which the Merkle tree is built, and adds the page's keys to the tree. `next` is
   * the first key hash of the following page, and is left out when the scan is complete.
   */
  endPage(next = this.#range.to + 1n): HashTree {
    const keys = Math.max(next <= this.#range.to ? this.expected : 0, this.#scanned.length + this.#written.size);
    const tree = (this.#tree ??= new HashTree(this.sharedBits, HashTree.levelFor(keys, this.sharedBits)));
    for (const { hash, digest } of this.#scanned) if (!this.#written.has(hash)) tree.changed(hash, NO_DIGEST, digest);
    for (const [hash, digest] of this.#written) if (hash < next) tree.changed(hash, NO_DIGEST, digest);
    this.#written.clear();
    this.#scanned = [];
    this.#pageFrom = next;
    return tree;
  }
}

export class Forest {
  readonly #trees = new Map<number, HashTree>();
  readonly #builds = new Map<number, Build>();

  /** `partitionBits`: the number of partitions is 2 to this power. */
  constructor(readonly partitionBits: number) {}

  get memoryBytes(): number {
    return this.#trees.values().reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  /** Whether the partition has a complete Merkle tree, which has not been discarded as possibly wrong. */
  has(partition: number): boolean {
    return this.#trees.has(partition);
  }

  /**
   * Updates the partition's Merkle tree, and any that is being built, for a write that changes a key's digest from
   * `before` to `after`. Call it in the same synchronous step that hands the write to the store. {@link NO_DIGEST}
   * stands for a key that is absent, or whose tombstone is being removed. Returns the partition's tree, if it has one.
   */
  changed(partition: number, hash: bigint, before: bigint, after: bigint): HashTree | undefined {
    const tree = this.#trees.get(partition);
    tree?.changed(hash, before, after);
    if (this.#builds.size > 0) this.#builds.get(partition)?.changed(hash, before, after);
    return tree;
  }

  /**
   * Begins to build the partition's Merkle tree. Call it in the same synchronous step in which the scan of the store's
   * index begins, because writes from now on override what the scan finds. With `node`, only a subtree is built, for
   * the keys below that node of the existing tree.
   */
  begin(partition: number, node?: Prefix): void {
    const sharedBits = node === undefined ? this.partitionBits : node.level * BITS_PER_LEVEL;
    const expected = node === undefined ? this.keysOf(partition) : this.treeOf(partition).keysAt(node);
    this.#builds.set(partition, new Build(sharedBits, expected, node));
  }

  /**
   * Adds a key to the Merkle tree that is being built for the partition. The scan of the store's index calls this for
   * each key that it finds.
   */
  found(partition: number, hash: bigint, digest: bigint): void {
    if (digest !== NO_DIGEST) this.#buildOf(partition).found(hash, digest);
  }

  /**
   * Reports that the scan of the store's index, from which the partition's new Merkle tree is built, has finished a
   * page. The scan will continue at the key hash `next`.
   */
  pause(partition: number, next: bigint): void {
    this.#buildOf(partition).endPage(next);
  }

  /**
   * Completes the Merkle tree that was being built for the partition, after the scan of the store's index has ended.
   * The new tree replaces the partition's old one. If it was built only for the keys of one overfull leaf, it becomes
   * that leaf's subtree instead. Returns false if the old tree disagrees with the scan, which means that the old tree
   * was wrong.
   */
  finish(partition: number): boolean {
    const build = this.#buildOf(partition);
    const tree = build.endPage();
    const before = this.#trees.get(partition);
    this.#builds.delete(partition);
    if (build.node !== undefined) return this.#graft(this.treeOf(partition), build.node, tree);
    this.#trees.set(partition, tree);
    return before === undefined || before.equals(tree);
  }

  /** Discards the partition's tree, because it may be wrong, and a build in progress. */
  forget(partition: number): void {
    this.#trees.delete(partition);
    this.#builds.delete(partition);
  }

  isBuilding(partition: number): boolean {
    return this.#builds.has(partition);
  }

  isCrowded(partition: number): boolean {
    return this.#trees.get(partition)?.isCrowded ?? false;
  }

  hasFullLeaves(partition: number): boolean {
    return this.#trees.get(partition)?.hasFullLeaves ?? false;
  }

  keysOf(partition: number): number {
    return this.#trees.get(partition)?.keys ?? 0;
  }

  root(partition: number): bigint | undefined {
    return this.#trees.get(partition)?.root.value;
  }

  /**
   * The value of the Merkle tree node `prefix`: the sum over all keys with that hash prefix in the given `partitions`.
   * All of these must have a tree.
   */
  sum(partitions: PartitionSet, prefix: Prefix): bigint {
    const sum = new Sum();
    const { from, to } = partitionsUnder(prefix, this.partitionBits);
    for (let partition = from; partition <= to; partition++) {
      if (partitions.has(partition)) this.#trees.get(partition)?.addTo(sum, prefix);
    }
    return sum.value;
  }

  #graft(tree: HashTree, node: Prefix, subtree: HashTree): boolean {
    const sum = new Sum();
    tree.addTo(sum, node);
    if (sum.value !== subtree.root.value) return false;
    tree.graft(node, subtree);
    return true;
  }

  /** The partition's Merkle tree, which must exist. */
  treeOf(partition: number): HashTree {
    const tree = this.#trees.get(partition);
    assert(tree !== undefined, "the partition has a hash tree");
    return tree;
  }

  #buildOf(partition: number): Build {
    const build = this.#builds.get(partition);
    assert(build !== undefined, "a build was begun");
    return build;
  }
}
