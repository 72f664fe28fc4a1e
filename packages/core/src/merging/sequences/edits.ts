/**
 * Compares the old and the new value of a list or a text, and passes the identities of the old items on to the new
 * ones.
 *
 *     old    tea   milk   rice   salt
 *     next   salt  tea    MILK   figs   rice
 *
 * `tea` and `rice` stay. `salt` has moved. `MILK` replaces `milk` and takes over its identity, and `figs` is new.
 */
import type { Cursor } from "../record/cursor.js";
import { NO_MARKS, OWN, type Marks } from "../record/marks.js";
import { GONE_MAX, itemCount, originOf, tagOf, weightOf, withWeight, type Provenance } from "../record/provenance.js";
import { isJsonList, type Json } from "../values/json.js";
import type { PathRule } from "../values/rules.js";
import { takeApart } from "../values/shapes.js";
import type { Trail } from "../record/trail.js";
import { sequenceOfElements } from "./keyed-lists.js";
import { isExchange, matched, matchedByPlaces, singlesIn } from "./matching.js";
import { keysByNames } from "./names.js";
import { contentsOf, firstSequence, insertionOf, itemOf, keysOfItems, lineEndOf, provenanceOf } from "./sequence.js";
import { sequenceKind, sequenceOf, undisputed } from "./sequence.js";
import type { Content, Item, Sequence, SequenceKind } from "./sequence.js";
import { afterSplice } from "./splices.js";
import { isTupleChange, shiftOf } from "./tuples.js";

export interface Edited extends Sequence {
  /**
   * For each item of the list or text after a write's edit: the index that it, or the item that it replaces, had before
   * the edit. -1 for an inserted item.
   */
  readonly places: Int32Array;
  /** How many items the write has inserted or moved. They are numbered from 0, so this is the next free `index`. */
  readonly placed: number;
}

/** For an element that a write replaces: the name of the write if it has computed the new content, and otherwise 0. */
type Computing = (old: Json, next: Json) => number;

/**
 * Limits the search for which new item replaces which old one between two unchanged items. With more possible pairs
 * than this, the items are simply paired in their order.
 */
const PAIRS_MAX = 10_000;

/**
 * The provenance for `next`, the list or text by which a write replaces `old`. Undefined unless both are lists without
 * ids, or both are texts.
 *
 * It is also undefined if the write changes a tuple of numbers, such as a point. A tuple must not be merged number by
 * number, and without a provenance any concurrent change of it is a conflict.
 */
export function provenanceAfter(
  trail: Trail,
  old: Cursor,
  next: Json | undefined,
  rule: PathRule | undefined,
  computing?: Computing,
): Provenance | undefined {
  const kind = sequenceKind(next, rule);
  if (kind === undefined || kind !== sequenceKind(old.value, rule)) return undefined;
  const known = isJsonList(old.value) ? provenanceAt(trail, old, old.value) : undefined;
  const spliced = known && afterSplice(known, old.value as Json[], next as Json[]);
  if (spliced !== undefined) return spliced;
  const before = sequenceAt(trail, old);
  const contents = contentsOf(next);
  if (isTupleChange(before.items, contents)) return undefined;
  const after = afterEdit(before, contents, kind, kind === "list" ? computing : undefined);
  return provenanceOf({ ...after, items: after.items.map(undisputed) });
}

/**
 * The provenance of `list`: the stored one, or a new one if the change record has none. `at` points to the list and its
 * node in the record. The result is what {@link sequenceAt} would give, but this creates no object for each element.
 *
 * Returns undefined if the list has unique ids now, or if it had them at its last write, so that the record has an
 * entry for each element. The provenance must then be computed from those entries.
 */
function provenanceAt(trail: Trail, at: Cursor, list: readonly Json[]): Provenance | undefined {
  const count = list.length + 1;
  const stored = at.node?.children === undefined ? at.node?.entry?.provenance : undefined;
  if (stored !== undefined && itemCount(stored) === count) return stored;
  if (at.node?.shape !== undefined || takeApart([list], trail.rules.rule) !== undefined) return undefined;
  const first = provenanceOf(firstSequence([], at.entry.marks, at.entry.isExact));
  return { ...first, runs: [{ ...originOf(NO_MARKS, 0), count }] };
}

