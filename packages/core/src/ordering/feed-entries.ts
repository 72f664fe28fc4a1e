/**
 * The part of the sorted index called `feed`. For each bucket that a link or a subscription follows, it lists the records in
 * the order of their last change (design/formats/order.md).
 */
import { high32, low32, u32At, u64At } from "../base/bytes.js";
import { slashOf } from "../base/key-id.js";
import { bucketEntry, gapOf, idInBucketEntry, spaces } from "./spaces.js";
import type { Span } from "./span.js";

/**
 * A change feed's entry in the sorted index is a key's id with three fields inserted after the bucket's name: the
 * sequence number (12 bytes), the record's digest (8) and its size (4). `DIGEST` and `BYTES` are the offsets of the
 * last two, and `GAP` is the size of the gap that all three take in the id.
 */
const DIGEST = 12;
const BYTES = 20;
const GAP = 24;

export function feedEntry(id: Uint8Array, number: bigint, digest: bigint, bytes: number): Uint8Array {
  const entry = bucketEntry(spaces.feed, id, GAP);
  let at = gapOf(id);
  for (const word of [Number(number >> 64n), high32(number), low32(number), high32(digest), low32(digest), bytes])
    for (let shift = 24; shift >= 0; shift -= 8) entry[at++] = word >>> shift;
  return entry;
}

export function feedIn(entry: Uint8Array): { id: Uint8Array; number: bigint; digest: bigint; bytes: number } {
  const at = slashOf(entry) + 2;
  return {
    id: idInBucketEntry(entry, GAP),
    number: (BigInt(u32At(entry, at)) << 64n) | u64At(entry, at + 4),
    digest: u64At(entry, at + DIGEST),
    bytes: u32At(entry, at + BYTES),
  };
}

/**
 * The range of the sorted index that holds a bucket's feed entries with sequence numbers above `after`, up to and
 * including `end`. `prefix` is the common prefix of the bucket's key ids.
 */
export function feedSpan(prefix: Uint8Array, after: bigint, end: bigint): Span {
  return { from: feedEntry(prefix, after + 1n, 0n, 0), to: feedEntry(prefix, end + 1n, 0n, 0), reverse: false };
}
