/**
 * A list is merged by the ids of its elements, such as a field `sku`, only while those are unique. When an id appears a
 * second time, the list is merged as a sequence, and later its ids may become unique again.
 *
 * The change record describes the two forms differently: with an entry for each element, or with a provenance. Both say
 * which write inserted each element (`firstBorn` in a provenance) and which last changed it (`changed`), so this file
 * converts between them:
 *
 * ```
 * entries      sku=pen: created by write 3    sku=ink: created by write 5, qty changed by write 8
 * provenance   firstBorn 3, changed 3         firstBorn 5, changed 8
 * ```
 */
import { birthOf, bornAt } from "../record/births.js";
import { carriesAny, marksOfChanges } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { NO_MARKS, sameMarks, unionOf, type Marks } from "../record/marks.js";
import { withWriteName, writeNameOf } from "../record/notes.js";
import { originOf } from "../record/provenance.js";
import { boundOf, leafOf, type ChangeNode, type PathEntry } from "../record/record.js";
import { ORDER, type Trail } from "../record/trail.js";
import { isJsonList } from "../values/json.js";
import { isKeyed, partsIn, stepTo, takeApart, type Shape } from "../values/shapes.js";
import {
  contentsOf,
  firstSequence,
  inserterOf,
  insertionOf,
  isMoved,
  itemOf,
  marksOf,
  sequenceOf,
} from "./sequence.js";
import type { Item, Sequence } from "./sequence.js";

/**
 * Converts a list with ids into a sequence. The change record's entry for each element tells which write inserted the
 * item, and which last changed it. Undefined unless the value is a list with ids.
 */
export function sequenceOfElements(trail: Trail, list: Cursor): Sequence | undefined {
  const shape = isJsonList(list.value) ? shapeOf(trail, list) : undefined;
  if (shape === undefined || !isKeyed(shape)) return undefined;
  const { node, forParts } = list.shaped(shape);
  const sequence = firstSequence(contentsOf(list.value), list.marks, false);
  const elements = Array.from(partsIn(list.value, shape) ?? [], ([key, element], index) => {
    const at = new Cursor(element, node?.children?.get(trail.below(stepTo(shape, key, element)).token), forParts);
    const disputed = carriesAny(at) ? marksOfChanges(at) : NO_MARKS;
    const firstBorn = insertionIn(at.entry);
    const computedBy = at.node?.entry !== undefined && sameMarks(firstBorn, at.marks) ? writeNameOf(at.entry) : 0;
    const origin = { ...originOf(NO_MARKS, index), firstBorn, changed: at.marks, disputed, computedBy };
    return itemOf(sequence.items[index] as Item, origin);
  });
  const reordered = node?.children?.get(ORDER)?.entry?.marks ?? NO_MARKS;
  return { ...sequence, revision: 2, reordered, items: [...elements, sequence.items.at(-1) as Item] };
}

function shapeOf({ rules }: Trail, { value, node }: Cursor): Shape | undefined {
  return node?.shape && partsIn(value, node.shape) ? node.shape : takeApart([value], rules.rule)?.shape;
}

/**
 * The write that inserted the list element with this entry. If that is not known, the result is empty, so every version
 * counts as having seen the element. A version that lacks the element then counts as having removed it, which may cause
 * a needless conflict. But the element never counts as a new insertion, which could put it into the merged list twice.
 */
export function insertionIn(entry: PathEntry): Marks {
  return entry.isExact && entry.earlier[0]?.kept.kind === "absent" ? entry.marks : (birthOf(entry) ?? NO_MARKS);
}

/**
 * Prepares a value's change record for a merge that splits the value into parts. `shape` says how: as an object, as a
 * set, or as a list with a certain id field.
 *
 * A merge by ids needs one entry for each element, stored under the element's id. That is impossible while two elements
 * have the same id, so the write that repeats an id replaces those entries by a provenance. The list may still have
 * that provenance after its ids have become unique again. This converts it back into entries.
 */
export function withElementEntries(trail: Trail, list: Cursor, shape: Shape): Cursor {
  const { value, node, above, entry } = list;
  const isSequence = node?.children === undefined && node?.entry?.provenance?.revision === 2 && isKeyed(shape);
  const sequence = isSequence ? sequenceOf(contentsOf(value), entry.provenance) : undefined;
  if (sequence === undefined || sequence.items.length === 1) return list.shaped(shape);
  const children = new Map<string, ChangeNode>();
  const changedBy = (marks: Marks): PathEntry => ({ ...boundOf(marks, marks, entry.stamp), isExact: true });
  for (const [index, [key, element]] of [...(partsIn(value, shape) ?? [])].entries()) {
    const item = sequence.items[index] as Item;
    const marks = marksOf(item, sequence);
    const birth = insertionOf(item);
    const earlier = bornAt(birth.length > 0 ? birth : undefined);
    const changed = { ...changedBy(marks), earlier };
    const name = inserterOf(item);
    children.set(trail.below(stepTo(shape, key, element)).token, leafOf(name ? withWriteName(changed, name) : changed));
  }
  const reordered = reorderingOf(sequence);
  if (reordered.length > 0) children.set(ORDER, leafOf(changedBy(reordered)));
  // The list's ids are unique again, so its provenance has been converted into `children`, with one entry for each
  // present element. There are no entries for removed elements. For those, a merge relies on the field `removals` of
  // the list's own entry, an upper bound of the writes that removed any. Each write that has changed the list may have
  // done so, so the bound is all of them (`list.marks`).
  const own = { ...boundOf(sequence.since, list.marks, entry.stamp), isShallow: true };
  return new Cursor(value, { entry: own, shape, children }, above);
}

/** The last writes that have changed the order of the sequence's elements. */
export function reorderingOf({ reordered, items }: Sequence): Marks {
  return unionOf([reordered, ...items.filter(isMoved).map(({ born }) => born)]);
}
