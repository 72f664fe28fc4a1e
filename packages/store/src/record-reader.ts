/**
 * Reads a record at the position that the index gives: from memory if possible, else from the file. Records that fail a checksum are reported as
 * damaged.
 */
import { compareBytes, CopyPool, type ReadOutcome, type RecordKey } from "@kvorum/core";
import { high32, low32, type Hash64 } from "./format/hash.js";
import { decodeHead, HEAD_BYTES, keyOf, kinds, recordBytes, UNIT_BYTES, valueOf } from "./format/record.js";
import type { KeyIndex } from "./index/key-index.js";
import { isDamaged, SIZE_MAX, word } from "./index/entry-table.js";
import { idAt, type RecordCache, type RecordId } from "./record-cache.js";
import type { Segment, SegmentSet } from "./segment.js";

const ABSENT: ReadOutcome = { kind: "absent" };
const DAMAGED: ReadOutcome = { kind: "damaged" };

/** A record that has passed its checks. The caller may keep the bytes. */
export interface ReadRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * The purpose of a read, which determines how it uses the cache.
 * - `key`: an ordinary read, whose record is added to the cache.
 * - `scan`: part of a long scan. Its records are not added, because they would evict those that clients use.
 * - `check`: verifies the record on disk, so it does not look in the cache either.
 */
export type ReadFor = "key" | "scan" | "check";

export interface ReaderOptions {
  readonly hash64: Hash64;
  readonly index: KeyIndex;
  readonly segments: SegmentSet;
  readonly cache: RecordCache;
  /**
   * Returns the bytes at this position from memory if they belong to a commit group that is not on disk yet, and
   * otherwise undefined.
   */
  readonly unflushed: (segment: Segment, offset: number, length: number) => Uint8Array | undefined;
}

export class RecordReader {
  readonly #options: ReaderOptions;
  readonly #copies = new CopyPool();
  /** How many reads had to go to a file, because the record was not in memory. */
  fileReads = 0;

  constructor(options: ReaderOptions) {
    this.#options = options;
    options.index.onChange = (high, low) => options.cache.doubt(high, low);
  }

  get cacheBytes(): number {
    return this.#options.cache.memoryBytes;
  }

  releaseCache(): void {
    this.#options.cache.release();
  }

  /**
   * The key's value if it is cached, valid until the next call; `absent` if there is no record; otherwise undefined. The checksum was verified when
   * the record was written or read, and need not be verified again.
   */
  cached({ partition, hash, key }: RecordKey): Uint8Array | "absent" | undefined {
    const { cache, index, segments } = this.#options;
    const high = high32(hash);
    const low = low32(hash);
    const current = cache.current(partition, high, low, key);
    if (current !== undefined) return current;
    const table = index.tableOf(partition, high);
    // The fingerprint is not needed, because the cache compares the whole key.
    const at = table?.find(high, low) ?? -1;
    if (table === undefined || at < 0) return "absent";
    return isDamaged(table.words, at) ? undefined : cache.confirm(partition, idAt(segments, table.words, at), key);
  }

  /** Copies a value that {@link cached} returned, for a caller that keeps it. */
  copy(value: Uint8Array): Uint8Array {
    return this.#copies.copy(value);
  }

  /** A copy of the entry's record, or undefined if it is not cached. */
  cachedCopy(entry: Uint32Array, at: number): ReadRecord | undefined {
    const cached = this.#options.cache.get(idAt(this.#options.segments, entry, at));
    if (cached === undefined) return undefined;
    const bytes = this.#copies.copy(cached.bytes);
    return { key: bytes.subarray(0, cached.keyLength), value: bytes.subarray(cached.keyLength) };
  }

  /** Reads the record that the index entry at `at` points to. `done` gets undefined if the record is damaged. */
  read(entry: Uint32Array, at: number, done: (record: ReadRecord | undefined) => void, purpose: ReadFor = "key"): void {
    const slotAndSize = entry[at + word.slotAndSize] as number;
    const segment = this.#options.segments.at(slotAndSize >>> 16);
    const offset = entry[at + word.offset] as number;
    const cached = purpose === "check" ? undefined : this.cachedCopy(entry, at);
    if (cached !== undefined) return done(cached);
    const units = slotAndSize & SIZE_MAX;
    const id = idAt(this.#options.segments, entry, at);
    const parse = (bytes: Uint8Array | undefined): ReadRecord | undefined => bytes && this.#parse(bytes, id);
    const unflushed =
      units >= SIZE_MAX ? undefined : this.#options.unflushed(segment, offset * UNIT_BYTES, units * UNIT_BYTES);
    // Copy the bytes, because a later commit group reuses their buffer.
    if (unflushed !== undefined) return done(parse(this.#copies.copy(unflushed)));
    this.#readFile(segment, offset, units, (bytes) => {
      const record = parse(bytes);
      if (record !== undefined && purpose === "key") this.#options.cache.add(id, record.key, record.value);
      done(record);
    });
  }

  /** Returns undefined if the record at this position is damaged, or has another hash than its entry in the index. */
  #parse(bytes: Uint8Array, { high, low, segment, offset }: RecordId): ReadRecord | undefined {
    const { hash64 } = this.#options;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const head = decodeHead(hash64, bytes, view, 0, { segment, offset: offset * UNIT_BYTES });
    if (head?.kind !== kinds.put || head.hashHigh !== high || head.hashLow !== low) return undefined;
    const value = valueOf(hash64, bytes, view, 0, head);
    return value && { key: keyOf(bytes, 0, head), value };
  }

  #readFile(segment: Segment, offset: number, units: number, done: (bytes: Uint8Array | undefined) => void): void {
    const at = offset * UNIT_BYTES;
    this.fileReads++;
    if (units < SIZE_MAX) return segment.read(at, units * UNIT_BYTES, done);
    this.#readLarge(segment, at, done);
  }

  /**
   * Reads a record whose size does not fit into the 16 bits of its index entry. It first reads the record's header to
   * learn the size.
   */
  #readLarge(segment: Segment, at: number, done: (bytes: Uint8Array | undefined) => void): void {
    const read = (length: number, then: (bytes: Uint8Array | undefined) => void): void => {
      const held = this.#options.unflushed(segment, at, length);
      if (held === undefined) segment.read(at, length, then);
      else then(held.slice());
    };
    read(HEAD_BYTES, (bytes) => {
      if (bytes === undefined || bytes.length < HEAD_BYTES) return done(undefined);
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
      const length = recordBytes(view.getUint16(20), view.getUint32(24));
      // A damaged header may claim any length, so check that the record ends within the segment.
      if (at + length > segment.end) return done(undefined);
      read(length, done);
    });
  }
}

/**
 * Converts a record that was read for `key` into the read's outcome. If it belongs to another key with the same hash
 * and fingerprint, the outcome is `damaged`, meaning unknown, rather than `absent`.
 */
export function outcomeOf(record: ReadRecord | undefined, key: Uint8Array): ReadOutcome {
  if (record === undefined) return DAMAGED;
  return compareBytes(record.key, key) === 0 ? { kind: "found", value: record.value } : DAMAGED;
}

export { ABSENT, DAMAGED };
