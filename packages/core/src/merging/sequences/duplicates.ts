/**
 * Finds insertions into a list or a text that are really one change, so that the merge keeps them only once. Equal
 * content is not enough: two sales of a pen are two sales. Only these count once:
 *
 * - the items that two attempts of one write have inserted, for example on both sides of a network partition;
 * - an element that two writers have each moved into this list from the same other one;
 * - two concurrent series of insertions at one position that are equal as a whole, unless a writer has added them as new
 *   elements (record/notes.ts). That leaves the lines of a text, as in git, and lists that were assigned.
 *
 * In these two examples of a text, the last line is the merged result:
 *
 *     Ada   x y       Ada   x y
 *     Bob   x y       Bob   x z
 *           x y             x y x z
 */
import { isRestored } from "../record/inserters.js";
import { nameOfTag, PLACED } from "../record/notes.js";
import { coversAll, hasUnseenCopy } from "../record/marks.js";
import { tagOf } from "../record/provenance.js";
import { groupedBy, inserterOf, insertionOf, keysOfItems, type Item, type VersionSequence } from "./sequence.js";
import { knows, type Slot } from "./slots.js";

type Versions = readonly VersionSequence[];

/**
 * Keeps only one of the items that several attempts of the same write have inserted. Modifies `slots`, each of which
 * lines up one item across the versions.
 */
export function dropRepeatedWrites(slots: readonly Slot[], versions: Versions): void {
  dropRepeatedInsertions(slots, versions);
  const named = slots.filter(
    (slot) => !slot.isDisputed && slot.item !== undefined && (slot.item.name !== 0 || slot.item.source > PLACED),
  );
  // If a version has removed or replaced the item that one attempt inserted, the same item from another attempt must
  // not bring it back.
  const past = versions.map(pastOf);
  for (const slot of named) {
    const { item, items } = slot as Slot & { readonly item: Item };
    const isOutdated = past.some((tags, at) => items[at] === undefined && tags.has(tagOf(item)));
    if (isOutdated && item.changed.length === 0) clear(slot);
  }
  const first = new Map<string, Slot[]>();
  let between: ReturnType<typeof othersBetween> | undefined;
  for (const slot of named.filter(isInsertion)) {
    const item = slot.item as Item;
    const name = `${item.source > PLACED ? item.source : tagOf(item)} ${item.key}`;
    const equal = first.get(name) ?? [];
    const other = equal.find((each) => areConcurrent(each, slot, versions));
    const others = other && (between ??= othersBetween(slots))(other, slot);
    const kept = other && others ? join(other, slot, placeOfBoth(other, slot, others, versions)) : slot;
    first.set(name, [...equal.filter((each) => each !== other), kept]);
  }
}

/**
 * Drops each untouched element with an id that a version lacks although it has applied the element's write. That version
 * has removed or changed what its own attempt inserted, perhaps while the list still had unique ids (record/inserters.ts).
 */
function dropRepeatedInsertions(slots: readonly Slot[], versions: Versions): void {
  const applied = versions.map(({ inserters = [] }) => new Set(inserters.map(nameOfTag)));
  if (applied.every(({ size }) => size === 0)) return;
  const untouched = versions.map(({ items }) => groupedBy(items, inserterOf));
  const contentsOf = (at: number, name: number): string[] => keysOfItems(untouched[at]?.get(name) ?? []);
  for (const slot of slots.filter(isInsertion)) {
    const item = slot.item as Item;
    const name = inserterOf(item);
    const hasRemoved = (at: number): boolean => {
      if (slot.items[at] !== undefined || applied[at]?.has(name) !== true) return false;
      // A schema may have added defaults to one copy, which is no recorded change. The copies must not drop each other then.
      const left = contentsOf(at, name);
      if (left.includes(item.key)) return false;
      const own = new Set(contentsOf(slot.items.findIndex(Boolean), name));
      return left.every((key) => own.has(key));
    };
    if (versions.some((_, at) => hasRemoved(at)) && !isRestored(insertionOf(item))) clear(slot);
  }
}

/**
 * A write and its retry may each have inserted the same item, at two positions (slots) of the merged list. Which copy
 * is kept depends on the items that other writes have inserted between the two (see {@link placeOfBoth}). This returns
 * a function that finds those items, given the two slots. The function skips consecutive items of the retried write in
 * a single step, so that a long insertion takes linear time.
 */
function othersBetween(slots: readonly Slot[]): (earlier: Slot, later: Slot) => Slot[] {
  const places = new Map(slots.map((slot, at) => [slot, at]));
  const names = slots.map(({ item }) => item?.name);
  const runEnds = slots.map((_, at) => at + 1);
  for (let at = slots.length - 2; at >= 0; at--)
    if (names[at] === names[at + 1]) runEnds[at] = runEnds[at + 1] as number;
  return (earlier, later) => {
    const start = places.get(earlier) as number;
    const end = places.get(later) as number;
    const found = [] as Slot[];
    for (let at = start; at < end;)
      if (names[at] === names[start]) at = runEnds[at] as number;
      else found.push(slots[at++] as Slot);
    return found.filter(({ item }) => item !== undefined);
  };
}

