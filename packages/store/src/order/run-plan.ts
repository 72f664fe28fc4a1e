/**
 * Chooses which runs (files of the sorted index) to merge, as pure functions. Only runs that are adjacent in age can be
 * merged, because a newer run overrides an older one.
 */
import type { RunInfo } from "../format/order-manifest.js";

export interface PlannedRun {
  readonly info: Pick<RunInfo, "entries" | "removals">;
  readonly isMerging: boolean;
}

/**
 * The minimum number of files in a merge. With fewer, each entry would be copied more often. With more, each read would
 * have more files to search.
 */
const INPUTS_MIN = 4;
/** A file joins a merge only if it has at most this many times the entries of all newer inputs together. */
const SIZE_RATIO = 1.25;
/**
 * All files are merged when more than this fraction of their entries are removal markers. Each marker hides one entry,
 * so half of all entries are then dead.
 */
const REMOVALS_SHARE = 1 / 4;

/**
 * Returns the files to merge next, or an empty list if no merge is worthwhile. `runs` must be ordered with the newest
 * first.
 */
export function planRunMerge<Run extends PlannedRun>(runs: readonly Run[]): readonly Run[] {
  if (removalsShareOf(runs) > REMOVALS_SHARE && !runs.some(({ isMerging }) => isMerging)) return runs;
  for (let first = 0; first + INPUTS_MIN <= runs.length; first++) {
    const inputs: Run[] = [];
    let entries = 0;
    for (const run of runs.slice(first)) {
      if (run.isMerging || (entries > 0 && run.info.entries > entries * SIZE_RATIO)) break;
      inputs.push(run);
      entries += run.info.entries;
    }
    if (inputs.length >= INPUTS_MIN) return inputs;
  }
  return [];
}

export function removalsShareOf(runs: readonly PlannedRun[]): number {
  const sum = (field: keyof PlannedRun["info"]): number => runs.reduce((total, { info }) => total + info[field], 0);
  return sum("removals") / Math.max(1, sum("entries"));
}
