/**
 * Lines the items of all versions up by their identities, and merges each as the walk merges a member of an object:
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

/** One identity in all versions. The numbers are places in the list of versions. */
export interface Slot {
  id: string;
  /** One for each version: undefined if that has removed the item, or has not seen it. */
  items: readonly (Item | undefined)[];
  /** The result, unless it is disputed. Undefined if the item was removed. */
  item: Item | undefined;
  /** The versions whose item, or whose removal of it, no other has replaced. */
  standing: readonly number[];
  /** Whether those versions differ. */
  isDisputed: boolean;
}

/** An item, with its version and that version's place. */
interface Held {
  readonly version: VersionSequence;
  readonly place: number;
  readonly item: Item;
}

/** Whether the identities of both mean the same, because they began with the same value. */
export function haveOneStart(a: VersionSequence, b: VersionSequence): boolean {
  // Lists that began empty have no first items, so it does not matter when they began.
  if ([a, b].every(({ revision, items }) => revision === 2 && items.at(-1)?.index === 0)) return true;
  if (!mayHaveOneStart(a, b)) return false;
  return sameMarks(a.since, b.since) || (coversAll(a.clock, b.since) && coversAll(b.clock, a.since));
}

export function mayHaveOneStart(a: Sequence, b: Sequence): boolean {
  return a.items.at(-1)?.index === b.items.at(-1)?.index && (sameMarks(a.since, b.since) || !(a.isExact && b.isExact));
}

/** In the merged order. Undefined if the versions contradict each other, as only faulty records do. */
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

/** The last change of an item. To carry it counts as none. */
export function sinceOf(item: Item, version: VersionSequence): Marks {
  return version.isCarried && item.disputed.length > 0 ? item.disputed : marksOf(item, version);
}

/** Whether a version has seen the item. If it lacks it, it has then removed it, or carries its rival. */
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
    // Another version of that write may carry this item too. It has then not replaced it, but is its rival.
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
 * Versions that have seen each other's changes of an item differ only in what a schema has added to it (write/derived.ts). The oldest
 * that has the fields of all stays.
 */
function withOneDerivation(standing: readonly Held[]): readonly Held[] {
  const key = standing[0]?.item.key;
  if (standing.every(({ item }) => item.key === key)) return standing;
  // Lists without a common start were matched by their ids (aligning.ts), so these may be two elements whose id repeats.
  if (standing[0]?.version.since === OWN) return standing;
  const isSeenByAll = ({ item, version }: Held): boolean =>
    item.disputed.length === 0 && standing.every((other) => coversAll(other.version.clock, marksOf(item, version)));
  const isComplete = ({ item: { value } }: Held): boolean =>
    isJsonObject(value) && standing.every((other) => hasAllFields(value, other.item.value));
  const kept = standing.every(isSeenByAll) ? standing.find(isComplete) : undefined;
  return kept === undefined ? standing : standing.filter(({ item }) => item.key === kept.item.key);
}
