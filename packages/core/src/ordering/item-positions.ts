/**
 * The order of ranges and scans. An item's position is its *group*, the upper 16 bits of its hash, and then its id. So
 * the items of one key follow each other by their sort keys, and the order is the same with any number of partitions.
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

/** The position has the part of the hash that depends on the key alone, so the id is hashed only once. */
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

/** One of `total` runs of groups: a partition, a segment of a scan, or a single group. */
export function spanOfPart(index: number, total = GROUPS): Span {
  const startOf = (part: number): Uint8Array => {
    const group = Math.ceil((part * GROUPS) / total);
    return group < GROUPS ? Uint8Array.of(group >>> 8, group) : Uint8Array.of(0xff, 0xff, 0xff);
  };
  return { from: startOf(index), to: startOf(index + 1), reverse: false };
}

/** Which of `total` such runs has the key with this hash. */
export function partOfHash(hash: bigint, total: number): number {
  return partitionOfGroup(groupOfHash(hash), total);
}

/** The first and the last group that have positions in the span. */
export function groupsOf({ from, to }: Span): { readonly first: number; readonly last: number } {
  return { first: groupAt(from), last: groupAt(to) - (to.length > GROUP_BYTES ? 0 : 1) };
}

/** In an ordered bucket: the cut behind all items of the position's key. */
export function behindKey(position: Uint8Array): Uint8Array {
  return spanUnder(position.subarray(0, GROUP_BYTES + sortStartOf(idAt(position)))).to;
}

/** The prefix of a plain bucket is also the beginning of ids of other kinds. */
export function isUnder(id: Uint8Array, prefix: Uint8Array): boolean {
  return startsWith(id, prefix) && kindOfId(id) === kindOfId(prefix);
}
