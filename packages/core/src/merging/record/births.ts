/**
 * A path's birth is the write that created it. A version that has not seen that write cannot have removed the path. So
 * a record may forget which paths were removed, as an observed-remove set without tombstones does (I626).
 *
 *     Ada   { "k": 1 }   /k was born in write A5
 *     Bob   { }          the record has forgotten its removals, so it may have removed /k
 *
 * If Bob's clock does not cover A5, he never had `/k`, and the merge keeps it without a conflict.
 */
import { NO_MARKS, OWN, sameMarks, type Marks } from "./marks.js";
import { NO_EARLIER, leafOf, type ChangeNode, type Earlier, type PathEntry, type Kept } from "./record.js";

/**
 * An entry keeps the write that created its path as a special earlier value, whose `since` is that write and whose
 * content is this marker. The marker is empty JSON, which release 0.2 reads as an earlier value that is not known.
 */
const BIRTH: Kept = { kind: "plain", json: "" };
/**
 * If at least this many members or elements were removed from an object or a list, more removals are expected, and its
 * change record will eventually be too full to list them all. The record then takes care to keep which write created
 * each remaining child. That makes up for the lost removals: a version that lacks a child, and has not seen the write
 * that created it, cannot have removed it.
 */
const REMOVED_PARTS_MIN = 4;

export function isBirth(kept: Kept): boolean {
  return kept.kind === "plain" && kept.json === "";
}

/**
 * The write that created the entry's path; undefined if that is not known. A merge concludes that a version which has
 * not seen this write cannot have removed the path. So the result is also undefined if the path was removed and created
 * again: another version may have seen only the first value, and removed that.
 */
export function birthOf({ marks, removals, isAbsent, earlier }: PathEntry): Marks | undefined {
  const last = earlier.at(-1);
  if (last === undefined || isBirth(last.kept)) return last?.since;
  if (last.kept.kind !== "absent" || removals.length > 0 || isAbsent) return undefined;
  const first = earlier[0] as Earlier;
  return first === last ? marks : first.kept.kind === "open" ? undefined : first.since;
}

/**
 * Recognizes the entry of a value that no user has entered: a client's schema has computed it, as a default or a
 * migrated field, and the write has stored it unchanged (write/derived.ts). Returns the writes from whose data the
 * value was computed, or undefined for any other entry.
 */
export function derivedSince(entry: PathEntry): Marks | undefined {
  const { isExact, marks, tally } = entry;
  if (isExact || tally === undefined || tally.totals.length > 0 || tally.assigned !== undefined) return undefined;
  return sameMarks(birthOf(entry) ?? NO_MARKS, marks) ? tally.base : undefined;
}

/**
 * An `earlier` list for an entry that keeps no old values, and only says that the writes in `since` created its path.
 */
export function bornAt(since: Marks | undefined): readonly Earlier[] {
  return since === undefined ? NO_EARLIER : [{ since, kept: BIRTH, at: undefined }];
}

/**
 * The `earlier` list for the entry of a merged path. That list normally has the path's earlier values, but may also
 * name the write that created the path, since a version that has not seen that write cannot have removed the path. A
 * merged entry keeps no values. It names the creating write if all versions agree on it, and the list is otherwise
 * empty.
 */
export function commonBirth(cursors: readonly { readonly entry: PathEntry }[]): readonly Earlier[] {
  const [first, ...others] = cursors.map(({ entry }) => birthOf(entry));
  return first && others.every((other) => other && sameMarks(first, other)) ? bornAt(first) : NO_EARLIER;
}

/**
 * Returns a function that preserves which write created a path, when a later write changes that path. The function is
 * called for a child of `parent` in the change record, and copies the creating write from the child's `old` node to its
 * new `node`.
 *
 * An entry's list `earlier` has room for two items. These are normally earlier values, but the last may name the
 * creating write instead. If the new entry already has two earlier values, the creating write is normally forgotten.
 *
 * But if many children of `parent` have been removed, the creating write replaces the older of the two values. The
 * change record will then probably become too large to list every removal. Without that list, a merge needs the
 * creating write to tell whether a version that lacks the child has removed it, or has never seen it.
 */
export function birthKeeper(parent: ChangeNode | undefined): (node: ChangeNode, old?: ChangeNode) => ChangeNode {
  let isCollection: boolean | undefined;
  return (node, old) => {
    const { entry } = node;
    const birth = entry?.marks === OWN && old?.entry !== undefined ? birthOf(old.entry) : undefined;
    if (entry === undefined || birth === undefined || node.children !== undefined || birthOf(entry)) return node;
    const [first, second] = entry.earlier;
    // The write that created the path would be stored as a second item in the entry's list of earlier values. Leave it
    // out in two cases:
    // - The entry resolves a conflict, so its only item is the marker `open` ("there was a conflict here"). That marker
    //   followed by a second item is how a merge recognizes a carried conflicting value, so the conflict would seem to
    //   be still open.
    // - The path is an element of a set. The creating write serves to rule out that a concurrent version has removed
    //   the path, but in a set an addition wins over a concurrent removal anyway.
    if (first?.kept.kind === "open" || parent?.shape === "[]") return node;
    if (second !== undefined && !(isCollection ??= hasLostParts(parent as ChangeNode))) return node;
    return leafOf({ ...entry, earlier: [...entry.earlier.slice(0, 1), ...bornAt(birth)] });
  };
}

function hasLostParts({ entry, children }: ChangeNode): boolean {
  let removed = 0;
  children?.forEach((child) => (removed += Number(child.entry?.isAbsent === true)));
  return entry?.isShallow === true || removed >= REMOVED_PARTS_MIN;
}
