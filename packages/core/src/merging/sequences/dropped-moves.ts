/**
 * Finds the moves within a list that a merge would undo, so that they become a conflict instead (I1704). That happens if
 * two writers move one element to different places. A swap of neighbors does not tell which of the two was moved, so it
 * counts only if the merge reverses it:
 *
 *     ancestor   a b c d
 *     Ada        b a c d     b up, or a down
 *     Bob        a c b d     b down, or c up: no order has both swaps
 */
import { coversAll } from "../record/marks.js";
import { tagOf, weightOf } from "../record/provenance.js";
import { haveSameKeys, isMoved, type Item, type VersionSequence } from "./sequence.js";

/** One version's order of a list, with the elements that it has moved without the knowledge of another version. */
export interface Moved<Key> {
  readonly order: readonly Key[];
  /** The index of each element in `order`. */
  readonly places: ReadonlyMap<Key, number>;
  readonly moved: ReadonlySet<Key>;
}

export function movedIn<Key>(order: readonly Key[], moved: readonly Key[]): Moved<Key> {
  return { order, places: new Map(order.map((key, at) => [key, at])), moved: new Set(moved) };
}

/**
 * The two elements of a swap by which `own` has put `key` before its next element, if the merged order reverses that swap
 * because `other` has moved one of them. A diff always takes a swap for a move of the element that ends up first.
 * `places` has the index of each element in the merged order.
 */
export function reversedSwap<Key>(
  key: Key,
  own: Moved<Key>,
  other: Moved<Key>,
  places: ReadonlyMap<Key, number>,
): Key[] {
  let at = (own.places.get(key) as number) + 1;
  while (at < own.order.length && !other.places.has(own.order[at] as Key)) at++;
  const next = own.order[at];
  if (next === undefined || own.moved.has(next) || !(other.moved.has(key) || other.moved.has(next))) return [];
  return (places.get(next) ?? Infinity) < (places.get(key) ?? -1) ? [key, next] : [];
}

/**
 * For a list without ids whose `merged` items undo a move: the items once more for each version that takes part, by its
 * index and the newest last, with the disputed elements where that version has them. Empty if all moves are kept.
 */
export function rivalOrders(versions: readonly VersionSequence[], merged: readonly Item[]): [number, Item[]][] {
  const movers = versions.filter(({ items }) => items.some(isNotedMove));
  const rivals = new Set<VersionSequence>();
  const tags = new Set<number>();
  for (const one of movers) {
    for (const another of movers) {
      const dropped = one === another ? [] : droppedTags(one, another, merged);
      if (dropped.length > 0) rivals.add(one).add(another);
      for (const tag of dropped) tags.add(tag);
    }
  }
  const orders = versions.flatMap((version, at): [number, Item[]][] =>
    rivals.has(version) ? [[at, withPlacesOf(version, merged, tags)]] : [],
  );
  return orders.some(([, items]) => !haveSameKeys(items, orders[0]?.[1] ?? [])) ? orders : [];
}

/** The `merged` items, with each element in `tags` at its position in `version`, and with that position's identity. */
function withPlacesOf(version: VersionSequence, merged: readonly Item[], tags: ReadonlySet<number>): Item[] {
  const byTag = new Map(merged.map((item) => [tagOf(item), item]));
  const own = new Map(version.items.map((item) => [tagOf(item), item]));
  const behind = new Map<Item | undefined, Item[]>();
  let last: Item | undefined;
  for (const [tag, { born, index, name, firstBorn }] of own) {
    const item = byTag.get(tag);
    if (item === undefined || !tags.has(tag)) last = item ?? last;
    else behind.set(last, [...(behind.get(last) ?? []), { ...item, born, index, name, firstBorn }]);
  }
  const items = [...(behind.get(undefined) ?? [])];
  for (const item of merged) {
    if (!tags.has(tagOf(item))) items.push(item, ...(behind.get(item) ?? []));
    else if (!own.has(tagOf(item))) items.push(item);
  }
  return items;
}

/** The tags of the elements whose moves by `one` the `merged` list undoes, because of moves by `another`. */
function droppedTags(one: VersionSequence, another: VersionSequence, merged: readonly Item[]): number[] {
  const own = movesOf(one, another);
  const other = movesOf(another, one);
  if (own.moved.size === 0 || other.moved.size === 0) return [];
  const places = new Map(merged.map((item, at) => [tagOf(item), at]));
  const ownGaps = gapsIn(own, other);
  const otherGaps = gapsIn(other, own);
  return [...own.moved].flatMap((tag) => {
    const theirs = another.items[other.places.get(tag) ?? -1];
    if (theirs === undefined || !places.has(tag)) return [];
    // Both weights have grown from the same number, by 1 for a swap and by 2 for any other move.
    const lead = weightOf(one.items[own.places.get(tag) as number] as Item) - weightOf(theirs);
    if (lead === (other.moved.has(tag) ? -1 : 1)) return reversedSwap(tag, own, other, places);
    const isElsewhere = ownGaps.get(tag) !== otherGaps.get(tag) || !sharesNeighbor(tag, own, other);
    return other.moved.has(tag) && lead <= 0 && isElsewhere ? tag : [];
  });
}

function movesOf({ items }: VersionSequence, { clock }: VersionSequence): Moved<number> {
  const moved = items.filter((item) => isNotedMove(item) && !coversAll(clock, item.born));
  return movedIn(items.map(tagOf), moved.map(tagOf));
}

/** For each element of `own`: how many elements before it both versions have, and neither has moved. */
function gapsIn(own: Moved<number>, other: Moved<number>): Map<number, number> {
  const staying = new Set(other.order.filter((tag) => !own.moved.has(tag) && !other.moved.has(tag)));
  let count = 0;
  return new Map(own.order.map((tag) => [tag, (count += Number(staying.has(tag)))]));
}

/** Whether both orders have the same element directly before `tag`, or behind it, among the elements that both have. */
function sharesNeighbor(tag: number, own: Moved<number>, other: Moved<number>): boolean {
  const beside = ({ order, places }: Moved<number>, { places: theirs }: Moved<number>, step: number): unknown => {
    let at = (places.get(tag) as number) + step;
    while (at in order && !theirs.has(order[at] as number)) at += step;
    return order[at];
  };
  return [-1, 1].some((step) => beside(own, other, step) === beside(other, own, step));
}

/** Moves from releases before 0.7 have no `source`, and merge as they always did. */
function isNotedMove(item: Item): boolean {
  return item.source !== 0 && isMoved(item);
}
