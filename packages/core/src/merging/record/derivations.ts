/**
 * Creates and recognizes the change record's entries for *derived* values: defaults and migrated fields that a client's
 * schema has computed, and that the application has then written back without editing them (write/derived.ts). A merge
 * lets any real change win over such a value.
 *
 * The record's format has no flag for "derived". Such an entry is instead recognized by three properties, which an
 * ordinary write never produces together:
 * - It is only an upper bound (`isExact` is false).
 * - Its `marks` and its `removals` (the writes that may have removed paths below) are equal. Both name the write that
 *   stored the value.
 * - It has a tally, as a counter does, but without any totals.
 *
 * That tally's field `base` is used to name the writes from whose data the value was derived.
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
 * A caller may pass this write itself as `since`. No concurrent version has seen this write, so the value then counts
 * as a change like any other. That is done for a list to whose elements the schema has given IDs. The entry tells a
 * merge that the IDs came from a schema, so that another version may have the same elements with different IDs, or with
 * none.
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
 * Notes in the entry of a removed field that a schema migration has removed it, and not a user. The note has the same
 * form as for a derived value: a tally without totals, whose `base` is `since`, the writes whose data was migrated.
 *
 * A merge lets a real change of an object win over a version in which only a schema has changed that object
 * ({@link isOnlyDerived}). Without the note, the removal would look like a user's change of the enclosing object, and
 * would prevent that. The entry still proves that the field was removed (`isExact`), so the removal conflicts with a
 * concurrent change of that very field.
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
