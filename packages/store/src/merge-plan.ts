/**
 * Chooses the segments to compact, and how much disk space the store may use. These are pure functions on numbers. The
 * aim is to stay below twice the size of the live data.
 */
import { limits as fixed } from "@kvorum/core";

export interface SegmentStats {
  readonly id: number;
  readonly bytes: number;
  readonly liveBytes: number;
  /**
   * The size of the segment's removal and drop records, which must be kept while an older segment may hold what they
   * remove.
   */
  readonly pinnedBytes: number;
}

export interface MergeLimits {
  /** The size of new segments: see {@link segmentBytesFor}. */
  readonly segmentBytes: number;
  /** The store may always grow to this size, however little of it is live. */
  readonly allowedBytes: number;
  /** A compaction starts when the store's size exceeds its live bytes by this factor. */
  readonly spaceTarget: number;
  readonly inputsMax: number;
  /** Whether the disk is nearly full. `allowedBytes` then does not apply, so even a small store is compacted. */
  readonly isTight: boolean;
  /**
   * Above 0 if the disk is short of space. A segment is then compacted before the store reaches `spaceTarget`, provided
   * that at most this many bytes must be copied.
   */
  readonly earlyCopiesMost?: number;
}

export interface SpaceBounds {
  /** A compaction starts when the store is larger than this. */
  readonly startBytes: number;
  /** The store must not grow beyond this size. */
  readonly mostBytes: number;
}

export function spaceBounds(
  liveBytes: number,
  { segmentBytes, allowedBytes, spaceTarget, isTight }: Omit<MergeLimits, "inputsMax">,
): SpaceBounds {
  const most = Math.max(fixed.storeSpaceMax, spaceTarget);
  const allowed = isTight ? 0 : allowedBytes;
  const mostBytes = Math.max(liveBytes * most, allowed);
  // The later a compaction starts, the less it must copy. But it must start two segments below the limit: one for its
  // copies, and one for the writes in the meantime.
  return { startBytes: Math.max((mostBytes * spaceTarget) / most, allowed - 2 * segmentBytes), mostBytes };
}

const SEGMENTS_OF_LIVE_DATA = 8;

/**
 * The size for new segments, which grows with the live data. With only a few large segments, a compaction would find
 * none that is mostly dead. With many small ones, a large store would need too many compactions, each of which reads
 * the whole index.
 */
export function segmentBytesFor(liveBytes: number, least: number, most: number): number {
  return Math.min(most, Math.max(least, liveBytes / SEGMENTS_OF_LIVE_DATA));
}

/**
 * How urgent compaction is, from 0 to 1. It is 0 at the store size where compaction starts, and 1 from half-way between
 * that size and the limit.
 */
export function urgencyAt(totalBytes: number, { startBytes, mostBytes }: SpaceBounds): number {
  const share = (totalBytes - startBytes) / Math.max(1, (mostBytes - startBytes) / 2);
  return Math.max(0, Math.min(1, share));
}

/**
 * A segment counts as small below this fraction of the segment size. Frequent restarts leave many small segments, and
 * when there are more than `SMALL_MAX`, they are compacted into one.
 */
const SMALL_SHARE = 0.25;
const SMALL_MAX = 8;
/** A compaction must free at least this fraction of the bytes that it reads. */
const GAIN_MIN = 0.2;

/**
 * The fixed overhead of a segment in bytes: its header, its sealing record and the fixed part of its index file. If
 * this counted as garbage, a small segment would be compacted again and again.
 */
export const SEGMENT_COSTS = 256;

/**
 * When removal records exceed this fraction of the live data, the oldest segments are compacted even if that frees
 * little. A removal record can be dropped only when no older segment is left.
 */
const PINNED_MAX = 0.25;

/**
 * Returns the ids of the segments to compact, oldest first, or an empty list. `active` has the total sizes of the
 * segments that are still being written.
 */
export function planMerge(
  closed: readonly SegmentStats[],
  active: Pick<SegmentStats, "bytes" | "liveBytes">,
  limits: MergeLimits,
): readonly number[] {
  const empty = closed.filter(({ liveBytes, pinnedBytes }) => liveBytes === 0 && pinnedBytes === 0);
  if (empty.length > 0) return empty.slice(0, limits.inputsMax).map(({ id }) => id);
  const total = closed.reduce((sum, { bytes }) => sum + bytes, active.bytes);
  const live = closed.reduce((sum, { liveBytes }) => sum + liveBytes, active.liveBytes);
  const { startBytes, mostBytes } = spaceBounds(live, limits);
  if (total > startBytes) {
    const picked = pick(closed, mostBytes - total, limits);
    if (picked.length > 0) return picked;
    const pinned = closed.reduce((sum, { pinnedBytes }) => sum + pinnedBytes, 0);
    if (pinned > live * PINNED_MAX) return fitting(closed, limits).map(({ id }) => id);
  }
  const early = pickEarly(closed, limits);
  if (early.length > 0) return early;
  const small = closed.filter(({ bytes }) => bytes < limits.segmentBytes * SMALL_SHARE);
  return small.length > SMALL_MAX ? fitting(small, limits).map(({ id }) => id) : [];
}

