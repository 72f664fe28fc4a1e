/** Chooses the runs to merge. Only neighbours can be merged, because the newer of two runs hides the older. Pure. */
import type { RunInfo } from "../format/order-manifest.js";

export interface PlannedRun {
  readonly info: Pick<RunInfo, "entries" | "removals">;
  readonly isMerging: boolean;
}

/** Fewer would copy each entry more often, and more would give each read more runs to search. */
const INPUTS_MIN = 4;
/** A run joins a merge if it is at most so much larger than the newer inputs together. */
const SIZE_RATIO = 1.25;
/** Each removal hides one entry, so from this share on half of what the runs hold is dead. */
const REMOVALS_SHARE = 1 / 4;

/** `runs`: the newest first. The result is empty if no merge is worthwhile. */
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
