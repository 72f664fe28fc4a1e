/**
 * The sorted index is divided into *spaces* for different purposes. An entry's first byte says which space it belongs
 * to. Their layouts are in design/formats/order.md.
 */
import { equalBytes } from "../base/bytes.js";
import { keyStartOf, slashOf } from "../base/key-id.js";

export const spaces = { build: 0, item: 1, name: 2, index: 3, due: 4, open: 5, dead: 6, feed: 7 } as const;

/**
 * Builds an entry of the sorted index for a key's `id`. It consists of the byte for the `space`, the bucket, a slash, a
 * byte for the kind of key, then `gap` bytes for the caller to fill, and then the rest of the id. The gap begins at
 * {@link gapOf}. `id` may also be just a prefix of an id.
 */
export function bucketEntry(space: number, id: Uint8Array, gap = 0): Uint8Array {
  const slash = slashOf(id);
  const keyStart = keyStartOf(id, slash);
  const shift = slash + 3 + gap - keyStart;
  const entry = new Uint8Array(id.length + shift);
  entry[0] = space;
  // Copy with loops, because creating a view of a short array costs more than copying its bytes.
  for (let at = 0; at < keyStart; at++) entry[at + 1] = id[at] as number;
  for (let at = keyStart; at < id.length; at++) entry[at + shift] = id[at] as number;
  return entry;
}

export function gapOf(id: Uint8Array): number {
  return slashOf(id) + 3;
}

/**
 * Extracts a key's id from an entry of the sorted index that {@link bucketEntry} has built. Such an entry has `gap`
 * bytes of other data, such as an expiry time, between the id's bucket and its key. `gap` must be the same as when the
 * entry was built.
 */
export function idInBucketEntry(entry: Uint8Array, gap = 0): Uint8Array {
  const slash = slashOf(entry) - 1;
  const keyStart = entry[slash + 2] === 0 ? slash + 1 : slash + 2;
  const shift = slash + 3 + gap - keyStart;
  const id = new Uint8Array(entry.length - shift);
  for (let at = 0; at < id.length; at++) id[at] = entry[at + (at < keyStart ? 1 : shift)] as number;
  return id;
}

/**
 * `without` finds the index entries that are in one list but not in another. If either list is no longer than this,
 * comparing each pair is faster than building a set.
 */
const FEW = 32;

/**
 * The `entries` that are not among the `others`. It is meant for the index entries of one record, which are few unless
 * a secondary index has one for each element of an array.
 */
export function without(entries: readonly Uint8Array[], others: readonly Uint8Array[]): readonly Uint8Array[] {
  if (others.length === 0) return entries;
  if (Math.min(entries.length, others.length) <= FEW)
    return entries.filter((entry) => !others.some((other) => equalBytes(entry, other)));
  const known = new Set(others.map(entryText));
  return entries.filter((entry) => !known.has(entryText(entry)));
}

/**
 * A string that identifies an entry of the sorted index, for use as the key of a map. Entries are not UTF-8, so
 * decoding them as text could give different entries the same string.
 */
export function entryText(entry: Uint8Array): string {
  return entry.join();
}
