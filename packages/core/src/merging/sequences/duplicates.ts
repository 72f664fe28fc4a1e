/**
 * Finds the insertions that are one change. Items that merely look alike are not: two sales of a pen are two sales. Only these count once:
 *
 * - what two attempts of one write have inserted, on both sides of a network partition;
 * - two concurrent runs at one place that are equal as a whole, as in git.
 *
 *     Ada   x y       Ada   x y
 *     Bob   x y       Bob   x z
 *           x y             x y x z
 */
import { coversAll, hasUnseenCopy } from "../record/marks.js";
import { tagOf } from "../record/provenance.js";
import type { Item, VersionSequence } from "./sequence.js";
import { knows, type Slot } from "./slots.js";

type Versions = readonly VersionSequence[];

/** Changes the slots. */
export function dropRepeatedWrites(slots: readonly Slot[], versions: Versions): void {
  const named = slots.filter((slot) => !slot.isDisputed && slot.item !== undefined && slot.item.name !== 0);
  // The item of one attempt must not return where a version has since removed or replaced that of the other.
  const past = versions.map(pastOf);
  for (const slot of named) {
    const { item, items } = slot as Slot & { readonly item: Item };
    const isOutdated = past.some((tags, at) => items[at] === undefined && tags.has(tagOf(item)));
    if (isOutdated && item.changed.length === 0) clear(slot);
  }
  const first = new Map<string, Slot[]>();
  let between: ReturnType<typeof othersBetween> | undefined;
  for (const slot of named.filter(isInsertion)) {
    const name = `${tagOf(slot.item as Item)} ${slot.item?.key}`;
    const equal = first.get(name) ?? [];
    const other = equal.find((each) => areConcurrent(each, slot, versions));
    const others = other && (between ??= othersBetween(slots))(other, slot);
    const kept = other && others ? join(other, slot, placeOfBoth(other, slot, others, versions)) : slot;
    first.set(name, [...equal.filter((each) => each !== other), kept]);
  }
}

/** Finds the items of other writes between two slots of one write. It jumps over that write's own, so a long insertion takes linear time. */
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

/** Of the slots of two attempts, the one in which their item keeps its side of the items that later writes have put between them. */
function placeOfBoth(earlier: Slot, later: Slot, between: readonly Slot[], versions: Versions): Slot {
  // A moved element has its new place in all versions, but only those that have seen the move tell its order.
  const isBound = (slot: Slot): boolean =>
    between.some(({ items }) =>
      versions.some(({ clock }, at) => slot.items[at] && items[at] && coversAll(clock, items[at].born)),
    );
  if (isBound(earlier) === isBound(later)) return earlier.id < later.id ? earlier : later;
  return isBound(earlier) ? earlier : later;
}

/**
 * Whether a copy has an item that a version which knows nothing of the copy has removed or replaced (I1173). Nothing tells
 * which came first: a restore may have brought the item back on purpose, or a user may have removed it since.
 */
export function lacksRestoredItem(versions: Versions): boolean {
  return versions.some((version) => {
    const copies = versions.filter(({ clock }) => hasUnseenCopy(clock.lifetimes, version.clock));
    const past = copies.length === 0 ? undefined : pastOf(version);
    return copies.some(({ items }) => items.some((item) => item.name !== 0 && past?.has(tagOf(item))));
  });
}

/** The tags of the items that the version has removed or replaced. */
function pastOf({ gone, items }: VersionSequence): Set<number> {
  return new Set([...gone, ...items.filter(({ name, changed }) => name && changed.length).map(tagOf)]);
}

/** `near`: neighbouring insertions. A version's run, compared with another's, is what it has of them and the other lacks. */
export function dropEqualRuns(near: readonly Slot[], versions: Versions): void {
  const writers = [...versions.keys()].filter((at) => near.some(({ items }) => items[at]));
  const runOf = (one: number, other: number): Slot[] => near.filter(({ items }) => items[one] && !items[other]);
  for (const [place, one] of writers.entries()) {
    for (const other of writers.slice(0, place)) {
      const a = runOf(other, one);
      const b = runOf(one, other);
      const isPair = (slot: Slot, at: number): boolean =>
        slot.item?.key === b[at]?.item?.key && areConcurrent(slot, b[at] as Slot, versions);
      if (a.length !== b.length || a.length === 0 || !a.every(isPair)) continue;
      const [first, second] = (a[0] as Slot).id < (b[0] as Slot).id ? [a, b] : [b, a];
      for (const [at, slot] of first.entries()) join(slot, second[at] as Slot, slot);
    }
  }
}

export function isInsertion({ item, items, isDisputed }: Slot): boolean {
  return item !== undefined && !isDisputed && items.includes(undefined);
}

/** Whether no version that has one of the items has seen the other. */
function areConcurrent(a: Slot, b: Slot, versions: Versions): boolean {
  const isUnknownTo = (one: Slot, other: Slot): boolean => {
    const owner = versions[one.standing[0] as number] as VersionSequence;
    return versions.every((each, at) => !other.items[at] || (!one.items[at] && !knows(each, one.item as Item, owner)));
  };
  return isUnknownTo(a, b) && isUnknownTo(b, a);
}

/** Makes one item of both, in the slot `into`. All merges keep the lower identity, so no two of them remove each other's. */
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