export function sequenceAt(trail: Trail, at: Cursor): Sequence {
  const { entry, node } = at;
  const contents = contentsOf(at.value);
  const isLeaf = node?.children === undefined;
  return (
    sequenceOf(contents, isLeaf ? node?.entry?.provenance : undefined) ??
    sequenceOfElements(trail, at) ??
    firstSequence(contents, isLeaf ? entry.marks : at.marks, isLeaf && entry.isExact)
  );
}

/**
 * The provenance of a list that this write has created. The elements count as appended to an empty list, so a merge
 * joins them with those of a concurrent creation.
 *
 * `since` has the dots of any earlier writes that left the path without a list, such as a delete.
 */
export function provenanceOfAppended(list: Json, since: Marks): Provenance {
  const { length } = list as readonly Json[];
  const appended = length === 0 ? [] : [{ ...originOf(OWN, 0), count: length }];
  const runs = [...appended, { ...originOf(NO_MARKS, 0), count: 1 }];
  return { revision: 2, since, isExact: false, lineEnds: NO_MARKS, reordered: NO_MARKS, gone: [], runs };
}

export function afterEdit(old: Sequence, next: readonly Content[], kind: SequenceKind, computing?: Computing): Edited {
  const withContent = (item: Item, content: Content): Item =>
    item.key === content.key
      ? itemOf(content, item)
      : itemOf(content, { ...item, changed: OWN, computedBy: computing?.(item.value, content.value) ?? 0 });
  const { staying, moved = new Map<number, number>() } = compared(old.items, next, kind);
  const sources = new Set(moved.values());
  const places = staying.slice();
  const items: Item[] = [];
  const gone = [...old.gone];
  let placed = 0;
  let from = 0;
  for (const [end, to] of staying.entries()) {
    if (to < 0) continue;
    const left = placesBetween(from, to).filter((place) => !sources.has(place));
    // Typing into an empty line counts as an insertion. As a replacement, it would conflict with every other writer who
    // types there.
    const replaceable = left.filter((place) => kind === "list" || old.items[place]?.key.trim() !== "");
    const added = placesBetween(items.length, end).filter((at) => !moved.has(at));
    const replacing = paired(added, replaceable, (at, place) => likeness(next[at], old.items[place]));
    while (items.length < end) {
      const at = items.length;
      const content = next[items.length] as Content;
      const before = old.items[(places[at] = moved.get(at) ?? replacing.get(at) ?? -1)];
      if (before === undefined) items.push(itemOf(content, originOf(OWN, placed++)));
      else if (!moved.has(at)) items.push(withContent(before, content));
      else {
        const weight = weightOf(before) + (isExchange(staying, at, places[at] as number) ? 1 : 2);
        items.push(withContent(movedTo(before, withWeight(placed++, weight)), content));
      }
    }
    const replaced = new Set(replacing.values());
    for (const item of left.flatMap((place) => (replaced.has(place) ? [] : (old.items[place] as Item))))
      if (item.name !== 0 || kind === "list") gone.push(tagOf(item));
    // In a text, if lines were removed here and not replaced, the next line notes that in its `gap`. A merge needs this
    // to see that two writers have removed the same lines and inserted different ones, which is a conflict. A list
    // needs no such note, because both new elements can stay.
    const hasGap = kind === "text" && replacing.size < replaceable.length;
    const kept = old.items[to] as Item;
    items.push(withContent(hasGap ? { ...kept, gap: OWN } : kept, next[end] as Content));
    from = to + 1;
  }
  const [before, after] = kind === "text" ? [lineEndOf(old.items), lineEndOf(next)] : [];
  const lineEnds = before === after || before === undefined || after === undefined ? old.lineEnds : OWN;
  return { ...old, revision: 2, lineEnds, gone: gone.slice(-GONE_MAX), items, places, placed };
}

/**
 * Diffs the old items against the new contents. `staying` has, for each new item, the index of the old item that has
 * kept its position, or -1 (see {@link matched}). `moved` maps the new index of each moved item to its old index.
 */
