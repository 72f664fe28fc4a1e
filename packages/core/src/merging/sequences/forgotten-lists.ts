/**
 * Reconstructs the identities of the elements in a saved list, when the node no longer has the versions that the writer
 * had read (I1474). A later version shows which of its elements that read included. Wherever it is unclear what the
 * save has changed, only that one element becomes a conflict, so the other elements merge.
 *
 *     later version   a   B (changed since the read)   c   x (added since)
 *     saved           a   b                                                  y
 *
 * The save has removed `c`, and has not seen `x`. It may have changed `b`, which is a conflict with `B`. It has added
 * `y`, unless another writer has removed that since the read.
 */
import type { VersionVector } from "../../versions/version-vector.js";
import { coversAll, NO_MARKS, OWN } from "../record/marks.js";
import { originOf, type Provenance } from "../record/provenance.js";
import { afterEdit } from "./edits.js";
import { insertionOf, itemOf, keysOfItems, provenanceOf, type Content, type Item, type Sequence } from "./sequence.js";
import { isTupleChange } from "./tuples.js";

/**
 * Stands for the content of an element that has changed since the writer's read, so that its content in that read is
 * not known. It is not valid JSON, so it equals no real element.
 */
const UNKNOWN = "?";

/**
 * Reconstructs the identities of the elements in the `saved` list, when only the clock of the writer's `read` is known,
 * and not its versions. `witnesses` has the same list in the later versions whose clocks cover that read. Returns
 * undefined if a guess could lose a change.
 */
export function provenanceOfForgotten(
  witnesses: readonly Sequence[],
  read: VersionVector,
  saved: readonly Content[],
): Provenance | undefined {
  const keys = new Set(keysOfItems(saved));
  // Give up if the writer's read included an element that is in conflict, and the saved list lacks it. The writer may
  // have been shown another conflicting value, but a merge would conclude that it has removed the element to resolve
  // the conflict.
  const dropsRival = ({ disputed, key }: Item): boolean =>
    disputed.length > 0 && coversAll(read, disputed) && !keys.has(key);
  if (witnesses.some(({ items }) => items.some(dropsRival))) return undefined;
  const bases = witnesses.flatMap((witness) => asRead(witness, read) ?? []);
  const matches = ({ items }: Sequence): number => items.filter(({ key }) => keys.has(key)).length;
  const [base] = bases.sort((a, b) => matches(b) - matches(a));
  if (base === undefined || isTupleChange(base.items, saved)) return undefined;
  const edited = afterEdit(base, saved, "list");
  if (witnesses.every(({ gone }) => gone.length === 0)) return provenanceOf(edited);
  // An element of the saved list that the later versions lack has two explanations: this writer has added it, or
  // another writer has removed it since the read. A provenance does not say when an element was removed, so nothing
  // tells which. The element is therefore recorded as one that always existed, and that this write has changed. A merge
  // then reports a conflict between that change and its removal.
  const items = edited.items.map((item, at) => {
    const before = base.items[edited.places[at] as number]?.key;
    if (before === item.key || before === UNKNOWN) return item;
    return itemOf(item, { ...originOf(OWN, edited.placed + at), firstBorn: NO_MARKS, changed: OWN });
  });
  return provenanceOf({ ...edited, items });
}

/**
 * Reconstructs a list as it was at the clock `read`, from `witness`, a later version of it. Elements inserted since are
 * left out, and elements changed since get the content `UNKNOWN`. Returns undefined if the order at that time is not
 * known.
 */
function asRead(witness: Sequence, read: VersionVector): Sequence | undefined {
  const known = witness.items.filter((item) => coversAll(read, insertionOf(item)));
  const places = [witness.since, witness.reordered, ...known.map(({ born }) => born)];
  if (witness.revision !== 2 || !places.every((marks) => coversAll(read, marks))) return undefined;
  const items = known.map((item) => {
    const changed = item.disputed.length > 0 ? item.disputed : item.changed;
    const key = coversAll(read, changed) ? item.key : UNKNOWN;
    return { ...item, key, changed, gap: NO_MARKS, disputed: NO_MARKS };
  });
  return { ...witness, items };
}
