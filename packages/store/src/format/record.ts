/**
 * A record of the log: a head of 64 bytes, the key, the value, and zeros up to a multiple of 16 (design/formats/log.md). The head's checksum covers the
 * key and the record's position, so that a misplaced record is detected. The value has its own checksum: when only the value is damaged, the key is
 * still known.
 */
import type { Hash64 } from "./hash.js";
import { low32 } from "./hash.js";

export const HEAD_BYTES = 64;
export const UNIT_BYTES = 16;

export const kinds = {
  put: 1,
  remove: 2,
  drop: 3,
  putFact: 4,
  removeFact: 5,
  /** The first record of a segment. Its value names the previous segment and that segment's fsynced length. */
  opened: 6,
  /**
   * Compaction writes this in place of a damaged record, so that the key still reads as damaged, and never as absent or
   * as an older value.
   */
  damaged: 7,
  /** Records that the node has been told about all lost records up to here, and has acted on that. */
  heard: 8,
  /** The last record of a segment written by compaction. Everything before it is fsynced, and nothing follows it. */
  sealed: 9,
  /** Like `damaged`, but written in place of a damaged fact. */
  damagedFact: 10,
  /**
   * The changes that a batch makes to the sorted index. Index files do not list this record, and compaction does not
   * copy it, because the sorted index writes those changes into its own files.
   */
  entries: 11,
} as const;

const KIND_MAX = 11;

/**
 * Whether records of this kind are *pinned*: they carry no live data, but must be kept as long as an older segment may
 * hold what they cancel.
 */
export function isPinned(kind: number): boolean {
  return kind === kinds.remove || kind === kinds.drop || kind === kinds.removeFact || kind === kinds.heard;
}

/**
 * Whether records of this kind concern a *fact*: a named piece of the node's metadata. The index file lists facts by
 * name, separately from the entries of keys.
 */
export function isFact(kind: number): boolean {
  return kind === kinds.putFact || kind === kinds.removeFact || kind === kinds.damagedFact;
}
/** Set on the last record of a batch. */
const FLAG_LAST = 1;
/** Set on records that a compaction has copied. */
const FLAG_MOVED = 2;

/**
 * The header of a record. Hash and digest are each stored as two 32-bit halves, because numbers are faster than
 * bigints. In `remove` and `damaged` records, the digest field holds the key's fingerprint, so that the index can be
 * updated without the key.
 */
export interface Head {
  readonly kind: number;
  readonly isLast: boolean;
  readonly isMoved: boolean;
  readonly partition: number;
  readonly keyLength: number;
  readonly valueLength: number;
  readonly tag: number;
  readonly mark: number;
  /**
   * How many facts were written to the store, up to and including this record. A jump in this number shows that facts
   * were lost in between.
   */
  readonly facts: number;
  readonly sequence: number;
  readonly hashHigh: number;
  readonly hashLow: number;
  readonly digestHigh: number;
  readonly digestLow: number;
  /** How many bytes of this segment were already fsynced when the record was written. */
  readonly proven: number;
}

export type OpenHead = { -readonly [Field in keyof Head]: Head[Field] };

/**
 * Creates a record header to fill in. It has the same hidden class in V8 as a decoded header, which keeps the code that
 * reads headers fast.
 */
export function emptyHead(kind: number, keyLength = 0, valueLength = 0): OpenHead {
  return {
    kind,
    isLast: false,
    isMoved: false,
    partition: 0,
    keyLength,
    valueLength,
    tag: 0,
    mark: 0,
    facts: 0,
    sequence: 0,
    hashHigh: 0,
    hashLow: 0,
    digestHigh: 0,
    digestLow: 0,
    proven: 0,
  };
}

export interface Place {
  readonly segment: number;
  readonly offset: number;
}

export function recordBytes(keyLength: number, valueLength: number): number {
  return (HEAD_BYTES + keyLength + valueLength + UNIT_BYTES - 1) & ~(UNIT_BYTES - 1);
}

