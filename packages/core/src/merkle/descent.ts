/**
 * The initiating side of a comparison of two Merkle trees. Starting at the root, it descends only where the nodes' sums
 * (their hash values) differ, down to the keys that differ (Dynamo §4.7). With d differing keys this costs O(d ·
 * depth), however many keys there are. It goes depth first, which keeps the list of unvisited tree nodes short.
 */
import type { Forest } from "./forest.js";
import type { HashTree } from "./hash-tree.js";
import type { PartitionSet } from "./partition-set.js";
import { childOf, FANOUT, LEVEL_MAX, partitionsUnder, ROOT, topLevel, type Prefix } from "./prefix.js";
import { NO_DIGEST } from "./sum.js";

/**
 * A request to the other replica about a Merkle tree node that differs. It asks for the keys below the node if `keys`
 * is true, and otherwise for the sums (hash values) of its children.
 */
export interface TreeQuery extends Prefix {
  readonly keys: boolean;
}

export interface KeyDigest {
  readonly hash: bigint;
  readonly digest: bigint;
}

export type NodeAnswer =
  | { readonly kind: "children"; readonly sums: readonly bigint[] }
  | { readonly kind: "keys"; readonly keys: readonly KeyDigest[] };

/** The other replica's keys, with their digests, below a Merkle tree node that differs. */
export interface DifferingLeaf {
  readonly prefix: Prefix;
  readonly theirs: readonly KeyDigest[];
}

/** A key that differs. A digest is {@link NO_DIGEST} where that side has no state of the key. */
export interface Difference {
  readonly hash: bigint;
  readonly mine: bigint;
  readonly theirs: bigint;
}

/** The most Merkle tree nodes that one message asks about. */
export const QUESTIONS_AT_ONCE = 64;
/**
 * The most keys that the response for one Merkle tree node lists. Any further keys are left to a later round of
 * anti-entropy.
 */
export const LISTED_KEYS_MAX = 16_384;

/**
 * The most keys that are listed for one node of a Merkle tree that has overfull leaves. (Leaves become overfull when
 * one key of an ordered bucket has many items.) For a tree node with more keys, the response has the hash values of its
 * children instead, so that all responses fit into one message.
 */
const ITEMS_LISTED_MAX = 2_048;

export class Descent {
  readonly #waiting: Prefix[] = [ROOT];
  #asked: readonly TreeQuery[] = [];
  /** Part of the tree was skipped, because the hash tree of a partition was discarded during the exchange. */
  isIncomplete = false;

  constructor(
    readonly forest: Forest,
    readonly partitions: PartitionSet,
  ) {}