function compared(
  old: readonly Item[],
  next: readonly Content[],
  kind: SequenceKind,
): { readonly staying: Int32Array; readonly moved?: Map<number, number> } {
  const shift = shiftOf(old, next);
  if (shift !== 0) return { staying: shifted(next.length, shift) };
  const before = keysOfItems(old);
  const after = kind === "list" ? keysByNames(old, next) : keysOfItems(next);
  const staying = matched(before, after);
  const slots = matchedByPlaces(before, after, staying);
  return slots ? { staying: slots } : { staying, moved: movesIn(old, after, staying) };
}

/**
 * The diff for a list that has dropped `shift` items at one end and gained as many at the other, as from `[5, 6, 7]` to
 * `[6, 7, 8]`. Returns for each new item its old index, or -1 if it was inserted. Every sequence has a sentinel item
 * after its last element. `length` includes the sentinel, which always matches itself.
 */
function shifted(length: number, shift: number): Int32Array {
  const end = length - 1;
  return Int32Array.from({ length }, (_, at) => (at === end ? end : at + shift < end ? Math.max(-1, at + shift) : -1));
}

/**
 * Finds the items that the write has moved, and maps the new index of each to its old index. Only an item whose content
 * was unique in the old sequence counts. Any other could just as well be a new item.
 */
function movesIn(old: readonly Item[], next: readonly string[], staying: Int32Array): Map<number, number> {
  const moves = new Map<number, number>();
  const kept = new Set(staying);
  if (!kept.delete(-1) || kept.size === old.length) return moves;
  const singles = singlesIn(keysOfItems(old), 0, old.length);
  for (const [at, key] of next.entries()) {
    const place = staying[at] === -1 ? singles.get(key) : undefined;
    if (place === undefined || kept.has(place)) continue;
    moves.set(at, place);
    kept.add(place);
  }
  return moves;
}

/**
 * The list element after this write has moved it. Its identity (`born` and `index`) stands for its position, so it gets
 * a new one. It keeps its tag, the ID by which a merge recognizes it in versions that have not seen the move. It also
 * keeps the dots of the writes that inserted it and last changed it.
 */
function movedTo(item: Item, index: number): Item {
  return { ...item, born: OWN, index, name: (tagOf(item) - index) >>> 0, firstBorn: insertionOf(item), gap: NO_MARKS };
}

function placesBetween(from: number, to: number): number[] {
  return from === to ? [] : Array.from({ length: to - from }, (_, at) => from + at);
}

/**
 * A write has removed some items between two unchanged ones, and added others there. This decides which added item
 * counts as an edit of which removed one, and maps the index of each such added item to that of the removed one. It
 * makes as many pairs as possible, and keeps their order. Where there is a choice, it takes the pair with the highest
 * `score`.
 */
function paired(
  added: readonly number[],
  removed: readonly number[],
  score: (added: number, removed: number) => number,
): Map<number, number> {
  if (added.length > removed.length)
    return new Map(
      Array.from(
        paired(removed, added, (a, b) => score(b, a)),
        ([place, at]) => [at, place],
      ),
    );
  const pairs = new Map<number, number>();
  let spare = added.length * removed.length <= PAIRS_MAX ? removed.length - added.length : 0;
  let from = 0;
  for (const at of added) {
    const scores = spare === 0 ? [0] : removed.slice(from, from + spare + 1).map((place) => score(at, place));
    const skipped = scores.indexOf(Math.max(...scores));
    pairs.set(at, removed[from + skipped] as number);
    from = from + skipped + 1;
    spare = spare - skipped;
  }
  return pairs;
}

/** How similar two items are: the length of the common prefix of their contents, plus that of the common suffix. */
export function likeness(one: Content | undefined, other: Content | undefined): number {
  const a = one?.key ?? "";
  const b = other?.key ?? "";
  const most = Math.min(a.length, b.length);
  let start = 0;
  let end = 0;
  while (start < most && a[start] === b[start]) start++;
  while (start + end < most && a.at(-1 - end) === b.at(-1 - end)) end++;
  return start + end;
}
