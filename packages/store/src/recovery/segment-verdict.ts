/**
 * Decides whether the unreadable ranges of a scanned segment are damage, or a write that a crash has torn. These are
 * pure functions.
 *
 * Each record says how much of its segment was fsynced when it was written. Unreadable bytes within the largest such
 * length were once intact, so they are damage. Unreadable bytes after it were never acknowledged, nor was anything that
 * follows them. That is a torn end, and the segment is truncated at the start of that batch.
 *
 * The output of an unfinished compaction is truncated to its fsynced part. The originals of the remaining copies still
 * exist.
 */
import { SEGMENT_HEADER_BYTES } from "../format/segment-header.js";
import { kinds } from "../format/record.js";
import type { ScannedRecord, SegmentScan } from "./scan-segment.js";

export interface SegmentVerdict {
  /** The segment's records without its torn end, in order, including those with a damaged value. */
  readonly records: readonly ScannedRecord[];
  /** The length of the part that is known to be fsynced. What follows may exist only in the kernel's page cache. */
  readonly proven: number;
  /** The segment's length without its torn end. */
  readonly end: number;
  /** The number of bytes after `end`, which must be truncated. */
  readonly tornBytes: number;
  /** The number of unreadable ranges in which records were lost whose keys are unknown. */
  readonly gaps: number;
  /** Whether facts (the node's metadata) may be among the lost records. */
  readonly lostFacts: boolean;
}

/**
 * Decides where a scanned segment ends, and what it has lost. `closedEnd` is the segment's final length, if a later
 * segment states or implies it. `factsBefore` is the store's count of written facts at the segment's start.
 */
export function judgeSegment(scan: SegmentScan, closedEnd: number | undefined, factsBefore: number): SegmentVerdict {
  const { records, gaps } = scan;
  const proven = closedEnd ?? records.reduce((most, record) => Math.max(most, provenBy(record)), SEGMENT_HEADER_BYTES);
  const end = closedEnd ?? (records.some(({ head }) => head.isMoved) ? proven : cutAt(scan, proven));
  const kept = records.filter(({ offset }) => offset < end);
  // The file is shorter than its recorded final length: its end was lost.
  const lostEnd = closedEnd !== undefined && scan.end < closedEnd && endOf(kept) < closedEnd;
  const damaged = gaps.filter(({ from }) => from < end);
  const hasGap = lostEnd || damaged.length > 0;
  return {
    records: kept,
    proven: Math.min(proven, end),
    end,
    tornBytes: Math.max(0, scan.end - end),
    gaps: damaged.length + (lostEnd ? 1 : 0),
    lostFacts: hasGap && mayHaveLostFacts(kept, factsBefore, lostEnd || endsInGap(scan, end)),
  };
}

function provenBy({ head, offset, length }: ScannedRecord): number {
  return head.kind === kinds.sealed ? offset + length : head.proven;
}

function endOf(records: readonly ScannedRecord[]): number {
  const last = records.at(-1);
  return last === undefined ? SEGMENT_HEADER_BYTES : last.offset + last.length;
}

function endsInGap({ gaps, records }: SegmentScan, end: number): boolean {
  const last = gaps.at(-1);
  return last !== undefined && last.from < end && !records.some(({ offset }) => offset >= last.to && offset < end);
}

/**
 * Returns the offset at which to truncate a segment: the start of the first incomplete batch after the fsynced length
 * `proven`. That batch and everything after it were never acknowledged.
 */
function cutAt({ records, gaps, end }: SegmentScan, proven: number): number {
  const torn = gaps.find(({ to }) => to > proven)?.from ?? end;
  let batchAt: number | undefined;
  for (const { head, offset, value } of records) {
    if (offset < proven) continue;
    if (offset >= torn) break;
    batchAt ??= offset;
    if (value === undefined) break;
    if (head.isLast) batchAt = undefined;
  }
  return Math.max(proven, batchAt ?? Math.min(torn, end));
}

/**
 * Whether facts may be among a segment's lost records. Each record holds the store's count of written facts. If the
 * count rises by more than the record itself explains, facts were lost in between.
 */
function mayHaveLostFacts(records: readonly ScannedRecord[], factsBefore: number, isEndLost: boolean): boolean {
  // Assume the worst if no record follows the loss, or if a compaction wrote this segment. Copied records carry the
  // count at the time of the compaction, which says nothing about the lost ones.
  if (isEndLost || records.some(({ head }) => head.isMoved)) return true;
  let facts = factsBefore;
  for (const { head } of records) {
    const own = head.kind === kinds.putFact || head.kind === kinds.removeFact ? 1 : 0;
    if (head.facts !== (facts + own) >>> 0) return true;
    facts = head.facts;
  }
  return false;
}