/** Writes a record at `at`. The target must be zeroed up to the record's padded length. */
export function encodeRecord(
  hash64: Hash64,
  target: Uint8Array,
  view: DataView,
  at: number,
  segment: number,
  offset: number,
  head: Head,
  key: Uint8Array,
  value: Uint8Array,
): void {
  view.setUint32(at + 4, segment);
  view.setUint32(at + 8, offset / UNIT_BYTES);
  view.setUint32(at + 12, head.proven / UNIT_BYTES);
  target[at + 16] = head.kind;
  target[at + 17] = (head.isLast ? FLAG_LAST : 0) | (head.isMoved ? FLAG_MOVED : 0);
  view.setUint16(at + 18, head.partition);
  view.setUint16(at + 20, head.keyLength);
  view.setUint16(at + 22, head.tag);
  view.setUint32(at + 24, head.valueLength);
  view.setUint32(at + 28, head.facts);
  view.setUint16(at + 32, Math.floor(head.sequence / 0x1_0000_0000));
  view.setUint32(at + 34, head.sequence >>> 0);
  target[at + 38] = head.mark;
  target[at + 39] = 0;
  view.setUint32(at + 40, head.hashHigh);
  view.setUint32(at + 44, head.hashLow);
  view.setUint32(at + 48, head.digestHigh);
  view.setUint32(at + 52, head.digestLow);
  target.set(key, at + HEAD_BYTES);
  target.set(value, at + HEAD_BYTES + key.length);
  view.setBigUint64(at + 56, hash64(value));
  view.setUint32(at, headCheck(hash64, target, at, key.length));
}

/**
 * Updates the header of a record that a compaction has copied to offset `at` of `target`. It sets the record's new
 * position, flags it as copied, and recomputes the header's checksum. The value and its checksum stay as they are.
 */
export function markMoved(
  hash64: Hash64,
  target: Uint8Array,
  view: DataView,
  at: number,
  { segment, offset, proven, facts }: Place & Pick<Head, "proven" | "facts">,
): void {
  view.setUint32(at + 4, segment);
  view.setUint32(at + 8, offset / UNIT_BYTES);
  view.setUint32(at + 12, proven / UNIT_BYTES);
  target[at + 17] = FLAG_LAST | FLAG_MOVED;
  view.setUint32(at + 28, facts);
  view.setUint32(at, headCheck(hash64, target, at, view.getUint16(at + 20)));
}

/** Returns the head if the record was written for this position and its key is intact, else undefined. The value may still be damaged. */
export function decodeHead(
  hash64: Hash64,
  bytes: Uint8Array,
  view: DataView,
  at: number,
  place: Place,
): Head | undefined {
  if (at + HEAD_BYTES > bytes.length) return undefined;
  if (view.getUint32(at + 4) !== place.segment || view.getUint32(at + 8) * UNIT_BYTES !== place.offset)
    return undefined;
  const keyLength = view.getUint16(at + 20);
  const kind = bytes[at + 16] as number;
  if (kind === 0 || kind > KIND_MAX || at + HEAD_BYTES + keyLength > bytes.length) return undefined;
  if (view.getUint32(at) !== headCheck(hash64, bytes, at, keyLength)) return undefined;
  return {
    kind,
    isLast: ((bytes[at + 17] as number) & FLAG_LAST) !== 0,
    isMoved: ((bytes[at + 17] as number) & FLAG_MOVED) !== 0,
    partition: view.getUint16(at + 18),
    keyLength,
    valueLength: view.getUint32(at + 24),
    tag: view.getUint16(at + 22),
    mark: bytes[at + 38] as number,
    facts: view.getUint32(at + 28),
    sequence: view.getUint16(at + 32) * 0x1_0000_0000 + view.getUint32(at + 34),
    hashHigh: view.getUint32(at + 40),
    hashLow: view.getUint32(at + 44),
    digestHigh: view.getUint32(at + 48),
    digestLow: view.getUint32(at + 52),
    proven: view.getUint32(at + 12) * UNIT_BYTES,
  };
}

export function keyOf(bytes: Uint8Array, at: number, head: Head): Uint8Array {
  return bytes.subarray(at + HEAD_BYTES, at + HEAD_BYTES + head.keyLength);
}

/** Returns the value if it is complete and its checksum matches. */
export function valueOf(
  hash64: Hash64,
  bytes: Uint8Array,
  view: DataView,
  at: number,
  head: Head,
): Uint8Array | undefined {
  const from = at + HEAD_BYTES + head.keyLength;
  if (from + head.valueLength > bytes.length) return undefined;
  const value = bytes.subarray(from, from + head.valueLength);
  return hash64(value) === view.getBigUint64(at + 56) ? value : undefined;
}

function headCheck(hash64: Hash64, bytes: Uint8Array, at: number, keyLength: number): number {
  return low32(hash64(bytes.subarray(at + 4, at + HEAD_BYTES + keyLength)));
}
