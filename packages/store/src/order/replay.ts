/**
 * At a start, replays the changes to the sorted index that are in the log after the *watermark*, the position up to
 * which the index's own files are complete.
 */
import type { EntryChanges, Task } from "@kvorum/core";
import { decodeEntryChanges } from "../format/entry-changes.js";
import type { Hash64 } from "../format/hash.js";
import type { Watermark } from "../format/order-manifest.js";
import { decodeHead, HEAD_BYTES, kinds, recordBytes, valueOf } from "../format/record.js";
import { SEGMENT_HEADER_BYTES } from "../format/segment-header.js";
import type { Segment } from "../segment.js";
import { Window } from "../window.js";

const HEAD_AND_KEY_BYTES_MAX = HEAD_BYTES + 0xffff;

export interface ReplayedLog {
  readonly hash64: Hash64;
  readonly segments: readonly Segment[];
  /** The sequence number of the log's last batch. */
  readonly sequence: number;
}

/**
 * Passes the sorted index's changes in the log after `watermark` to `apply`. Returns false if a batch is missing or
 * damaged, or if the index's files contain a batch that the log has lost.
 */
export function* replay(log: ReplayedLog, watermark: Watermark, apply: (changes: EntryChanges) => void): Task<boolean> {
  const { hash64 } = log;
  const segments = log.segments.filter(({ id }) => id >= watermark.segment);
  const [first] = segments;
  // Recovery truncates a segment's last batches after it has written them again elsewhere. So a segment that ends
  // before the watermark means a loss only if the log's last batch is older than the watermark's too.
  if (first?.id !== watermark.segment || (first.end < watermark.offset && log.sequence < watermark.sequence))
    return false;
  let { sequence } = watermark;
  for (const segment of segments) {
    const window = new Window(segment, segment.end);
    for (let offset = segment === first ? watermark.offset : SEGMENT_HEADER_BYTES; offset < segment.end;) {
      if (!window.has(offset, HEAD_AND_KEY_BYTES_MAX)) yield* window.moveTo(offset, HEAD_AND_KEY_BYTES_MAX);
      const head = decodeHead(hash64, window.bytes, window.view, offset - window.from, { segment: segment.id, offset });
      // Skip a segment that a compaction wrote. It has only copies, and no changes to the sorted index.
      if (head?.isMoved === true) break;
      if (head === undefined || head.sequence > sequence + 1) return false;
      sequence = Math.max(sequence, head.sequence);
      const length = recordBytes(head.keyLength, head.valueLength);
      // Recovery writes the last batches again under their old numbers, so some after the watermark are older than it.
      // Skip those: they may be from before the sorted index was emptied, and must not come back (I557).
      if (head.kind === kinds.entries && head.sequence > watermark.sequence) {
        if (!window.has(offset, length)) yield* window.moveTo(offset, length);
        const value = valueOf(hash64, window.bytes, window.view, offset - window.from, head);
        if (value === undefined) return false;
        apply(decodeEntryChanges(value));
      }
      offset += length;
    }
  }
  return sequence >= log.sequence;
}
