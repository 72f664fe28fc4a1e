/** The entries of the journal: a key's hash and a receipt, whose bytes begin with its id (docs/formats/journal.md). */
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

/** @throws MalformedError */
export function entriesIn(kind: ReceiptKind, bytes: Uint8Array): JournalEntry[] {
  const entries: JournalEntry[] = [];
  walk(kind, bytes, (at, from, end) => entries.push({ keyHash: u64At(bytes, at), receipt: bytes.subarray(from, end) }));
  return entries;
}

/** All fingerprints are below this. */
export const FINGERPRINTS = 2 ** 30;

/** 30 bits of key and id, so that V8 keeps it as a small integer. `id` may be a whole receipt. */
export function fingerprintOf(kind: ReceiptKind, keyHash: bigint, id: Uint8Array): number {
  return mixed(low32(keyHash), id, 0, ID_BYTES[kind]);
}

/** @throws MalformedError */
export function fingerprintsIn(kind: ReceiptKind, bytes: Uint8Array): number[] {
  const fingerprints: number[] = [];
  walk(kind, bytes, (at, from) => fingerprints.push(mixed(u32At(bytes, at + 4), bytes, from, ID_BYTES[kind])));
  return fingerprints;
}

/** Copies of the key's receipts with this id. */
export function receiptsIn(kind: ReceiptKind, bytes: Uint8Array, keyHash: bigint, id: Uint8Array): Uint8Array[] {
  const found: Uint8Array[] = [];
  walk(kind, bytes, (at, from, end) => {
    for (let i = ID_BYTES[kind] - 1; i >= 0; i--) if (bytes[from + i] !== id[i]) return;
    if (u64At(bytes, at) === keyHash) found.push(new Uint8Array(bytes.subarray(from, end)));
  });
  return found;
}

/** `visit` gets the offsets of an entry, and of its receipt's beginning and end. */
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
