/**
 * Stores the entries of the sorted index as keys of LMDB. LMDB has no checksums and allows only short keys, so each
 * key's value holds a checksum, and the rest of a long entry.
 */
import { createHash } from "node:crypto";
import { compareBytes, contains, type Span } from "@kvorum/core";
import type { RangeOptions } from "lmdb";
import type { KeyedWrite } from "./group.js";
import { after, ORDER_SPACE } from "./lmdb-keys.js";

/**
 * How many bytes of an entry of the sorted index are stored in its LMDB key, whose length is limited: its *head*. For a
 * longer entry, the key has the head and a hash of the whole entry, and the value has the remaining bytes.
 */
const HEAD_BYTES = 1900;
const CHECK_BYTES = 4;

export function entryKey(entry: Uint8Array): Buffer {
  const head = headOf(entry);
  return entry.length <= HEAD_BYTES ? head : Buffer.concat([head, createHash("sha256").update(entry).digest()]);
}

export function entryValue(entry: Uint8Array): Buffer {
  const value = Buffer.concat([Buffer.alloc(CHECK_BYTES), entry.subarray(HEAD_BYTES)]);
  value.writeInt32BE(checkOf(entry));
  return value;
}

/**
 * The range of LMDB keys that contains all entries of the sorted index between `from` and `to`. It may contain others
 * too, because the key of a long entry has only the entry's first `HEAD_BYTES` bytes, followed by a hash.
 */
export function keysOf({ from, to }: Span): [from: Buffer, end: Buffer] {
  return [headOf(from), to.length > HEAD_BYTES ? after(headOf(to)) : headOf(to)];
}

/**
 * The first `limit` entries of the sorted index in the range `span`, from LMDB (`stored`) and from the writes in the
 * span's key range that are not committed yet (`uncommitted`). Undefined if an entry is damaged.
 */
export function firstEntries(
  span: Span,
  limit: number,
  stored: (range: RangeOptions) => Iterable<KeyedWrite | "unreadable">,
  uncommitted: readonly KeyedWrite[],
): Uint8Array[] | undefined {
  const [from, end] = keysOf(span);
  const replaced = new Set(uncommitted.map(({ key }) => key.toString("latin1")));
  const entries: Uint8Array[] = [];
  const take = ({ key, value }: KeyedWrite): boolean => {
    if (value === undefined) return true;
    const entry = new Uint8Array(Buffer.concat([key.subarray(1, 1 + HEAD_BYTES), value.subarray(CHECK_BYTES)]));
    if (contains(span, entry)) entries.push(entry);
    return entryValue(entry).equals(value);
  };
  const range = span.reverse ? { start: end, end: from, reverse: true, inclusiveEnd: true } : { start: from, end };
  for (const found of stored(range)) {
    if (found === "unreadable") return undefined;
    // The LMDB key of a long entry is its start (its head) and a hash, so entries with the same head are stored in the
    // order of their hashes. The scan therefore goes on beyond `limit` until the head changes, and the entries are
    // sorted afterwards.
    const last = entries.length < limit ? undefined : entries.at(-1);
    if (last !== undefined && !headOf(last).equals(found.key.subarray(0, 1 + HEAD_BYTES))) break;
    if (!replaced.has(found.key.toString("latin1")) && !take(found)) return undefined;
  }
  uncommitted.forEach(take);
  return entries.sort((a, b) => (span.reverse ? compareBytes(b, a) : compareBytes(a, b))).slice(0, limit);
}

function headOf(entry: Uint8Array): Buffer {
  return Buffer.concat([Uint8Array.of(ORDER_SPACE), entry.subarray(0, HEAD_BYTES)]);
}

/**
 * An entry's checksum, by FNV-1a. It is computed here, because for so few bytes a call into a library would take
 * longer.
 */
function checkOf(entry: Uint8Array): number {
  return entry.reduce((hash, byte) => Math.imul(hash ^ byte, 0x0100_0193), 0x811c_9dc5 | 0);
}
