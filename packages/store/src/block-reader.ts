/**
 * Brings whole blocks of the log into the cache when a scan needs many records that are not there, as after a start. One read then replaces a thousand.
 */
import type { Hash64 } from "./format/hash.js";
import { decodeHead, HEAD_BYTES, keyOf, kinds, recordBytes, UNIT_BYTES, valueOf } from "./format/record.js";
import type { KeyIndex } from "./index/key-index.js";
import type { RecordCache } from "./record-cache.js";
import type { Segment } from "./segment.js";

const BLOCK_BYTES = 128 * 1024;

export class BlockReader {
  /** By segment and position: who waits for a block that is being read. */
  readonly #waiting = new Map<string, (() => void)[]>();

  constructor(
    readonly hash64: Hash64,
    readonly index: KeyIndex,
    readonly cache: RecordCache,
  ) {}

  /** Whether the whole store fits into one generation of the cache. */
  get fitsWhole(): boolean {
    return this.index.segments.totalBytes <= this.cache.generationBytes;
  }

  /** Only if the cache has room for the block or for the whole store: otherwise the block's other records would displace some that are used more. */
  isWorthwhile({ isClosed }: Segment): boolean {
    return isClosed && (this.cache.hasRoomFor(BLOCK_BYTES) || this.fitsWhole);
  }

  /** Reads the block with this position, in bytes. Returns whether that takes a read of the file. */
  load(segment: Segment, at: number, done: () => void): boolean {
    const from = at - (at % BLOCK_BYTES);
    const name = `${segment.id} ${from}`;
    const others = this.#waiting.get(name);
    if (others !== undefined) {
      others.push(done);
      return false;
    }
    const waiting = [done];
    this.#waiting.set(name, waiting);
    segment.read(from, Math.min(BLOCK_BYTES, segment.end - from), (bytes) => {
      this.#waiting.delete(name);
      if (bytes !== undefined) this.#keep(segment, from, bytes);
      for (const each of waiting) each();
    });
    return true;
  }

  /** Caches the live records that lie in the block as a whole and are intact. The others are read one by one. */
  #keep({ id: segment, slot }: Segment, from: number, bytes: Uint8Array): void {
    const { hash64, cache, index } = this;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let at = 0;
    while (at + HEAD_BYTES <= bytes.length) {
      const offset = from + at;
      const head = decodeHead(hash64, bytes, view, at, { segment, offset });
      // The block may begin within a record: the next one begins at one of the next units.
      const length = head === undefined ? UNIT_BYTES : recordBytes(head.keyLength, head.valueLength);
      const isWhole = head?.kind === kinds.put && at + length <= bytes.length;
      if (isWhole) {
        const id = { high: head.hashHigh, low: head.hashLow, segment, offset: offset / UNIT_BYTES };
        const isLive = index.tableOf(head.partition, id.high)?.pointsTo(id.high, id.low, slot, id.offset) === true;
        const value = !isLive || cache.has(id) ? undefined : valueOf(hash64, bytes, view, at, head);
        if (value !== undefined) cache.add(id, keyOf(bytes, at, head), value);
      }
      at += length;
    }
  }
}
