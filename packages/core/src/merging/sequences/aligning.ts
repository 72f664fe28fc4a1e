/**
 * Matches up the elements of concurrent versions of a list, if the versions identify the same elements differently.
 *
 * A list is merged by its elements' ids while those are unique. The write that first repeats an id starts a provenance
 * for the list, in which the existing elements are identified by their index at that moment. If different writes have
 * done so in different versions, or some versions still have unique ids, these identities cannot be compared. But the
 * elements can be matched if each one tells which write inserted it:
 *
 * ```
 * Ada's version   pen (inserted by write 3)   ink (write 5)
 * Bob's version   pen (inserted by write 3)   pen (write 6)
 * ```
 *
 * The two pens of write 3 are one element. Each of the other items is unknown to the other version, and so is an
 * insertion.
 */
import { NO_MARKS, OWN, sameMarks } from "../record/marks.js";
import { UNNAMED } from "../record/notes.js";
import { originOf, tagOf } from "../record/provenance.js";
import { canonicalJson } from "../values/json.js";
import type { PathRule } from "../values/rules.js";
import { identityIn, possibleShapes } from "../values/shapes.js";
import { reorderingOf } from "./keyed-lists.js";
import { insertionOf, isRevived, itemOf, marksOf } from "./sequence.js";
import type { Item, Sequence, VersionSequence } from "./sequence.js";
import { knows } from "./slots.js";

/**
 * One version's copy (`item`) of a list element that several concurrent versions may have, together with that version.
 */
interface Member {
  readonly item: Item;
  readonly version: VersionSequence;
}

/**
 * One list element across all concurrent versions. `members` has each version's copy of it, and `index` is the new
 * identity that all those copies get. Invariant: `members` has at most one copy from each version.
 */
interface Element {
  readonly index: number;
  readonly members: Member[];
}

/**
 * Tests for whether two items with the same id, in different versions, are the same element. The id alone is not
 * enough, because several elements may have it. The tests are tried in this order, the strongest first.
 */
const EVIDENCE: readonly ((a: Member, b: Member) => boolean)[] = [
  (a, b) => a.item.key === b.item.key && sameMarks(insertionOf(a.item), insertionOf(b.item)),
  (a, b) => sameMarks(insertionOf(a.item), insertionOf(b.item)),
  areOfOneWrite,
  (a, b) => knows(a.version, b.item, b.version) && knows(b.version, a.item, a.version),
];

/**
 * Whether two attempts of one write have inserted the items while the list had unique ids (I2711). Such items have no
 * tag in common, but the name of their write.
 */
function areOfOneWrite({ item: a }: Member, { item: b }: Member): boolean {
  const isNamed = (item: Item): boolean => item.computedBy > UNNAMED && sameMarks(item.changed, insertionOf(item));
  return a.key === b.key && a.computedBy === b.computedBy && isNamed(a) && isNamed(b);
}

/**
 * Whether every item of the sequence records which write inserted it.
 *
 * Items that were inserted after the list got its provenance always do (`born`). The older items are identified by
 * their index at that moment, but may name their inserting write in addition (`firstBorn`), if the list had unique ids
 * until then.
 *
 * This matters if two versions got their provenances in different writes. Equal indexes then need not mean the same
 * item, so the items can only be matched by the writes that inserted them.
 */
export function isDated({ revision, items }: Sequence): boolean {
  return (
    revision === 2 && items.slice(0, -1).every(({ born, firstBorn }) => born.length > 0 || firstBorn !== undefined)
  );
}

/**
 * Makes versions of a list comparable that identify the same elements differently. The elements that a list already had
 * when it first got a provenance are identified by their index at that moment, and that moment may differ between
 * versions.
 *
 * This finds each element's copies in all versions, mainly by their id and by the write that inserted them. So each
 * version must record those writes (see {@link isDated}). It then numbers the elements from 0, and uses that number as
 * the element's identity in every version. The returned versions thus seem to have started from one common list, and
 * can be merged item by item. Undefined if two elements may be one, but nothing proves it.
 */
