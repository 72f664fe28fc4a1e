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
  const add = (name: string, from: number, length: number): void => {
    const list = spans.get(name) ?? [];
    const last = list.at(-1);
    if (last?.[1] === from) last[1] += length;
    else list.push([from, from + length]);
    spans.set(name, list);
  };
  const { structs, ds } = Y.decodeUpdate(update);
  // Only `Item` and `GC` structs stand for inserted content. Yjs's third kind, `Skip`, only marks a gap.
  for (const struct of structs)
    if (struct instanceof Y.Item || struct instanceof Y.GC) add(`+${struct.id.client}`, struct.id.clock, struct.length);
  for (const [client, ranges] of ds.clients) for (const { clock, len } of ranges) add(`-${client}`, clock, len);
  return spans;
}

export function includes(whole: Spans, part: Spans): boolean {
  return [...part].every(([name, list]) =>
    list.every(([from, to]) => whole.get(name)?.some((span) => span[0] <= from && to <= span[1])),
  );
}
