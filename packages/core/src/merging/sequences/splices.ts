/**
 * A fast path for edits.ts, for a write that only inserts elements at one position of a list, or only removes
 * consecutive elements. It edits the run-length encoded provenance directly, without creating an object for each
 * element. The result is the same as on the ordinary path.
 */
import { NO_MARKS, OWN } from "../record/marks.js";
import { GONE_MAX, itemCount, originOf, runsOf, tagOf, type Provenance, type Run } from "../record/provenance.js";
import { sameJson, type Json } from "../values/json.js";

/**
 * The provenance of the list `next`, given that of `old`. Returns undefined unless the write has only inserted elements
 * at one position, or only removed consecutive elements. `provenance` must have as many items as `old` needs.
 */
export function afterSplice(
  provenance: Provenance,
  old: readonly Json[],
  next: readonly Json[],
): Provenance | undefined {
  const shorter = Math.min(old.length, next.length);
  if (old.length === next.length) return undefined;
  let start = 0;
  let end = 0;
  while (start < shorter && sameJson(old[start], next[start])) start++;
  while (start + end < shorter && sameJson(old[old.length - 1 - end], next[next.length - 1 - end])) end++;
  if (start + end < shorter) return undefined;

  const rest = old.length - end;
  const inserted = next.length > old.length ? [{ ...originOf(OWN, 0), count: next.length - old.length }] : [];
  const removed = runsBetween(provenance, Math.max(start, rest - GONE_MAX), rest).flatMap((run) =>
    Array.from({ length: run.count }, (_, at) => tagOf({ ...run, index: run.index + at })),
  );
  const runs = [
    ...runsBetween(provenance, 0, start),
    ...inserted,
    ...runsBetween(provenance, rest, itemCount(provenance)),
  ];
  return { ...provenance, revision: 2, gone: [...provenance.gone, ...removed].slice(-GONE_MAX), runs: runsOf(runs) };
}

/**
 * The part of a provenance for the items from index `from` up to `to`. In the result, no item is marked as disputed.
 */
function runsBetween({ runs }: Provenance, from: number, to: number): Run[] {
  const between: Run[] = [];
  let place = 0;
  for (const run of runs) {
    const skipped = Math.max(0, from - place);
    const count = Math.min(run.count, to - place) - skipped;
    place += run.count;
    if (count === run.count && run.disputed.length === 0) between.push(run);
    else if (count > 0) between.push({ ...run, index: run.index + skipped, count, disputed: NO_MARKS });
  }
  return between;
}
