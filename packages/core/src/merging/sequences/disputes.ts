/**
 * A write to a list or a text that is in question. Only the disputed items are carried, so the write's other changes reach all
 * candidates through the merge, like those of any other write (I906).
 */
import type { Json } from "../values/json.js";
import { NO_MARKS, OWN } from "../record/marks.js";
import { originOf, type Provenance } from "../record/provenance.js";
import type { MarkedCandidate } from "../record/record.js";
import { afterEdit, undisputed, type Edited } from "./edits.js";
import { matched } from "./matching.js";
import { contentsOf, firstSequence, itemOf, keysOfItems, provenanceOf, sequenceOf, valueOf } from "./sequence.js";
import type { Item, Sequence, SequenceKind } from "./sequence.js";
import { idOf, mayHaveOneStart } from "./slots.js";

export interface AfterDispute {
  /** Of the written value. */
  readonly provenance: Provenance;
  /** The rivals that stay. They lack the write's changes. */
  readonly rivals: readonly MarkedCandidate[];
}

/** The disputed items of a candidate, by the number of other items before them, which is the same in all candidates. */
type Disputes = ReadonlyMap<number, readonly Item[]>;

/** `shown`: what the writer has made `next` of. Without `mayClose`, it has not rewritten anything. */
export function afterDispute(
  shown: MarkedCandidate,
  all: readonly MarkedCandidate[],
  next: Json,
  kind: SequenceKind,
  { decides, mayClose }: { readonly decides: boolean; readonly mayClose: boolean },
): AfterDispute {
  const rivals = all.some(({ group }) => group !== undefined) && !areOfOneMerge(shown, all) ? needed(shown, all) : all;
  const [base, ...others] = aligned(shown, rivals) as [Sequence, ...Sequence[]];
  const edit = afterEdit(base, contentsOf(next), kind);
  const [mine, ...theirs] = [base, ...others].map(disputesOf) as [Disputes, ...Disputes[]];
  const became = new Map(edit.items.map((item, at) => [base.items[edit.places[at] as number], item]));
  const left = (place: number): Item[] => (mine.get(place) ?? []).flatMap((item) => became.get(item) ?? []);
  const isUntouched = (item: Item): boolean => became.get(item)?.key === item.key;

  const added = new Set(
    keysOfItems(edit.items.filter(({ key }, at) => key !== base.items[edit.places[at] as number]?.key)),
  );
  const isAdopted = (own: readonly Item[], ofRivals: readonly Item[]): boolean => {
    const known = new Set(keysOfItems(own));
    const wanted = keysOfItems(ofRivals).filter((key) => !known.has(key) && key.trim() !== "");
    return mayClose && wanted.length > 0 && wanted.every((key) => added.has(key));
  };
  const isAssigned =
    mayClose &&
    added.size > 0 &&
    base.items.length > 1 &&
    !base.items.some((item) => item.key.trim() !== "" && isUntouched(item));
  const staying = theirs.filter(
    (each) => !decides && !isAssigned && !isAdopted([...mine.values()].flat(), [...each.values()].flat()),
  );
  const differs = (each: Disputes, place: number): boolean =>
    keysOfItems(each.get(place) ?? []).join("\n\n") !== keysOfItems(left(place)).join("\n\n") ||
    (each.get(place) ?? []).length !== left(place).length;
  const isOpen = (place: number): boolean => {
    const own = mine.get(place) ?? [];
    // To remove an item says nothing about those of others.
    const isRewritten = left(place).length > 0 && !own.some(isUntouched);
    if ((mayClose && isRewritten) || !staying.some((each) => differs(each, place))) return false;
    return !isAdopted(
      own,
      staying.flatMap((each) => each.get(place) ?? []),
    );
  };
  const open = new Set([...new Set([mine, ...theirs].flatMap((each) => [...each.keys()]))].filter(isOpen));
  // If the write has replaced a disputed item, its rivals count as new too, so that it does not replace them.
  const replaced = new Set(
    [...mine.values()].flat().flatMap((item) => (became.has(item) && !isUntouched(item) ? idOf(item) : [])),
  );
  const carried = (item: Item): Item => ({
    ...item,
    changed: OWN,
    disputed: replaced.has(idOf(item)) ? OWN : item.disputed,
  });

  const places = new Map(
    [...mine].flatMap(([place, items]) => items.map((item) => [became.get(item), place] as const)),
  );
  const isInAll = sharedBy(others);
  let index = insertedBy(edit);
  const own = edit.items.map((item): Item => {
    const place = places.get(item);
    if (place === undefined) return item;
    if (open.has(place)) return carried(item);
    // A version that has removed the item must not meet it again, so it gets a new identity.
    return isInAll(item)
      ? { ...item, changed: OWN, disputed: NO_MARKS }
      : itemOf(item, { ...originOf(OWN, index++), gap: OWN });
  });
  const kept = others.flatMap((sequence, at) => {
    const [rival, disputes] = [rivals[at] as MarkedCandidate, theirs[at] as Disputes];
    if (!staying.includes(disputes) || ![...open].some((place) => differs(disputes, place))) return [];
    const items = sequence.items
      .filter(({ disputed }) => disputed.length === 0)
      .flatMap((item, place) => [
        ...(open.has(place) ? (disputes.get(place) ?? []).map(carried) : (mine.get(place) ?? []).map(undisputed)),
        item,
      ]);
    return [{ ...rival, value: valueOf(items, kind), provenance: provenanceOf({ ...sequence, items }) }];
  });
  return { provenance: provenanceOf({ ...edit, items: own }), rivals: kept };
}

function areOfOneMerge({ group }: MarkedCandidate, rivals: readonly MarkedCandidate[]): boolean {
  return group !== undefined && rivals.every((rival) => rival.group === group);
}

/**
 * Writes that have given a question different identities have each made all its candidates again. Those that only combine the
 * differences of others go, or they would double with each such race.
 */
function needed(shown: MarkedCandidate, rivals: readonly MarkedCandidate[]): MarkedCandidate[] {
  const keysIn = ({ value }: MarkedCandidate): Set<string> => new Set(keysOfItems(contentsOf(value)));
  const own = keysIn(shown);
  const differences = rivals.map((rival) => {
    const keys = keysIn(rival);
    return { rival, left: [...new Set([...keys, ...own])].filter((key) => keys.has(key) !== own.has(key)) };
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

/** The candidates with the identities of the shown one. If the merge has not given a rival those, its contents tell what it shares. */
function aligned(shown: MarkedCandidate, rivals: readonly MarkedCandidate[]): Sequence[] {
  const [own, ...others] = [shown, ...rivals].map(({ value, provenance }) => sequenceOf(contentsOf(value), provenance));
  // A later write of a rival must not take the identities that it gets here for its own.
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

function sharedBy(sequences: readonly Sequence[]): (item: Item) => boolean {
  const ids = sequences.map(({ items }) => new Set(items.filter(({ disputed }) => disputed.length > 0).map(idOf)));
  return (item) => ids.every((each) => each.has(idOf(item)));
}

function insertedBy({ places }: Edited): number {
  return places.reduce((count, place) => count + Number(place < 0), 0);
}
