/**
 * A *span* is a range of a change feed, beyond the feed's cursor, whose keys have already been replicated. The cursor
 * moves only by whole pages of entries, and cannot pass a key that keeps failing. Spans record the progress beyond it,
 * so that those keys are not offered again after a reconnect (I1061).
 */

/**
 * The feed entries with a number above `after`, up to and including `last`. In a list, spans are sorted, and neither
 * overlap nor touch.
 */
export interface Span {
  readonly after: bigint;
  readonly last: bigint;
}

/**
 * Merges `spans`, ranges of feed numbers that may overlap, into a sorted list of separate ranges. Those that end at or
 * before the feed number `after` are dropped.
 */
export function united(spans: readonly Span[], after: bigint): Span[] {
  const all: Span[] = [];
  for (const span of spans.toSorted((a, b) => Number(a.after - b.after))) {
    const before = all.at(-1);
    if (span.last <= (before?.last ?? after) || span.last <= span.after) continue;
    if (before === undefined || span.after > before.last) all.push(span);
    else all[all.length - 1] = { after: before.after, last: span.last };
  }
  return all;
}

/** Returns the parts of `whole`, a range of feed numbers, that none of the ranges in `holes` covers. */
export function without(whole: Span, holes: readonly Span[]): Span[] {
  const left: Span[] = [];
  let { after } = whole;
  for (const hole of [...united(holes, after), { after: whole.last, last: whole.last }]) {
    const last = hole.after < whole.last ? hole.after : whole.last;
    if (last > after) left.push({ after, last });
    if (hole.last > after) after = hole.last;
  }
  return left;
}

/** Whether one of the sorted `spans` contains all of `part`. */
export function covers(spans: readonly Span[], part: Span): boolean {
  let low = 0;
  let high = spans.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((spans[middle] as Span).last < part.last) low = middle + 1;
    else high = middle;
  }
  return low < spans.length && (spans[low] as Span).after <= part.after;
}
