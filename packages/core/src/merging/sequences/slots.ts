/**
 * Lines up the items of all versions by their identities, one *slot* for each identity, and merges each slot as a field
 * of an object is merged:
 *
 *     Ada      a   B   c       d
 *     Bob      a   b       x   D
 *     Cy       a   b   c       E
 *     result   a   B       x   disputed
 *
 * Bob has seen `c` and lacks it, so he has removed it. Ada and Cy lack `x` because they have not seen it.
 */
import { coversAll, OWN, sameMarks, type Marks } from "../record/marks.js";
import { isJsonObject } from "../values/json.js";
import { hasAllFields } from "../values/extension.js";
import { itemsByPlace } from "./moves.js";
import { orderOf } from "./order.js";
import { insertionOf, marksOf, type Item, type Sequence, type VersionSequence } from "./sequence.js";

/**
 * One list element or line, lined up across all versions of a merge. Versions are referred to by their index in the
 * merge.
 */
export interface Slot {
  id: string;
  /**
   * The item as each version has it. An element is undefined if that version has removed the item, or has never seen
   * it.
   */
  items: readonly (Item | undefined)[];
  /** The merged item, which is only meaningful if `isDisputed` is false. Undefined if the item was removed. */
  item: Item | undefined;
  /**
   * The indexes of the versions that have a say about this item. A version is left out if another has seen its content
   * of the item and has since changed or removed it, or if it has never seen the item.
   */
  standing: readonly number[];
  /**
   * Whether the item is in conflict: concurrent writes have given it different contents, or one has removed it and
   * another has changed it.
   */
  isDisputed: boolean;
}

/** An item, the version that has it, and that version's index in the merge. */
interface Held {
  readonly version: VersionSequence;
  readonly place: number;
  readonly item: Item;
}

/**
 * Whether the provenances of two versions identify their items in the same way, so that the versions can be merged item
 * by item. The items that a list already had when its provenance began are identified only by their index at that time.
 * So both provenances must have begun with the same value.
 */
export function haveOneStart(a: VersionSequence, b: VersionSequence): boolean {
  // If both provenances began with an empty list, every item is identified by the write that inserted it, so it does
  // not matter when they began. The extra item that marks the end has the list's length at that time as its index.
  if ([a, b].every(({ revision, items }) => revision === 2 && items.at(-1)?.index === 0)) return true;
  if (!mayHaveOneStart(a, b)) return false;
  return sameMarks(a.since, b.since) || (coversAll(a.clock, b.since) && coversAll(b.clock, a.since));
}

export function mayHaveOneStart(a: Sequence, b: Sequence): boolean {
  return a.items.at(-1)?.index === b.items.at(-1)?.index && (sameMarks(a.since, b.since) || !(a.isExact && b.isExact));
}

/**
 * Lines up the items of all versions by identity, and merges each. Returns one slot for each identity, in the merged
 * order. Undefined if the versions contradict each other, which only happens with faulty records.
 */
export function slotsOf(versions: readonly VersionSequence[]): Slot[] | undefined {
  const byId = itemsByPlace(versions);
  if (byId.some(({ size }, at) => size !== versions[at]?.items.length)) return undefined;
  const slots: Slot[] = [];
  for (const id of orderOf(versions)) {
    const items = byId.map((each) => each.get(id));
    const original = items.find((item) => item?.changed.length === 0);
    if (items.some((item) => item?.changed.length === 0 && item.key !== original?.key)) return undefined;
    slots.push(slotOf(id, items, versions));
  }
  return slots.at(-1)?.items.every((item, at) => item === versions[at]?.items.at(-1)) === true ? slots : undefined;
}

/**
 * The write that last really changed an item. A write that has only stored a disputed item again, to keep its conflict
 * open, does not count.
 */
export function sinceOf(item: Item, version: VersionSequence): Marks {
  return version.isCarried && item.disputed.length > 0 ? item.disputed : marksOf(item, version);
}

/**
 * Whether the first version has seen `item`, which belongs to the version `owner`. A version that has seen an item and
 * lacks it has either removed it, or holds a conflicting item in its place.
 */
export function knows({ clock }: VersionSequence, item: Item, owner: VersionSequence): boolean {
  return coversAll(clock, insertionOf(item)) || (item.disputed.length > 0 && coversAll(clock, sinceOf(item, owner)));
}

function slotOf(id: string, items: readonly (Item | undefined)[], versions: readonly VersionSequence[]): Slot {
  const all = versions.map((version, place) => ({ version, place, item: items[place] }));
  const having = all.filter((each): each is Held => each.item !== undefined);

  const replaces = (other: (typeof all)[number], { version, item }: Held): boolean => {
    const { clock, isCarried } = other.version;
    const marks = marksOf(item, version);
    const since = sinceOf(item, version);
    if (other.item === undefined) return coversAll(clock, marks) || (!isCarried && coversAll(clock, since));
    if (coversAll(clock, marks) && !coversAll(version.clock, marksOf(other.item, other.version))) return true;
    const news = sinceOf(other.item, other.version);
    if (since === marks || !coversAll(clock, since) || coversAll(version.clock, news)) return false;
    // `other` has seen the write that set this disputed item, and has a newer change. But if the write of `other` has
    // also stored this item again, in another of its versions, it has kept the conflict open and has not replaced the
    // item.
    return !having.some(
      (each) => each.version.isCarried && sameMarks(each.item.disputed, since) && coversAll(each.version.clock, news),
    );
  };
  const left = having.filter((one) => !all.some((other) => other !== one && replaces(other, one)));
  const standing = withOneDerivation(left.length === 0 && having.length === all.length ? having : left);
  const lacking = all.filter(({ item }) => item === undefined);
  const removing = lacking.filter(({ version }) => standing.some((each) => knows(version, each.item, each.version)));
  const item = standing.at(-1)?.item;
  const isDisputed = removing.length > 0 || standing.some((each) => each.item.key !== item?.key);
  const gap = having.find((each) => versions.some(({ clock }) => !coversAll(clock, each.item.gap)))?.item.gap;
  return {
    id,
    items,
    item: item && gap !== undefined ? { ...item, gap } : item,
    standing: [...standing, ...removing].map(({ place }) => place),
    isDisputed,
  };
}

/**
 * Avoids a conflict between contents of one list element that differ only in the default fields that a client's schema
 * has added (write/derived.ts). Adding defaults is not recorded as a change, so this is the case if the contents in
 * `standing` differ although their versions have seen each other's changes of the element. The oldest content that has
 * the fields of all others then wins. Otherwise `standing` is returned unchanged.
 */
function withOneDerivation(standing: readonly Held[]): readonly Held[] {
  const key = standing[0]?.item.key;
  if (standing.every(({ item }) => item.key === key)) return standing;
  // If `since` is `OWN`, the versions' provenances were not comparable, and aligning.ts has matched their elements by
  // an id field. Two differing contents may then be two different elements with the same id, so neither may be dropped.
  if (standing[0]?.version.since === OWN) return standing;
  const isSeenByAll = ({ item, version }: Held): boolean =>
    item.disputed.length === 0 && standing.every((other) => coversAll(other.version.clock, marksOf(item, version)));
  const isComplete = ({ item: { value } }: Held): boolean =>
    isJsonObject(value) && standing.every((other) => hasAllFields(value, other.item.value));
  const kept = standing.every(isSeenByAll) ? standing.find(isComplete) : undefined;
  return kept === undefined ? standing : standing.filter(({ item }) => item.key === kept.item.key);
}
