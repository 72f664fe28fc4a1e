/**
 * Chooses the segment to compact on a disk that is too full for the usual plans of merge-plan.ts. Those plans wait
 * until a compaction is cheap, which never happens if deletes thin out all segments evenly. This plan eventually frees
 * all garbage (I941). These are pure functions.
 */
import { SEGMENT_COSTS, type SegmentStats } from "./merge-plan.js";

export interface MergeRoom {
  /** The most that the compaction can write. */
  readonly freeBytes: number;
  /** The part of `freeBytes` that is not reserved for the largest possible compaction. */
  readonly spareBytes: number;
}

/**
 * How many bytes a compaction of `inputs` writes (`keptBytes`), and how many of those are removal records
 * (`pinnedBytes`). A segment's removal records are dropped only if no older segment remains.
 */
export function copiesOf(
  inputs: readonly SegmentStats[],
  all: readonly SegmentStats[],
): { readonly keptBytes: number; readonly pinnedBytes: number } {
  let liveBytes = 0;
  let pinnedBytes = 0;
  for (const [at, input] of inputs.entries()) {
    liveBytes += input.liveBytes;
    if (input.id !== all[at]?.id) pinnedBytes += input.pinnedBytes;
  }
  return { keptBytes: liveBytes + pinnedBytes, pinnedBytes };
}

/**
 * Whether the disk has room to compact these segments. The removal records that must be copied have to fit into
 * `spareBytes`: after a crash they exist twice, and must not take the space that the next compaction needs.
 */
export function fits(inputs: readonly SegmentStats[], all: readonly SegmentStats[], room: MergeRoom): boolean {
  const { keptBytes, pinnedBytes } = copiesOf(inputs, all);
  return keptBytes === 0 || (keptBytes <= room.freeBytes && (pinnedBytes === 0 || pinnedBytes <= room.spareBytes));
}

/**
 * Chooses one segment to compact on a full disk. `all` has the segments oldest first, including the one being written.
 * Returns undefined if there is too little garbage, or no room for any compaction.
 */
export function planReclaim<Stats extends SegmentStats>(
  all: readonly Stats[],
  room: MergeRoom,
  garbageBytesMax: number,
): Stats | undefined {
  const garbage = all.reduce((sum, { bytes, liveBytes }) => sum + Math.max(0, bytes - liveBytes - SEGMENT_COSTS), 0);
  const [oldest] = all;
  if (oldest === undefined || garbage <= garbageBytesMax) return undefined;
  const total = all.reduce((sum, { bytes }) => sum + bytes, 0);
  const keptOf = (segment: SegmentStats): number => copiesOf([segment], all).keptBytes;
  const gainOf = (segment: SegmentStats): number => segment.bytes - keptOf(segment) - SEGMENT_COSTS;
  // Ignore segments that would free very little. Each compaction closes a small segment, and if those counted, they
  // could keep the large ones waiting forever.
  const gainful = all
    .filter((segment) => gainOf(segment) >= garbage / all.length / 4)
    .toSorted((a, b) => gainOf(b) / b.bytes - gainOf(a) / a.bytes);
  const best = gainful.find((segment) => fits([segment], all, room));
  if (best !== undefined && gainOf(best) / best.bytes >= garbage / total) return best;
  // No segment that fits frees the average fraction, so the garbage must be in removal records. Those can be dropped
  // only once all older segments are gone, so compact from the oldest segment on. A whole pass frees the average
  // fraction.
  if (fits([oldest], all, room)) return oldest;
  return best ?? gainful.find((segment) => keptOf(segment) <= room.freeBytes);
}