export function withOneStart(
  versions: readonly VersionSequence[],
  rule: PathRule | undefined,
): VersionSequence[] | undefined {
  const shapes = possibleShapes([[]], rule);
  const labelOf = ({ key, value }: Item): string => {
    const id = shapes.map((shape) => identityIn(value, shape)).find((each) => each !== undefined);
    return id === undefined ? key : canonicalJson(id);
  };
  const byTag = new Map<number, Element>();
  const byLabel = new Map<string, Element[]>();
  let count = 0;
  const lists = versions.map((version) => {
    const items = version.items.slice(0, -1);
    const found = new Map<Item, Element>();
    const taken = new Set<Element>();
    const match = (find: (item: Item) => Element | undefined): void => {
      for (const item of items) {
        const element = found.has(item) ? undefined : find(item);
        if (element === undefined || taken.has(element)) continue;
        found.set(item, element);
        taken.add(element);
      }
    };
    match((item) => (hasOwnTag(item) ? byTag.get(tagOf(item)) : undefined));
    for (const isSame of EVIDENCE) {
      const fits = (item: Item, element: Element): boolean =>
        !taken.has(element) && element.members.some((other) => isSame({ item, version }, other));
      match((item) => byLabel.get(labelOf(item))?.find((element) => fits(item, element)));
    }
    return items.map((item) => {
      const element = found.get(item) ?? { index: count++, members: [] };
      if (hasOwnTag(item)) byTag.set(tagOf(item), element);
      if (element.members.push({ item, version }) === 1 && byLabel.get(labelOf(item))?.push(element) === undefined)
        byLabel.set(labelOf(item), [element]);
      const past = { firstBorn: insertionOf(item), changed: marksOf(item, version), disputed: item.disputed };
      const { source, computedBy } = item;
      // The merged list may be stored before another attempt of the item's write arrives, so the item keeps its tag.
      const isNamed = hasOwnTag(item) && item.name !== 0 && !isRevived(item);
      const name = isNamed ? (tagOf(item) - element.index) >>> 0 : 0;
      return itemOf(item, { ...originOf(NO_MARKS, element.index), ...past, name, source, computedBy });
    });
  });
  if (mayHaveUnmatched(versions, [...byLabel.values()])) return undefined;
  return versions.map((version, at) => {
    const items = [...(lists[at] as Item[]), itemOf(version.items.at(-1) as Item, originOf(NO_MARKS, count))];
    return { ...version, since: OWN, isExact: true, reordered: reorderingOf(version), gone: [], items };
  });
}

/**
 * Whether two versions without a common past each have an element with some id that the other lacks, so that the two may
 * be one. A save whose read is forgotten may be stored as an edit of the `base` that it has sent (write/edit-of-base.ts).
 * Its record then does not tell which writes have inserted the elements that it shares with the others (I2714).
 */
function mayHaveUnmatched(versions: readonly VersionSequence[], byLabel: readonly (readonly Element[])[]): boolean {
  const has = ({ members }: Element, version: VersionSequence): boolean =>
    members.some((each) => each.version === version);
  const hasMore = (elements: readonly Element[], one: VersionSequence, other: VersionSequence): boolean =>
    elements.some((element) => has(element, one) && !has(element, other));
  const undated = versions.filter(({ items }) => items.slice(0, -1).some((item) => insertionOf(item).length === 0));
  return undated.some((one) =>
    versions.some(
      (other) =>
        one.clock.intersection(other.clock).isEmpty &&
        byLabel.some((elements) => hasMore(elements, one, other) && hasMore(elements, other, one)),
    ),
  );
}

/**
 * Whether the item has the same tag (its ID across moves and retries) in any version that has it. That is so if it was
 * inserted after the list's provenance began, and was never moved. An older item is tagged by the index that it had
 * when the provenance began, which may differ between versions. A moved item may be such an older one. An older
 * item with a `name` has kept its own tag through {@link withOneStart}.
 */
function hasOwnTag({ born, firstBorn, name }: Item): boolean {
  return born.length > 0 ? firstBorn === undefined : name !== 0;
}