/**
 * A write and its retry have inserted the same item twice, at the positions `earlier` and `later` of the merged list.
 * This chooses which copy to keep. `between` has the items of other writes that lie between the copies.
 *
 * For example, the merged list is `x a x`, and some version has `x a`. Its users have seen `x` before `a`, so the
 * earlier copy is kept. If some version has `a x` instead, the later copy is kept. If both or neither is the case, the
 * copy with the lower identity wins.
 */
function placeOfBoth(earlier: Slot, later: Slot, between: readonly Slot[], versions: Versions): Slot {
  // A write and its retry have each inserted a copy of the same item, and only one copy may stay. `isBound` tests
  // whether some version has the copy in `slot` together with an item that lies `between` the two copies. Its users
  // have then seen those two in a certain order, which keeping only the other copy would reverse.
  //
  // The item in between may have got there by a move. The merge has already applied each move to all versions,
  // including those whose users still saw the item elsewhere. So a version counts only if its clock covers the write
  // that put that item at its present position (`born`).
  const isBound = (slot: Slot): boolean =>
    between.some(({ items }) =>
      versions.some(({ clock }, at) => slot.items[at] && items[at] && coversAll(clock, items[at].born)),
    );
  if (isBound(earlier) === isBound(later)) return earlier.id < later.id ? earlier : later;
  return isBound(earlier) ? earlier : later;
}

/**
 * Whether an undo or an import has written a list item that a concurrent version has removed or replaced (I1173). The
 * lists must then not be merged item by item, because nothing tells which came first. The undo may have brought the
 * removed item back on purpose. Or a user, whose version had the item all along, may have removed it after the undo and
 * without seeing the undo.
 */
export function lacksRestoredItem(versions: Versions): boolean {
  return versions.some((version) => {
    const copies = versions.filter(({ clock }) => hasUnseenCopy(clock.lifetimes, version.clock));
    const past = copies.length === 0 ? undefined : pastOf(version);
    return copies.some(({ items }) => items.some((item) => item.name !== 0 && past?.has(tagOf(item))));
  });
}

/**
 * The tags (IDs that survive moves and retries) of the items that the writes leading to this version have removed, or
 * whose content they have replaced. Of the removed items, a provenance remembers only the last `GONE_MAX`.
 */
function pastOf({ gone, items }: VersionSequence): Set<number> {
  return new Set([...gone, ...items.filter(({ name, changed }) => name && changed.length).map(tagOf)]);
}

/**
 * If two versions have concurrently inserted exactly the same series of items at one position, this keeps the series
 * only once. `near` has the neighboring insertions of all versions at that position, and is modified. Items that both
 * versions already share are left out of the comparison.
 */
export function dropEqualRuns(near: readonly Slot[], versions: Versions): void {
  const writers = [...versions.keys()].filter((at) => near.some(({ items }) => items[at]));
  const runOf = (one: number, other: number): Slot[] => near.filter(({ items }) => items[one] && !items[other]);
  for (const [place, one] of writers.entries()) {
    for (const other of writers.slice(0, place)) {
      const a = runOf(other, one);
      const b = runOf(one, other);
      const isPair = (slot: Slot, at: number): boolean =>
        mayBeOne(slot.item, b[at]?.item) && areConcurrent(slot, b[at] as Slot, versions);
      if (a.length !== b.length || a.length === 0 || !a.every(isPair)) continue;
      const [first, second] = (a[0] as Slot).id < (b[0] as Slot).id ? [a, b] : [b, a];
      for (const [at, slot] of first.entries()) join(slot, second[at] as Slot, slot);
    }
  }
}

/** Whether two inserted items are equal, and no writer has added one of them as an element of its own. */
function mayBeOne(a: Item | undefined, b: Item | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.key === b.key && (a.source + b.source === 0 || tagOf(a) === tagOf(b));
}

export function isInsertion({ item, items, isDisputed }: Slot): boolean {
  return item !== undefined && !isDisputed && items.includes(undefined);
}

/**
 * Whether the items in the two slots were inserted concurrently: no version that has one of them has seen the other.
 */
function areConcurrent(a: Slot, b: Slot, versions: Versions): boolean {
  const isUnknownTo = (one: Slot, other: Slot): boolean => {
    const owner = versions[one.standing[0] as number] as VersionSequence;
    return versions.every((each, at) => !other.items[at] || (!one.items[at] && !knows(each, one.item as Item, owner)));
  };
  return isUnknownTo(a, b) && isUnknownTo(b, a);
}

/**
 * Joins two items that are really one insertion, such as those of a write and its retry. `a` and `b` are their
 * positions (slots) in the merged list. The joined item goes to `into`, which is one of the two, and the other slot is
 * emptied.
 *
 * The lower of the two identities is kept. Every merge makes that same choice, so two merges cannot each remove the
 * duplicate that the other has kept.
 */
function join(a: Slot, b: Slot, into: Slot): Slot {
  const [kept, dropped] = a.id < b.id ? [a, b] : [b, a];
  const items = kept.items.map((item, at) => item ?? dropped.items[at]);
  const joined = { id: kept.id, item: kept.item, items, standing: [...kept.standing, ...dropped.standing] };
  clear(into === a ? b : a);
  return Object.assign(into, joined);
}

function clear(slot: Slot): void {
  Object.assign(slot, { item: undefined, items: slot.items.map(() => undefined), standing: [] });
}
