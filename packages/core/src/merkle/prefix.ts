/**
 * Names the nodes of a Merkle tree by prefixes of key hashes. Each level adds four bits, so a node has 16 children
 * (Dynamo §4.7).
 *
 * A member stores one tree for each partition, and the first bits of a key's hash select the partition. So a short
 * prefix spans several partitions, and no value is stored for it. When two members compare their data, each computes
 * that value by adding up its trees of only those partitions that both own. One value, that of the empty prefix (the
 * root), thus tells whether they agree on all their common partitions.
 */
import { assert } from "../base/assert.js";

export const BITS_PER_LEVEL = 4;
export const FANOUT = 16;
/**
 * The deepest level that a Merkle tree can have. A leaf at that level covers the keys whose hashes share their first 32
 * bits.
 */
export const LEVEL_MAX = 8;

/**
 * Identifies a node of the Merkle tree. The node covers all keys whose hash begins with the `level` × 4 bits in `path`.
 */
export interface Prefix {
  readonly level: number;
  readonly path: number;
}

export const ROOT: Prefix = { level: 0, path: 0 };

export function childOf({ level, path }: Prefix, index: number): Prefix {
  assert(level < LEVEL_MAX && index >= 0 && index < FANOUT, "a child lies within the tree");
  return { level: level + 1, path: path * FANOUT + index };
}

/** The shallowest level of the Merkle tree at which each tree node lies within a single partition. */
export function topLevel(partitionBits: number): number {
  return Math.ceil(partitionBits / BITS_PER_LEVEL);
}

/**
 * The range of partitions that a hash prefix spans, with `to` included. At {@link topLevel} and deeper, that is a
 * single partition.
 */
export function partitionsUnder({ level, path }: Prefix, partitionBits: number): { from: number; to: number } {
  const missing = partitionBits - level * BITS_PER_LEVEL;
  if (missing <= 0) {
    const partition = Math.floor(path / 2 ** -missing);
    return { from: partition, to: partition };
  }
  const from = path * 2 ** missing;
  return { from, to: from + 2 ** missing - 1 };
}

/** The hashes that begin with a prefix, `to` included. */
export function hashesUnder({ level, path }: Prefix): { from: bigint; to: bigint } {
  const shift = BigInt(64 - level * BITS_PER_LEVEL);
  const from = BigInt(path) << shift;
  return { from, to: from + (1n << shift) - 1n };
}

export function isPrefix({ level, path }: Prefix): boolean {
  return level >= 0 && level <= LEVEL_MAX && path >= 0 && path < 2 ** (level * BITS_PER_LEVEL);
}
