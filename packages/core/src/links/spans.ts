/** Stretches of a feed beyond its cursor whose keys have crossed. They keep the progress within a page, and behind a key that waits (I1061). */

/** The entries behind `after`, up to `last`. In a list, spans are in order and do not touch. */
export interface Span {
  readonly after: bigint;
  readonly last: bigint;
}

/** What these spans, which may overlap, cover behind `after`. */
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

/** What is left of `whole` without the holes. */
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

/** Whether one of the spans has all of `part`. */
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
