/**
 * Describes a Yjs update by the ranges of Yjs clock values (which number each client's insertions) that it inserts and
 * deletes. Comparing these is much cheaper than building a document from the updates.
 */
import * as Y from "yjs";

type Span = [from: number, to: number];

/**
 * The ranges of content that a Yjs update inserts and deletes, by which one update can be tested for including another.
 * Yjs numbers each client's insertions with a counter (its *clock*), and the ranges are of those numbers. The key is
 * the Yjs client's ID, with the prefix `+` for insertions and `-` for deletions.
 */
export type Spans = ReadonlyMap<string, readonly Span[]>;

export function spansOf(update: Uint8Array): Spans {
  const spans = new Map<string, Span[]>();
  const { structs, ds } = Y.decodeUpdate(update);
  // Only `Item` and `GC` structs stand for inserted content. Yjs's third kind, `Skip`, only marks a gap.
  for (const struct of structs)
    if (struct instanceof Y.Item || struct instanceof Y.GC)
      add(spans, `+${struct.id.client}`, struct.id.clock, struct.length);
  for (const [client, ranges] of ds.clients) for (const { clock, len } of ranges) add(spans, `-${client}`, clock, len);
  return spans;
}

/** The ranges of the insertions whose content the update has, under the names that their deletions have in `spansOf`. */
export function contentSpansOf(update: Uint8Array): Spans {
  const spans = new Map<string, Span[]>();
  for (const struct of Y.decodeUpdate(update).structs)
    if (struct instanceof Y.Item && !(struct.content instanceof Y.ContentDeleted))
      add(spans, `-${struct.id.client}`, struct.id.clock, struct.length);
  return spans;
}

function add(spans: Map<string, Span[]>, name: string, from: number, length: number): void {
  const list = spans.get(name) ?? [];
  const last = list.at(-1);
  if (last?.[1] === from) last[1] += length;
  else list.push([from, from + length]);
  spans.set(name, list);
}

/** Whether the two have a clock in common. The ranges of each client are in ascending order. */
export function overlap(a: Spans, b: Spans): boolean {
  return [...a].some(([name, list]) => {
    const others = b.get(name) ?? [];
    let at = 0;
    return list.some(([from, to]) => {
      while ((others[at]?.[1] ?? Infinity) <= from) at++;
      return (others[at]?.[0] ?? Infinity) < to;
    });
  });
}

export function includes(whole: Spans, part: Spans): boolean {
  return [...part].every(([name, list]) =>
    list.every(([from, to]) => whole.get(name)?.some((span) => span[0] <= from && to <= span[1])),
  );
}
