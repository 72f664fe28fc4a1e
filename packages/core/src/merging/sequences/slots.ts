/**
 * Lines up the items of all versions by their identities, one *slot* for each identity, and merges each slot as a field
 * of an object is merged. In the example, each column is a slot, and a capital letter is an edited item:
 *
 * ```
 * ancestor   a   b   c       d
 * Ada        a   B   c       d
 * Bob        a   b       x   D
 * Cy         a   b   c       E
 * result     a   B       x   D or E: a conflict
 * ```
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
   * The indexes of the versions that decide what becomes of this item. Two kinds of version are left out: one that has
   * never seen the item, and one whose content for the item is outdated, because a write in another version has seen
   * that content and has changed or removed it.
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
  // The versions `a` and `b` can be merged item by item only if they give the same item the same identity. Items that a
  // list already had when it got its provenance are identified by their index, which normally requires `a` and `b` to
  // have started from the same list. All later items are identified by the write that inserted them.
  //
  // If the lists of `a` and `b` were both empty when they got their provenances, there are only items of the second
  // kind, so no further check is needed. The list's length at that moment is kept as the `index` of the sentinel item
  // that follows the last element.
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
 * The dots of the write, or the concurrent writes, that last changed an item's content. While an item is in conflict,
 * later writes copy it into their new versions to keep the conflict open. Such a copy does not count as a change.
 */
export function sinceOf(item: Item, version: VersionSequence): Marks {
  return version.isCarried && item.disputed.length > 0 ? item.disputed : marksOf(item, version);
}

/**
 * Whether the version in the first parameter has seen `item`, which belongs to the version `owner`. A version that has
 * seen an item and lacks it has either removed it, or holds a conflicting item in its place.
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
    // `item` is one conflicting content of a line or an element. The version `other` has seen the write that set this
    // content, and has another content there, from the later writes in `news`. That looks as if `other` had replaced
    // `item`.
    //
    // But a write that leaves a conflict open stores one version for each conflicting value, and may have edited only
    // one of them. So look for a version that has seen the writes in `news`, and still carries the content of `item`.
    // If there is one, those writes have edited another conflicting value, and `item` stays.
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
 * has added (write/derived.ts). `standing` has the contents of the element that no other version has replaced.
 *
 * Adding defaults is not recorded as a change. So if the contents differ although each version has seen the others'
 * recorded changes of the element, only defaults can be the cause. A content that has the fields of all others is then
 * kept, and of several such the oldest. In any other case, `standing` is returned unchanged.
 */
function withOneDerivation(standing: readonly Held[]): readonly Held[] {
  const key = standing[0]?.item.key;
  if (standing.every(({ item }) => item.key === key)) return standing;
  // aligning.ts sets a version's `since` to the placeholder `OWN` if the versions' item identities were not comparable,
  // so that it had to match their elements by an id field. That field need not be unique. Two differing contents may
  // then be two different elements with the same id, so both must stay in the merge.
  if (standing[0]?.version.since === OWN) return standing;
  const isSeenByAll = ({ item, version }: Held): boolean =>
    item.disputed.length === 0 && standing.every((other) => coversAll(other.version.clock, marksOf(item, version)));
  const isComplete = ({ item: { value } }: Held): boolean =>
    isJsonObject(value) && standing.every((other) => hasAllFields(value, other.item.value));
  const kept = standing.every(isSeenByAll) ? standing.find(isComplete) : undefined;
  return kept === undefined ? standing : standing.filter(({ item }) => item.key === kept.item.key);
}
