/**
 * Works out the identities of the elements in a list that a client has read, edited and written back, when the node no
 * longer has the versions that the client read (I1474). The node still has the read's vector clock, and a later version
 * of the list, which records who inserted and last changed each element. Together they show which of its elements the
 * client has seen. Wherever it is unclear what the client has changed, only that one element becomes a conflict, so the
 * other elements merge.
 *
 * ```
 * later version   a   B (changed since the read)   c   x (added since)
 * written back    a   b                                                  y
 * ```
 *
 * The client has removed `c`, and has not seen `x`. It may have changed `b`, which is a conflict with `B`. It has added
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
 * Works out the identities of the elements in `saved`, a list that a client has read, edited and written back. The
 * versions that it read are gone, and only their vector clock is known (`read`). `witnesses` has the same list in later
 * versions, whose clocks cover that read. From these, the list that the client read is reconstructed, and compared with
 * `saved`. Returns undefined if that is impossible, or so uncertain that a change could be lost.
 */
export function provenanceOfForgotten(
  witnesses: readonly Sequence[],
  read: VersionVector,
  saved: readonly Content[],
): Provenance | undefined {
  const keys = new Set(keysOfItems(saved));
  // Return no provenance if an element was already in conflict when the client read the list, and the list that it
  // writes back (`saved`) lacks that element. The client was shown only one conflicting value, so it may never have
  // seen the element. With a provenance, a merge would conclude that the client has removed it on purpose.
  const dropsRival = ({ disputed, key }: Item): boolean =>
    disputed.length > 0 && coversAll(read, disputed) && !keys.has(key);
  if (witnesses.some(({ items }) => items.some(dropsRival))) return undefined;
  const bases = witnesses.flatMap((witness) => asRead(witness, read) ?? []);
  const matches = ({ items }: Sequence): number => items.filter(({ key }) => keys.has(key)).length;
  const [base] = bases.sort((a, b) => matches(b) - matches(a));
  if (base === undefined || isTupleChange(base.items, saved)) return undefined;
  const edited = afterEdit(base, saved, "list");
  if (witnesses.every(({ gone }) => gone.length === 0)) return provenanceOf(edited);
  // The versions that the client read are gone, so `base`, the list that it read, was reconstructed from a later
  // version. If the list that the client writes back has an element that `base` lacks, there are two explanations: the
  // client has added it, or it was there and another writer has removed it since the read. A provenance does not say
  // when an element was removed, so nothing tells which.
  //
  // The element is therefore recorded so that it becomes a conflict. It gets no inserting write (an empty `firstBorn`),
  // so every version counts as having seen it. The later version lacks it, and so seems to have removed it. It is also
  // marked as changed by this write, and that change conflicts with the apparent removal.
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
