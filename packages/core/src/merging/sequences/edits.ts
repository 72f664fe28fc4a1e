/** Passes the identities of a sequence's items on to the value that a write makes of it. */
import { isJsonNumber, type Json } from "../values/json.js";
import type { Cursor } from "../record/cursor.js";
import { NO_MARKS, OWN, type Marks } from "../record/marks.js";
import { GONE_MAX, originOf, tagOf, type Provenance } from "../record/provenance.js";
import type { PathRule } from "../values/rules.js";
import { matched } from "./matching.js";
import {
  contentsOf,
  firstSequence,
  itemOf,
  keysOfItems,
  lineEndOf,
  provenanceOf,
  sequenceKind,
  sequenceOf,
} from "./sequence.js";
import type { Content, Item, Sequence, SequenceKind } from "./sequence.js";

export interface Edited extends Sequence {
  /** For each item, the place of the old one that it is or has replaced, or -1. */
  readonly places: Int32Array;
}

/** Undefined unless both are lists or texts. A rearranged list starts again, which makes a question of any concurrent change. */
export function provenanceAfter(
  old: Cursor,
  next: Json | undefined,
  rule: PathRule | undefined,
): Provenance | undefined {
  const kind = sequenceKind(next, rule);
  if (kind === undefined || kind !== sequenceKind(old.value, rule)) return undefined;
  const { entry, node } = old;
  const contents = contentsOf(old.value);
  const before =
    node?.children === undefined
      ? (sequenceOf(contents, node?.entry?.provenance) ?? firstSequence(contents, entry.marks, entry.isExact))
      : firstSequence(contents, old.marks, false);
  const after = afterEdit(before, contentsOf(next), kind);
  if (kind === "list" && isRearranged(before, after)) return undefined;
  return provenanceOf({ ...after, items: after.items.map(undisputed) });
}

/** Of a list that a write has started by appending to none. `since`: the marks of its absence. */
export function provenanceOfAppended(list: Json, since: Marks): Provenance {
  return provenanceOf(afterEdit(firstSequence(contentsOf([]), since, false), contentsOf(list), "list"));
}

/** Where items are removed and others inserted, the first of those replace the first of these, and take over their identities. */
export function afterEdit(old: Sequence, next: readonly Content[], kind: SequenceKind): Edited {
  const places = matched(keysOfItems(old.items), keysOfItems(next));
  const items: Item[] = [];
  const gone = [...old.gone];
  let [inserted, from] = [0, 0];
  for (const [end, to] of places.entries()) {
    if (to < 0) continue;
    while (items.length < end) {
      const content = next[items.length] as Content;
      if (from < to) places[items.length] = from;
      const replaced = from < to ? old.items[from++] : undefined;
      items.push(itemOf(content, replaced ? { ...replaced, changed: OWN } : originOf(OWN, inserted++)));
    }
    const kept = old.items[to] as Item;
    for (const item of old.items.slice(from, to)) if (item.name !== 0) gone.push(tagOf(item));
    // Different elements may follow one removal, but different lines would be two replacements of it.
    items.push(itemOf(next[end] as Content, from < to && kind === "text" ? { ...kept, gap: OWN } : kept));
    from = to + 1;
  }
  const [before, after] = kind === "text" ? [lineEndOf(old.items), lineEndOf(next)] : [];
  const lineEnds = before === after || before === undefined || after === undefined ? old.lineEnds : OWN;
  return { since: old.since, isExact: old.isExact, lineEnds, gone: gone.slice(-GONE_MAX), items, places };
}

/** Whether a write has done more to a list than to insert and remove. Its places may then have a meaning, as in the point `[3, 4]`. */
function isRearranged(old: Sequence, { items, places }: Edited): boolean {
  const kept = new Set(places);
  const removed = new Set(keysOfItems(old.items.filter((_, at) => !kept.has(at))));
  const isReplacedOrMoved = ({ key }: Item, at: number): boolean =>
    places[at] === -1 ? removed.has(key) : key !== old.items[places[at] as number]?.key;
  return isTupleChange(old.items, items) || items.some(isReplacedOrMoved);
}

/** Whether both are numbers, and equally many: `[3, 4]` to `[4, 5]` is no removal and insertion. */
export function isTupleChange(old: readonly Content[], next: readonly Content[]): boolean {
  const areNumbers = (items: readonly Content[]): boolean =>
    items.slice(0, -1).every(({ value }) => isJsonNumber(value));
  return old.length === next.length && areNumbers(old) && areNumbers(next);
}

export function undisputed(item: Item): Item {
  return item.disputed.length === 0 ? item : { ...item, disputed: NO_MARKS };
}
