/**
 * Encodes and searches the entries of the journal. Each is a key's hash and a receipt, whose first bytes are the ID of
 * its write (design/formats/journal.md).
 */
import { low32, MalformedError, Reader, u32At, u64At, uvarintBytes, type Writer } from "../base/bytes.js";
import { noText } from "../base/no-text.js";
import type { ReceiptKind } from "../wire/receipt-messages.js";

export const ID_BYTES: Readonly<Record<ReceiptKind, number>> = { dot: 16, ballot: 8, answer: 8 };
const HASH_BYTES = 8;

export interface JournalEntry {
  readonly keyHash: bigint;
  readonly receipt: Uint8Array;
}

export function writeEntry(writer: Writer, { keyHash, receipt }: JournalEntry): void {
  writer.u64(keyHash);
  writer.blob(receipt);
}

export function sizeOfEntries(entries: readonly JournalEntry[]): number {
  let bytes = 0;
  for (const { receipt } of entries) bytes += HASH_BYTES + uvarintBytes(receipt.length) + receipt.length;
  return bytes;
}

/**
 * Decodes the entries of a journal record, each a key's hash and a receipt. The receipts are views of `bytes`.
 *
 * @throws MalformedError if an entry is truncated, or its receipt is too short to contain a write's ID
 */
export function entriesIn(kind: ReceiptKind, bytes: Uint8Array): JournalEntry[] {
  const entries: JournalEntry[] = [];
  walk(kind, bytes, (at, from, end) => entries.push({ keyHash: u64At(bytes, at), receipt: bytes.subarray(from, end) }));
  return entries;
}

/**
 * The number of possible fingerprints. A fingerprint is a 30-bit hash of a key and the ID of a write, by which the
 * journal indexes receipts.
 */
export const FINGERPRINTS = 2 ** 30;

/**
 * The hash by which the journal indexes a receipt, made of the key's hash and the write's ID. It has 30 bits, so that
 * V8 stores it as a small integer. `id` may also be a whole receipt, which begins with that ID.
 */
export function fingerprintOf(kind: ReceiptKind, keyHash: bigint, id: Uint8Array): number {
  return mixed(low32(keyHash), id, 0, ID_BYTES[kind]);
}

/**
 * Computes the fingerprint of each receipt in the encoded journal entries `bytes`: the hash by which the journal
 * indexes that receipt.
 *
 * @throws MalformedError if an entry is truncated, or its receipt is too short to contain a write's ID
 */
export function fingerprintsIn(kind: ReceiptKind, bytes: Uint8Array): number[] {
  const fingerprints: number[] = [];
  walk(kind, bytes, (at, from) => fingerprints.push(mixed(u32At(bytes, at + 4), bytes, from, ID_BYTES[kind])));
  return fingerprints;
}

/**
 * Searches the encoded journal entries `bytes` for the receipts of this key and this write's `id`, and returns copies
 * of them.
 */
export function receiptsIn(kind: ReceiptKind, bytes: Uint8Array, keyHash: bigint, id: Uint8Array): Uint8Array[] {
  const found: Uint8Array[] = [];
  walk(kind, bytes, (at, from, end) => {
    for (let i = ID_BYTES[kind] - 1; i >= 0; i--) if (bytes[from + i] !== id[i]) return;
    if (u64At(bytes, at) === keyHash) found.push(new Uint8Array(bytes.subarray(from, end)));
  });
  return found;
}

/**
 * Calls `visit` for each encoded journal entry, with three offsets: of the entry, of the start of its receipt, and of
 * the receipt's end.
 */
function walk(kind: ReceiptKind, bytes: Uint8Array, visit: (at: number, from: number, end: number) => unknown): void {
  const reader = new Reader(noText, bytes);
  for (let at = 0; at < bytes.length;) {
    reader.moveTo(Math.min(at + HASH_BYTES, bytes.length), bytes.length);
    const size = reader.count();
    if (size < ID_BYTES[kind]) throw new MalformedError("a receipt without an id");
    const from = bytes.length - reader.remaining;
    visit(at, from, from + size);
    at = from + size;
  }
}

function mixed(seed: number, bytes: Uint8Array, from: number, size: number): number {
  let hash = seed;
  for (let at = from; at < from + size; at += 4) {
    hash = Math.imul(hash ^ u32At(bytes, at), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return Math.imul(hash, 0x85ebca6b) >>> 2;
}
