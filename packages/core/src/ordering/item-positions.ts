/**
 * The order in which range queries and scans return items. An item's *position* is a byte string: its *group*, which is
 * the upper 16 bits of its hash, followed by its id. So the items of one key are adjacent and sorted by their sort
 * keys, and the order is the same with any number of partitions.
 */
import { high32, joined, low32, startsWith } from "../base/bytes.js";
import { kindOfId, sortStartOf, type KeyId } from "../base/key-id.js";
import type { Primitives } from "../base/primitives.js";
import { spanUnder, type Span } from "./span.js";

const GROUPS = 0x1_0000;
export const GROUP_BYTES = 2;

export function groupOfHash(hash: bigint): number {
  return high32(hash) >>> 16;
}

export function positionOf(hash: bigint, id: Uint8Array): Uint8Array {
  return positionIn(groupOfHash(hash), id);
}

export function positionIn(group: number, id: Uint8Array): Uint8Array {
  const position = new Uint8Array(GROUP_BYTES + id.length);
  position[0] = group >>> 8;
  position[1] = group;
  position.set(id, GROUP_BYTES);
  return position;
}

export function groupAt(position: Uint8Array): number {
  return ((position[0] ?? 0) << 8) | (position[1] ?? 0);
}

export function idAt(position: Uint8Array): Uint8Array {
  return position.subarray(GROUP_BYTES);
}

/**
 * The id, hash and partition of the item at a position of a scan. An item's hash normally takes two hash computations:
 * one of its key for the upper 16 bits, and one of its whole id for the rest. But the position begins with those 16
 * bits, so one computation is enough here.
 */
export function keyAt(primitives: Primitives, partitions: number, position: Uint8Array): KeyId {
  const group = groupAt(position);
  const id = idAt(position);
  const whole = primitives.hash64(id);
  const hash = joined((group << 16) | (high32(whole) & 0xffff), low32(whole));
  return { id, hash, partition: partitionOfGroup(group, partitions) };
}

export function partitionOfGroup(group: number, partitions: number): number {
  return Math.floor((group * partitions) / GROUPS);
}

/**
 * Divides the scan order into `total` equal parts by the upper 16 bits of the key hashes, and returns the range of
 * positions in the part `index`. Depending on `total`, a part is a partition, a segment of a parallel scan, or by
 * default a single value of those 16 bits.
 */
export function spanOfPart(index: number, total = GROUPS): Span {
  const startOf = (part: number): Uint8Array => {
    const group = Math.ceil((part * GROUPS) / total);
    return group < GROUPS ? Uint8Array.of(group >>> 8, group) : Uint8Array.of(0xff, 0xff, 0xff);
  };
  return { from: startOf(index), to: startOf(index + 1), reverse: false };
}

/**
 * The index of the part that contains the key with this hash, if the scan order is divided into `total` equal parts as
 * in {@link spanOfPart}.
 */
export function partOfHash(hash: bigint, total: number): number {
  return partitionOfGroup(groupOfHash(hash), total);
}

/** The first and the last *group* (the upper 16 bits of a key's hash) that the span of item positions reaches into. */
export function groupsOf({ from, to }: Span): { readonly first: number; readonly last: number } {
  return { first: groupAt(from), last: groupAt(to) - (to.length > GROUP_BYTES ? 0 : 1) };
}

/** For the position of an item in an ordered bucket: a bound that lies just after all items with the same key. */
export function behindKey(position: Uint8Array): Uint8Array {
  return spanUnder(position.subarray(0, GROUP_BYTES + sortStartOf(idAt(position)))).to;
}

/**
 * Whether an id begins with `prefix`, and is of the same kind of key. The second test is needed because a plain key has
 * no byte for its kind, so the prefix `bucket/` also begins the ids of all other kinds.
 */
export function isUnder(id: Uint8Array, prefix: Uint8Array): boolean {
  return startsWith(id, prefix) && kindOfId(id) === kindOfId(prefix);
}
