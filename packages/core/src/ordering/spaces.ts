/** The first byte of an entry says which *space* of the order it belongs to. Their layouts are in docs/formats/order.md. */
import { equalBytes } from "../base/bytes.js";
import { keyStartOf, slashOf } from "../base/key-id.js";

export const spaces = { build: 0, item: 1, name: 2, index: 3, due: 4, open: 5, dead: 6, feed: 7 } as const;

/**
 * Space, bucket, slash and a byte for the kind of key; then `gap` bytes for the caller to fill; then the rest of the id.
 * The gap begins at {@link gapOf}. `id` may be the beginning of one.
 */
export function bucketEntry(space: number, id: Uint8Array, gap = 0): Uint8Array {
  const slash = slashOf(id);
  const keyStart = keyStartOf(id, slash);
  const shift = slash + 3 + gap - keyStart;
  const entry = new Uint8Array(id.length + shift);
  entry[0] = space;
  // Loops, because a view of a short array costs more than its bytes.
  for (let at = 0; at < keyStart; at++) entry[at + 1] = id[at] as number;
  for (let at = keyStart; at < id.length; at++) entry[at + shift] = id[at] as number;
  return entry;
}

export function gapOf(id: Uint8Array): number {
  return slashOf(id) + 3;
}

/** The reverse of {@link bucketEntry}. */
export function idInBucketEntry(entry: Uint8Array, gap = 0): Uint8Array {
  const slash = slashOf(entry) - 1;
  const keyStart = entry[slash + 2] === 0 ? slash + 1 : slash + 2;
  const shift = slash + 3 + gap - keyStart;
  const id = new Uint8Array(entry.length - shift);
  for (let at = 0; at < id.length; at++) id[at] = entry[at + (at < keyStart ? 1 : shift)] as number;
  return id;
}

/** Up to so many, comparing each pair takes less time than a set. */
const FEW = 32;

/** For the entries of one record. They are few, unless an index has one for each element of a list. */
export function without(entries: readonly Uint8Array[], others: readonly Uint8Array[]): readonly Uint8Array[] {
  if (others.length === 0) return entries;
  if (Math.min(entries.length, others.length) <= FEW)
    return entries.filter((entry) => !others.some((other) => equalBytes(entry, other)));
  const known = new Set(others.map(entryText));
  return entries.filter((entry) => !known.has(entryText(entry)));
}

/** An entry as the key of a map. It is not UTF-8, so decoding would give different entries the same text. */
export function entryText(entry: Uint8Array): string {
  return entry.join();
}