  /** The next tree nodes to ask the other replica about. Empty when the comparison is complete. */
  next(): readonly TreeQuery[] {
    const questions: TreeQuery[] = [];
    while (questions.length < QUESTIONS_AT_ONCE) {
      const prefix = this.#waiting.pop();
      if (prefix === undefined) break;
      if (this.#canDescend(prefix)) questions.push({ ...prefix, keys: isLeaf(this.forest, prefix) });
    }
    this.#asked = questions;
    return questions;
  }

  /**
   * Takes the other replica's responses to the queries from {@link next}, in the same order, and queues the children
   * that differ. Returns the leaves that differ, or undefined if the responses do not match the queries.
   */
  answer(nodes: readonly NodeAnswer[]): readonly DifferingLeaf[] | undefined {
    if (nodes.length !== this.#asked.length) return undefined;
    const leaves: DifferingLeaf[] = [];
    for (const [index, prefix] of this.#asked.entries()) {
      const node = nodes[index];
      if (node?.kind === "keys") leaves.push({ prefix, theirs: node.keys });
      else if (node === undefined || prefix.level === LEVEL_MAX) return undefined;
      else this.#compare(prefix, node.sums);
    }
    return leaves;
  }

  #canDescend(prefix: Prefix): boolean {
    const can = hasTrees(this.forest, this.partitions, prefix);
    if (!can) this.isIncomplete = true;
    return can;
  }

  #compare(prefix: Prefix, theirs: readonly bigint[]): void {
    if (!this.#canDescend(prefix)) return;
    // If this tree node is a leaf in the local Merkle tree, there are no local hash values for its children to
    // compare with, so treat all children as different.
    const isUnknown = isLeaf(this.forest, prefix);
    for (const [index, sum] of theirs.entries()) {
      const child = childOf(prefix, index);
      if (isUnknown || this.forest.sum(this.partitions, child) !== sum) this.#waiting.push(child);
    }
  }
}

/**
 * Responds to another replica's query about a Merkle tree node. Returns the sums (hash values) of the node's children,
 * or "list" if the caller must list the keys below the node. Returns undefined if the query can't be served now, as
 * when a partition has no tree.
 */
export function answerTo(
  forest: Forest,
  partitions: PartitionSet,
  question: TreeQuery,
): NodeAnswer | "list" | undefined {
  if (!hasTrees(forest, partitions, question)) return undefined;
  const tree = treeAt(forest, question);
  const isLong =
    tree !== undefined &&
    question.level < LEVEL_MAX &&
    (tree.hasSubtrees || tree.hasFullLeaves) &&
    tree.keysAt(question) > ITEMS_LISTED_MAX;
  // Refuse to list the keys of a leaf that has too many. The leaf is about to be subdivided by a subtree, into which
  // a later comparison can descend.
  if (isLeaf(forest, question)) return isLong ? undefined : "list";
  if (question.keys && !isLong) return tree === undefined ? undefined : "list";
  const sums = Array.from({ length: FANOUT }, (_, index) => forest.sum(partitions, childOf(question, index)));
  return { kind: "children", sums };
}

/** The keys that differ between two lists of all keys with one prefix. */
export function differencesOf(mine: readonly KeyDigest[], theirs: readonly KeyDigest[]): Difference[] {
  const here = new Map(mine.map(({ hash, digest }) => [hash, digest]));
  const there = new Map(theirs.map(({ hash, digest }) => [hash, digest]));
  const differences: Difference[] = [];
  for (const [hash, digest] of here) {
    const other = there.get(hash) ?? NO_DIGEST;
    if (other !== digest) differences.push({ hash, mine: digest, theirs: other });
  }
  for (const [hash, digest] of there) {
    if (!here.has(hash) && digest !== NO_DIGEST) differences.push({ hash, mine: NO_DIGEST, theirs: digest });
  }
  return differences;
}

/**
 * Whether this node has a Merkle tree for each of the compared `partitions` that lies under the tree node `prefix`.
 * Also false if that tree node lies within a partition that is not being compared, which only a faulty member would ask
 * about.
 */
function hasTrees(forest: Forest, partitions: PartitionSet, prefix: Prefix): boolean {
  const { from, to } = partitionsUnder(prefix, forest.partitionBits);
  if (from === to && !partitions.has(from)) return false;
  for (let partition = from; partition <= to; partition++) {
    if (partitions.has(partition) && !forest.has(partition)) return false;
  }
  return true;
}

/** Whether the prefix is a leaf of this replica's Merkle tree, or lies below one. */
function isLeaf(forest: Forest, prefix: Prefix): boolean {
  return prefix.level >= (treeAt(forest, prefix)?.levelAt(prefix) ?? Infinity);
}

/**
 * Returns the Merkle tree of the partition that contains the tree node `prefix`, which stands for all keys whose hashes
 * begin with certain bits. Undefined if that node is so near the root that its keys belong to several partitions.
 */
function treeAt(forest: Forest, prefix: Prefix): HashTree | undefined {
  if (prefix.level < topLevel(forest.partitionBits)) return undefined;
  return forest.treeOf(partitionsUnder(prefix, forest.partitionBits).from);
}
