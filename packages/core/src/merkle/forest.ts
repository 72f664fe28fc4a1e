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
 * A tree that is being built from pages of an index scan, for a partition or for the keys below one node. Keys of
 * earlier pages are in the tree, and writes change them there.
 */
class Build {
  #tree: HashTree | undefined;
  #scanned: { readonly hash: bigint; readonly digest: bigint }[] = [];
  /** By key hash, the digest after the latest write since this page began. */
  readonly #written = new Map<bigint, bigint>();
  readonly #range: { from: bigint; to: bigint };
  #pageFrom: bigint;

  /** `sharedBits`: as `partitionBits` of the tree. `expected`: the number of keys, for a scan of several pages. */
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

  /** Ends the page before the hash `next`. Without it, the scan is complete. */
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
    return [...this.#trees.values()].reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  /** Whether the partition has a tree that can be relied on. */
  has(partition: number): boolean {
    return this.#trees.has(partition);
  }

  /**
   * Updates the trees for a write, in the same step as the store's batch. {@link NO_DIGEST}: the key has no state that
   * counts, before or after. Returns the partition's tree, if it has one.
   */
  changed(partition: number, hash: bigint, before: bigint, after: bigint): HashTree | undefined {
    const tree = this.#trees.get(partition);
    tree?.changed(hash, before, after);
    if (this.#builds.size > 0) this.#builds.get(partition)?.changed(hash, before, after);
    return tree;
  }

  /**
   * Begins to build the partition's tree, in the same step as the index scan begins: writes from now on replace what
   * the scan finds. With `node`, only the keys below that node of the existing tree are scanned.
   */
  begin(partition: number, node?: Prefix): void {
    const sharedBits = node === undefined ? this.partitionBits : node.level * BITS_PER_LEVEL;
    const expected = node === undefined ? this.keysOf(partition) : this.treeOf(partition).keysAt(node);
    this.#builds.set(partition, new Build(sharedBits, expected, node));
  }

  /** Adds a key that the index scan found. */
  found(partition: number, hash: bigint, digest: bigint): void {
    if (digest !== NO_DIGEST) this.#buildOf(partition).found(hash, digest);
  }

  /** The index scan pauses, and will go on at the hash `next`. */
  pause(partition: number, next: bigint): void {
    this.#buildOf(partition).endPage(next);
  }

  /**
   * The index scan is complete: the new tree replaces the old one, or goes below its full leaf. Returns false if the old one differed, which means
   * that it had been wrong.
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

  /** The sum over all keys with the prefix in `partitions`, which all have a tree. */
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

  /** The partition must have a tree. */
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
