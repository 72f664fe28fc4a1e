/**
 * A fast path of edits.ts, for a write that only inserts elements into a list at one place, or only removes some. It changes the runs
 * of the provenance, and makes no item for the elements that stay. The result is the same.
 */
import { NO_MARKS, OWN } from "../record/marks.js";
import { GONE_MAX, itemCount, originOf, runsOf, tagOf, type Provenance, type Run } from "../record/provenance.js";
import { sameJson, type Json } from "../values/json.js";

/** Undefined if the write is no such splice. `provenance` must fit `old`. */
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

/** The items at these places, none of them disputed. */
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
