/**
 * Prepares the candidates of a conflict about a list or a text for a write. Afterwards they all have the same undisputed items, with
 * the same identities, and differ only in the disputed items between those:
 *
 *     shown   book  [pen]       lamp
 *     rival   book  [ink  cup]  lamp
 */
import { OWN } from "../record/marks.js";
import { originOf } from "../record/provenance.js";
import type { MarkedCandidate } from "../record/record.js";
import { isJsonList } from "../values/json.js";
import { matched } from "./matching.js";
import { contentsOf, firstSequence, idOf, itemOf, keysOfItems, sequenceOf, undisputed } from "./sequence.js";
import type { Item, Sequence } from "./sequence.js";
import { mayHaveOneStart } from "./slots.js";

/**
 * The items of one conflicting value that are in conflict, grouped by position. The key is the number of undisputed
 * items before the group, which is the same in all values of the conflict.
 */
export type Disputes = ReadonlyMap<number, readonly Item[]>;

/** A conflicting value of a list or a text, with its items, and with those of them that are in conflict. */
export interface Disputing {
  readonly candidate: MarkedCandidate;
  readonly sequence: Sequence;
  readonly disputes: Disputes;
}

/**
 * Lines up the conflicting values of a list or a text, and finds the items in which they differ. The result begins with
 * `shown`, the value that the writer saw. The other values (`all`) follow, the oldest first.
 */
export function disputing(shown: MarkedCandidate, all: readonly MarkedCandidate[]): [Disputing, ...Disputing[]] {
  const rivals = all.some(({ group }) => group !== undefined) && !areOfOneMerge(shown, all) ? needed(shown, all) : all;
  const candidates = [shown, ...rivals];
  return aligned(shown, rivals).map((sequence, at) => ({
    candidate: candidates[at] as MarkedCandidate,
    sequence,
    disputes: disputesOf(sequence),
  })) as [Disputing, ...Disputing[]];
}

function areOfOneMerge({ group }: MarkedCandidate, rivals: readonly MarkedCandidate[]): boolean {
  return group !== undefined && rivals.every((rival) => rival.group === group);
}

/**
 * Drops the conflicting values of a list or a text that add nothing to the others. `shown` is the value that the writer
 * saw. For example, one rival adds the item `x` to it, another adds `y`, and a third adds both. Then only the third is
 * kept. Items that a rival lacks are treated in the same way, and so are elements that it has in another order.
 *
 * This bounds the number of values. Two concurrent writes may each store all values of a conflict again, with different
 * identities for the items. A merge cannot tell that these are the same values, and keeps both sets. So their number
 * would double each time that two writes are concurrent.
 */
function needed(shown: MarkedCandidate, rivals: readonly MarkedCandidate[]): MarkedCandidate[] {
  const keysIn = ({ value }: MarkedCandidate): Set<string> => new Set(keysOfItems(contentsOf(value)));
  const own = keysIn(shown);
  const differences = rivals.map((rival) => {
    const keys = keysIn(rival);
    const unshared = [...new Set([...keys, ...own])].filter((key) => keys.has(key) !== own.has(key));
    return { rival, left: isJsonList(rival.value) ? [...unshared, ...swapsIn(keys, own)] : unshared };
  });
  const kept = new Set(differences.flatMap(({ rival, left }) => (left.length === 0 ? rival : [])));
  for (;;) {
    const most = differences.reduce((a, b) => (b.left.length > a.left.length ? b : a));
    if (most.left.length === 0) return rivals.filter((rival) => kept.has(rival));
    kept.add(most.rival);
    const covered = new Set(most.left);
    for (const each of differences) each.left = each.left.filter((key) => !covered.has(key));
  }
}

/** Names each pair of neighbors in `keys` that the list `own` has in the opposite order. */
function swapsIn(keys: ReadonlySet<string>, own: ReadonlySet<string>): string[] {
  const places = new Map(Array.from(own, (key, place) => [key, place]));
  const shared = [...keys].filter((key) => own.has(key));
  return shared.flatMap((key, at) => {
    const next = shared[at + 1] ?? key;
    return (places.get(next) as number) < (places.get(key) as number) ? `${key}\n${next}` : [];
  });
}

/**
 * Lines up the conflicting values of a list or a text: `shown`, which the writer saw, and its rivals. Returns the items
 * of each. Items that all values share have the same identity, and the rest are marked as disputed.
 *
 * If a rival and `shown` are results of the same item-by-item merge, their identities match already. Any other rival is
 * matched with `shown` by a diff of their contents.
 */
function aligned(shown: MarkedCandidate, rivals: readonly MarkedCandidate[]): Sequence[] {
  const [own, ...others] = [shown, ...rivals].map(({ value, provenance }) => sequenceOf(contentsOf(value), provenance));
  // Decide whether `shown` can keep the identities of its items. A rival needs no matching if one item-by-item merge
  // has produced both it and `shown`, as its conflicting results. Any other rival is diffed against `shown`, and its
  // matching items take over the identities from `shown`.
  //
  // But a concurrent edit of that rival still uses the rival's old identities, in which the same index may stand for
  // another item. A later merge compares identities if two provenances seem to have started from the same list
  // (`mayHaveOneStart`), and would then pair up the wrong items. If that could happen, `shown` gets a new provenance,
  // which starts from its present value, and so is not mistaken for the rival's old one.
  const isKept =
    own !== undefined &&
    others.every(
      (other, at) => areOfOneMerge(shown, rivals.slice(at, at + 1)) || !other || !mayHaveOneStart(own, other),
    );
  const base = isKept ? own : firstSequence(contentsOf(shown.value), shown.marks, true);
  const placeById = new Map(base.items.map((item, at) => [idOf(item), at]));
  const compared = rivals.map((rival, at) => {
    const merged = isKept && areOfOneMerge(shown, [rival]) ? others[at]?.items : undefined;
    const contents = merged ?? contentsOf(rival.value);
    const places =
      merged?.map((item) => (item.disputed.length > 0 ? -1 : (placeById.get(idOf(item)) ?? -1))) ??
      matched(keysOfItems(base.items), keysOfItems(contents));
    return { rival, merged, contents, places };
  });
  const sets = compared.map(({ places }) => new Set(places));
  const isShared = (place: number): boolean => place >= 0 && sets.every((set) => set.has(place));
  const hasMerged = compared.some(({ merged }) => merged !== undefined);
  const disputedBy = (item: Item, { marks }: MarkedCandidate, isMerged: boolean): Item =>
    isMerged && item.disputed.length > 0 ? item : { ...item, disputed: marks.length > 0 ? marks : OWN };

  const items = base.items.map((item, at) => (isShared(at) ? undisputed(item) : disputedBy(item, shown, hasMerged)));
  const rest = compared.map(({ rival, merged, contents, places }) => {
    let index = 0;
    return contents.map((content, at) => {
      const place = places[at] as number;
      const item = itemOf(content, merged?.[at] ?? items[place] ?? originOf(OWN, index++));
      return isShared(place) ? item : disputedBy(item, rival, merged !== undefined);
    });
  });
  return [items, ...rest].map((each) => ({ ...base, items: each }));
}

function disputesOf({ items }: Sequence): Disputes {
  const disputes = new Map<number, Item[]>();
  let place = 0;
  for (const item of items) {
    if (item.disputed.length === 0) place++;
    else if (disputes.get(place)?.push(item) === undefined) disputes.set(place, [item]);
  }
  return disputes;
}