/**
 * A compaction that starts early, because the disk is short of space, must free at least this fraction of a segment.
 * Each compaction closes a small segment, and that alone must not trigger the next compaction.
 */
const EARLY_GAIN_MIN = 1 / 32;

/**
 * Chooses an early compaction for a disk that is too short of space for the store to grow to its usual threshold.
 * Returns the id of the one segment that frees most, or an empty list.
 */
function pickEarly(
  closed: readonly SegmentStats[],
  { earlyCopiesMost = 0, segmentBytes }: MergeLimits,
): readonly number[] {
  if (earlyCopiesMost === 0) return [];
  const [best] = closed
    .map((segment) => score([segment], false))
    .filter(
      ({ worth, kept, gained }) =>
        worth >= GAIN_MIN && kept <= earlyCopiesMost && gained >= segmentBytes * EARLY_GAIN_MIN,
    )
    .toSorted((a, b) => b.gained - a.gained);
  return best?.segments.map(({ id }) => id) ?? [];
}

function pick(closed: readonly SegmentStats[], roomBytes: number, limits: MergeLimits): readonly number[] {
  // Removal records can be dropped only if every older segment is compacted too. So the candidates include the oldest
  // segment, the oldest two, the oldest three, and so on.
  const prefixes = closed.map((_, count) => closed.slice(0, count + 1)).slice(0, limits.inputsMax);
  // The input segments are deleted only after the compaction, so its copies and the new writes need additional space.
  // Copying a quarter of a segment is allowed even without that space, since it frees more than it takes.
  const copiesMost = Math.max(limits.segmentBytes / 4, Math.min(limits.segmentBytes, roomBytes / 2));
  const lightest = deadest(closed, copiesMost, limits);
  const candidates = [...prefixes.map((prefix) => score(prefix, true)), score(lightest, false)];
  const worthwhile = candidates.filter(({ worth }) => worth >= GAIN_MIN);
  const fit = worthwhile.filter(({ kept }) => kept <= copiesMost);
  const best = bestOf(fit, limits) ?? worthwhile.toSorted((a, b) => a.kept - b.kept)[0];
  return best === undefined ? [] : best.segments.map(({ id }) => id).toSorted((a, b) => a - b);
}

/**
 * Chooses among candidate compactions. Every compaction creates a segment, so it should free a fair amount. This takes
 * the most efficient candidate that frees at least half a segment, or else the one that frees most.
 */
function bestOf(candidates: readonly Score[], { segmentBytes }: MergeLimits): Score | undefined {
  const byWorth = candidates.toSorted((a, b) => b.worth - a.worth);
  const byGain = candidates.toSorted((a, b) => b.gained - a.gained);
  return byWorth.find(({ gained }) => gained >= segmentBytes / 2) ?? byGain[0];
}

/** The segments with the largest share of dead data, as long as their live data fits into `mostBytes`. */
function deadest(closed: readonly SegmentStats[], mostBytes: number, limits: MergeLimits): readonly SegmentStats[] {
  const share = ({ liveBytes, pinnedBytes, bytes }: SegmentStats): number =>
    (liveBytes + pinnedBytes) / Math.max(1, bytes);
  const wasteful = closed.filter((segment) => share(segment) < 1 - GAIN_MIN);
  const sorted = wasteful.toSorted((a, b) => share(a) - share(b));
  return fitting(sorted, { ...limits, segmentBytes: mostBytes });
}

function fitting(segments: readonly SegmentStats[], { segmentBytes, inputsMax }: MergeLimits): readonly SegmentStats[] {
  const taken: SegmentStats[] = [];
  let bytes = 0;
  for (const segment of segments) {
    bytes += segment.liveBytes + segment.pinnedBytes;
    if (taken.length > 0 && (bytes > segmentBytes || taken.length >= inputsMax)) break;
    taken.push(segment);
  }
  return taken;
}

interface Score {
  readonly segments: readonly SegmentStats[];
  readonly kept: number;
  readonly gained: number;
  /** The bytes that compacting these segments frees, as a fraction of the bytes that it reads. */
  readonly worth: number;
}

function score(segments: readonly SegmentStats[], isOldest: boolean): Score {
  const bytes = segments.reduce((sum, segment) => sum + segment.bytes, 0);
  const copied = segments.reduce(
    (sum, { liveBytes, pinnedBytes }) => sum + liveBytes + (isOldest ? 0 : pinnedBytes),
    0,
  );
  const kept = copied === 0 ? 0 : copied + SEGMENT_COSTS;
  return { segments, kept, gained: bytes - kept, worth: bytes === 0 ? 0 : (bytes - kept) / bytes };
}
