/**
 * Chooses the segment to merge on a disk that is too full for the usual plans of merge-plan.ts. Those wait until a merge
 * is cheap, which never happens if deletes thin out all segments evenly. This plan frees all garbage in the end (I941). Pure.
 */
import { SEGMENT_COSTS, type SegmentStats } from "./merge-plan.js";

export interface MergeRoom {
  /** The most that the merge can write. */
  readonly freeBytes: number;
  /** The part of it that the largest merge does not need. */
  readonly spareBytes: number;
}

/** What a merge of these segments writes. Their removal records go only if no older segment remains. */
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

/** After a crash, the removal records that a merge has copied exist twice. They must not take the space of the next merge. */
export function fits(inputs: readonly SegmentStats[], all: readonly SegmentStats[], room: MergeRoom): boolean {
  const { keptBytes, pinnedBytes } = copiesOf(inputs, all);
  return keptBytes === 0 || (keptBytes <= room.freeBytes && (pinnedBytes === 0 || pinnedBytes <= room.spareBytes));
}

/** `all`: the oldest first, with the one that is being written. Undefined if there is too little garbage, or no room for any merge. */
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
  // Each merge closes a small segment. If those counted, they could keep the large ones waiting for ever.
  const gainful = all
    .filter((segment) => gainOf(segment) >= garbage / all.length / 4)
    .toSorted((a, b) => gainOf(b) / b.bytes - gainOf(a) / a.bytes);
  const best = gainful.find((segment) => fits([segment], all, room));
  if (best !== undefined && gainOf(best) / best.bytes >= garbage / total) return best;
  // The garbage is in removal records, then. Merging from the oldest segment on reaches them, and frees the average on its way.
  if (fits([oldest], all, room)) return oldest;
  return best ?? gainful.find((segment) => keptOf(segment) <= room.freeBytes);
}
