/**
 * Tells a scan for a prefix which records it can leave out, because the cache knows that their keys begin otherwise.
 *
 * To look up each record means to wait twice for the main memory. So when a prefix has turned out to be rare, the cache is
 * read once from start to end, which is many times faster, and the answers are kept as one bit for each position in the log.
 */
import { equalBytes } from "@kvorum/core";
import { UNIT_BYTES } from "./format/record.js";
import { word, type IsWanted } from "./index/entry-table.js";
import { idAt, type RecordCache } from "./record-cache.js";
import type { SegmentSet } from "./segment.js";

/** A prefix counts as rare when so many records were looked up in vain. */
const RARE_AFTER = 4_096;

export class PrefixFilter {
  #prefix: Uint8Array = new Uint8Array();
  #clearings = 0;
  #inVain = 0;
  /** By the number of a segment: a bit for each offset, which is set if the key of the record there begins otherwise. */
  readonly #others = new Map<number, Uint8Array>();

  constructor(
    readonly cache: RecordCache,
    readonly segments: SegmentSet,
  ) {}

  /** Returns a test for entries of the index: false if the key does not begin with `prefix`. Valid until the store is used again. */
  mayBeginWith(prefix: Uint8Array): IsWanted {
    if (prefix.length === 0) return () => true;
    const { cache, segments } = this;
    if (cache.clearings !== this.#clearings || !equalBytes(prefix, this.#prefix)) this.#begin(prefix);
    // Only in a small store, which limits the memory of the bits and the time for which the node does nothing else.
    if (this.#inVain >= RARE_AFTER && segments.totalBytes <= cache.generationBytes) this.#markOthers();
    return (entries, at) => {
      const { id } = segments.at((entries[at + word.slotAndSize] as number) >>> 16);
      const offset = entries[at + word.offset] as number;
      if (((this.#others.get(id)?.[offset >>> 3] ?? 0) & (1 << (offset & 7))) !== 0) return false;
      if (cache.beginsWith(idAt(segments, entries, at), prefix) !== false) return true;
      this.#inVain++;
      return false;
    };
  }

  #begin(prefix: Uint8Array): void {
    this.#prefix = prefix.slice();
    this.#clearings = this.cache.clearings;
    this.#inVain = 0;
    this.#others.clear();
  }

  #markOthers(): void {
    this.#begin(this.#prefix);
    for (const { id, end } of this.segments.all) this.#others.set(id, new Uint8Array(Math.ceil(end / UNIT_BYTES / 8)));
    this.cache.visitOthers(this.#prefix, (segment, offset) => {
      const bits = this.#others.get(segment);
      if (bits !== undefined) bits[offset >>> 3] = (bits[offset >>> 3] as number) | (1 << (offset & 7));
    });
  }
}
