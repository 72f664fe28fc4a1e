/**
 * Recognizes the entry of a value that a schema has derived, and that its writer has only stored (write/derived.ts). It is an upper
 * bound whose `marks` and `removals` both name that write. Its tally has no totals, which says that nothing has changed the value
 * after the tally's base.
 */
import type { VersionVector } from "../../versions/version-vector.js";
import type { Cursor } from "./cursor.js";
import { coversAll, OWN, OWN_STAMP, sameMarks, type Marks } from "./marks.js";
import { boundOf, eachEntry, type PathEntry } from "./record.js";

/** `since`: the changes from which the value stems. For a value that must count as changed by its conversion, that is the write itself. */
export function derivationEntry(since: Marks): PathEntry {
  return { ...boundOf(OWN, OWN, OWN_STAMP), tally: { base: since, totals: [] } };
}

export function isDerivation(entry: PathEntry | undefined): boolean {
  if (entry?.tally === undefined || entry.isExact) return false;
  const { marks, removals, tally } = entry;
  return tally.totals.length === 0 && tally.assigned === undefined && marks.length > 0 && sameMarks(marks, removals);
}

/** The entry of an old field that a migration has removed, with the changes from which that stems. It stays exact, so that it conflicts with a change of the field. */
export function withDerivedRemoval(entry: PathEntry, since: Marks): PathEntry {
  return { ...entry, tally: { base: since, totals: [] } };
}

/** Whether the clock covers all changes at and below a path that has a value, apart from what a schema has derived there. */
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
