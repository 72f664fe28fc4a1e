/**
 * Creates and recognizes the change record's entries for *derived* values: defaults and migrated fields that a client's
 * schema has computed, and that the application has then stored as the schema gave them (write/derived.ts). A merge
 * lets any real change win over such a value.
 *
 * The format has no flag for this, so the entry is recognized by a combination of fields that an ordinary write does
 * not produce. `isExact` is false, and both `marks` and `removals` (the writes that may have removed paths below) name
 * the storing write. The entry also has a tally, as a counter does, but without totals. The tally's `base` names the
 * writes from whose data the value was derived.
 */
import type { VersionVector } from "../../versions/version-vector.js";
import type { Cursor } from "./cursor.js";
import { coversAll, OWN, OWN_STAMP, sameMarks, type Marks } from "./marks.js";
import { boundOf, eachEntry, type PathEntry } from "./record.js";

/**
 * The change record's entry for a default or a migrated field that a client's schema has computed, and that this write
 * stores unchanged. `since` names the writes from whose data the value was computed. Against a version that has seen
 * those writes, a merge does not count the value as a change.
 *
 * A caller may pass this write itself as `since`. The value then does count as a change, and the entry only shows that
 * a schema was at work, for example by giving IDs to a list's elements.
 */
export function derivationEntry(since: Marks): PathEntry {
  return { ...boundOf(OWN, OWN, OWN_STAMP), tally: { base: since, totals: [] } };
}

export function isDerivation(entry: PathEntry | undefined): boolean {
  if (entry?.tally === undefined || entry.isExact) return false;
  const { marks, removals, tally } = entry;
  return tally.totals.length === 0 && tally.assigned === undefined && marks.length > 0 && sameMarks(marks, removals);
}

/**
 * Notes in the entry of a removed field that a schema migration has removed it, and not a user. `since` names the
 * writes whose data was migrated. The enclosing object can then still count as only derived (see
 * {@link isOnlyDerived}). The entry still proves that the field was removed (`isExact`), so the removal conflicts with
 * a concurrent change of that very field.
 */
export function withDerivedRemoval(entry: PathEntry, since: Marks): PathEntry {
  return { ...entry, tally: { base: since, totals: [] } };
}

/**
 * Whether the only changes at this path that `clock` has not seen are defaults or migrated fields, which a client's
 * schema has computed. The path must have a value with at least one such field, and `clock` must cover all its other
 * changes.
 */
export function isOnlyDerived(at: Cursor, clock: VersionVector): boolean {
  const isDerived = (entry: PathEntry): boolean => {
    const since = isDerivation(entry) || entry.isAbsent ? entry.tally?.base : undefined;
    return since !== undefined && !sameMarks(since, entry.marks) && coversAll(clock, since);
  };
  let isFound = isDerived(at.entry);
  let isSeen = at.value !== undefined && (isFound || coversAll(clock, at.ownMarks));
  const visit = (entry: PathEntry): void => {
    if (isDerived(entry)) isFound = true;
    else isSeen &&= coversAll(clock, entry.marks) && coversAll(clock, entry.removals);
  };
  if (isSeen) at.node?.children?.forEach((child) => eachEntry(child, visit));
  return isSeen && isFound;
}
