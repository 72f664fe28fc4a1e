/**
 * Encodes records and facts (the node's metadata) as keys and values of LMDB. LMDB sorts keys by their bytes, which
 * gives scans the order that they need: records by partition and hash, and facts by name. See
 * design/formats/data-folder.md.
 */
import { createHash } from "node:crypto";
import { assert, marksOf, type IndexEntry, type RecordKey, type RecordWrite, type StoredRecord } from "@kvorum/core";

/**
 * The first byte of an LMDB key says whether it belongs to a record, to the node's metadata (a fact), or to the sorted
 * index.
 */
export const RECORD_SPACE = 1;
export const META_SPACE = 2;
export const ORDER_SPACE = 3;

/** The longest key that LMDB accepts with pages of 4,096 bytes. */
const KEY_BYTES_MAX = 1978;
const RECORD_PREFIX_BYTES = 11;
/**
 * From this length on, a record's key is not stored whole in its LMDB key, whose length is limited. The LMDB key then
 * has the key's start and its SHA-256, and the full key is stored in front of the value.
 */
const LONG_KEY_BYTES = KEY_BYTES_MAX - RECORD_PREFIX_BYTES;
const SHA256_BYTES = 32;

/**
 * Encodes a record's LMDB key: `[1][partition u16][hash u64][key]`, big-endian, so that the order of the bytes is that
 * of partition, hash and key. A key that is too long for LMDB is cut, and ends with the SHA-256 of the whole key.
 */
export function recordKey(record: RecordKey): Buffer {
  const { key } = record;
  const bytes = Buffer.allocUnsafe(RECORD_PREFIX_BYTES + Math.min(key.length, LONG_KEY_BYTES));
  writePrefix(bytes, record.partition, record.hash);
  bytes.set(key.length < LONG_KEY_BYTES ? key : key.subarray(0, LONG_KEY_BYTES), RECORD_PREFIX_BYTES);
  if (bytes.length === KEY_BYTES_MAX)
    bytes.set(createHash("sha256").update(key).digest(), KEY_BYTES_MAX - SHA256_BYTES);
  return bytes;
}

/**
 * The lowest possible LMDB key for `hash` in a partition. It serves as the start of a range, or as the exclusive end of
 * one that stops before this hash.
 */
export function recordBound(partition: number, hash: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(RECORD_PREFIX_BYTES);
  writePrefix(bytes, partition, hash);
  return bytes;
}

export function hashIn(key: Buffer): bigint {
  return key.readBigUInt64BE(3);
}

/**
 * The size of the header before a record's value in LMDB. It holds the record's *marks*, which a scan can return
 * without decoding the value: a hash of its content (`digest`, u64), and two small numbers (`mark`, u8, and `tag`, u16)
 * by which the node classifies the record, for example by its bucket.
 */
const MARKS_BYTES = 11;

/**
 * Encodes a record as a value of LMDB. First comes a header that scans can return without decoding the record: the
 * digest of its content, and the two numbers by which the node classifies it (`mark` and `tag`). If the key is too long
 * for an LMDB key, its length (u16) and its bytes follow. Last comes the record's value. Undefined if the write removes
 * the record.
 */
export function recordValue(write: RecordWrite): Buffer | undefined {
  if (write.value === undefined) return undefined;
  const { digest, mark, tag } = marksOf(write);
  const isLong = write.key.length >= LONG_KEY_BYTES;
  const valueAt = MARKS_BYTES + (isLong ? 2 + write.key.length : 0);
  const bytes = Buffer.allocUnsafe(valueAt + write.value.length);
  bytes.writeBigUInt64BE(digest, 0);
  bytes.writeUInt8(mark, 8);
  bytes.writeUInt16BE(tag, 9);
  if (isLong) bytes.set(write.key, bytes.writeUInt16BE(write.key.length, MARKS_BYTES));
  bytes.set(write.value, valueAt);
  return bytes;
}

/**
 * Decodes a record from its LMDB key `bytes` and its LMDB value `stored`, without copying them. It is the reverse of
 * {@link recordKey} and {@link recordValue}. Returns undefined if `stored` is too short, which means that it is
 * damaged.
 */
export function parseRecord(bytes: Buffer, stored: Uint8Array): StoredRecord | undefined {
  const isLong = bytes.length === KEY_BYTES_MAX;
  const keyAt = MARKS_BYTES + 2;
  const valueAt = isLong ? keyAt + (((stored[keyAt - 2] ?? 0) << 8) | (stored[keyAt - 1] ?? 0)) : MARKS_BYTES;
  if (stored.length < valueAt) return undefined;
  const key = isLong ? stored.subarray(keyAt, valueAt) : bytes.subarray(RECORD_PREFIX_BYTES);
  return { partition: bytes.readUInt16BE(1), hash: hashIn(bytes), key, value: stored.subarray(valueAt) };
}

export function parseEntry(key: Buffer, stored: Uint8Array): IndexEntry | undefined {
  if (stored.length < MARKS_BYTES) return undefined;
  const view = new DataView(stored.buffer, stored.byteOffset, MARKS_BYTES);
  return { hash: hashIn(key), digest: view.getBigUint64(0), mark: view.getUint8(8), tag: view.getUint16(9) };
}

/** The LMDB key of a piece of metadata: `[2][name as UTF-8]`. */
export function metaKey(name: string): Buffer {
  const bytes = Buffer.from(`\u0000${name}`);
  bytes[0] = META_SPACE;
  assert(bytes.length <= KEY_BYTES_MAX, `a fact's name fits into a key of LMDB (${bytes.length} bytes)`);
  return bytes;
}

export function parseMetaKey(bytes: Buffer): string {
  return bytes.toString("utf8", 1);
}

/** The exclusive end of the range of all keys that begin with `prefix`. */
export function after(prefix: Buffer): Buffer {
  const bytes = Buffer.from(prefix);
  let last = bytes.length - 1;
  while (bytes[last] === 0xff) last--;
  bytes[last] = (bytes[last] as number) + 1;
  return bytes.subarray(0, last + 1);
}

function writePrefix(bytes: Buffer, partition: number, hash: bigint): void {
  bytes[0] = RECORD_SPACE;
  bytes.writeUInt16BE(partition, 1);
  bytes.writeBigUInt64BE(hash, 3);
}
