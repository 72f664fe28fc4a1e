/**
 * Makes a record smaller by making it less precise, but never wrong. A dropped entry is folded into its parent's, which
 * becomes an upper bound. In this example, the write A1 has created the value (the root path, `""`), B1 has changed
 * `/a`, and C1 has changed `/b`:
 *
 *     before              ""  marks A1, exact            /a  marks B1, exact     /b  marks C1, exact
 *     after dropping /a   ""  marks A1, B1, not exact                            /b  marks C1, exact
 *
 * The record now says that B1 may have changed anything but `/b`. A merge may report a needless conflict because of
 * that, but it cannot overlook the change.
 */
import { birthOf, bornAt } from "./births.js";
import { carriedBy } from "./carried.js";
import { MARKS_MAX, NO_MARKS, OWN, unionOf, type Marks } from "./marks.js";
import { NO_EARLIER, type ChangeNode, type Earlier, type PathEntry } from "./record.js";

const TALLY_MARKS_MAX = 64;

/**
 * A node of a change record that is being trimmed, with the decision about it: `entry` is what to keep of its entry.
 */
export interface Place {
  readonly node: ChangeNode;
  readonly token: string;
  readonly below: readonly Place[];
  entry: PathEntry | undefined;
  /** Whether to leave this node out of the trimmed record. It may be set only if all nodes below are dropped too. */
  isDropped: boolean;
}

/**
 * Builds the trimmed form of a change record that was too large, once it is decided which nodes of its tree to drop
 * (`Place.isDropped`). It leaves those nodes out, and adds their dots to their parents' entries, so that no change is
 * hidden. `above` is the entry of the nearest enclosing path that has one.
 */
export function keptOf({ node, below, entry: own }: Place, above?: PathEntry): ChangeNode {
  const nearest = (own ?? above) as PathEntry;
  let children: Map<string, ChangeNode> | undefined;
  let dropped: PathEntry[] | undefined;
  for (const place of below) {
    const child = keptOf(place, nearest);
    if (!place.isDropped) (children ??= new Map()).set(place.token, child);
    else if (child.entry !== undefined) (dropped ??= []).push(child.entry);
  }
  return {
    entry: dropped === undefined ? own : withDroppedEntries(own, nearest, dropped),
    shape: node.shape,
    children,
  };
}

/**
 * When a change record is trimmed, this folds the entries of `dropped` children into the entry of their parent, so that
 * none of their changes is hidden.
 *
 * An entry has two lists of dots. `marks` stands for the changes of the children that the value still has, and
 * `removals` for the writes that may have removed the children that it lacks. The dots of a removed child go only into
 * `removals`. In `marks` they would make the remaining children look changed (I626).
 *
 * `own` is the parent's entry, if it has one. `nearest` is the entry that applies to the parent: `own`, or else that of
 * the nearest enclosing path.
 */
function withDroppedEntries(own: PathEntry | undefined, nearest: PathEntry, dropped: readonly PathEntry[]): PathEntry {
  const isShallow = own?.isShallow === true || dropped.some(({ isAbsent }) => isAbsent);
  const marks = [isShallow && own !== undefined ? coveringDeep(own) : nearest.marks];
  const removals = [own?.removals ?? NO_MARKS];
  let { stamp } = nearest;
  for (const entry of dropped) {
    removals.push(entry.isAbsent ? entry.marks : entry.removals);
    if (!entry.isAbsent) marks.push(entry.marks, isShallow ? entry.removals : NO_MARKS);
    stamp = Math.max(stamp, entry.stamp);
  }
  const earlier = bornAt(birthOf(nearest));
  return {
    marks: unionOf(marks),
    removals: unionOf(removals),
    isExact: false,
    isAbsent: false,
    stamp,
    earlier,
    // This entry is for the object or list whose children's entries were dropped. It is no counter, but it may have a
    // tally that names a put which has overwritten the counters inside it (`assigned`). Keep such a tally, so that a
    // merge does not mistake their new numbers for increments.
    tally: nearest.tally?.assigned && nearest.tally,
    isShallow,
  };
}

/**
 * An entry's `removals` normally name the writes that may have removed any path below it. When trimming drops the
 * entries of removed children, the parent gets the flag `isShallow`, and its `removals` then stand only for removals of
 * its direct children. The writes that may have removed deeper paths must be among its `marks` instead. This returns
 * those `marks`: the old ones plus the old `removals`.
 */
export function coveringDeep({ marks, removals, isShallow }: PathEntry): Marks {
  return isShallow === true ? marks : unionOf([marks, removals]);
}

export function withEarlier(entry: PathEntry, earlier: readonly Earlier[]): PathEntry {
  if (entry.isShallow === true) return { ...entry, earlier };
  const { marks, removals, isExact, isAbsent, stamp, tally, provenance } = entry;
  return { marks, removals, isExact, isAbsent, stamp, earlier, tally, provenance };
}

/**
 * A change record's entry without the earlier values of its path. It still says which write created the path.
 *
 * The entry of a carried conflicting value is treated differently. Its list `earlier` has two items: a marker which
 * says that the path is in conflict, and the value that the path had before that conflict. Each also names writes that
 * set or edited the conflicting value. A merge needs both items to find the conflict, so both stay, and only the old
 * value in the second is replaced by the marker, which there means "not known".
 */
export function withoutValues(entry: PathEntry): PathEntry {
  const [first, second] = entry.earlier;
  if (first === undefined) return entry;
  return withEarlier(
    entry,
    carriedBy(entry) ? [first, { ...(second as Earlier), kept: first.kept }] : bornAt(birthOf(entry)),
  );
}

/**
 * Shrinks an entry to its most recent earlier value, and the write that created its path. If that value is sealed, it
 * loses the secret share from which it could be recovered. It keeps its digest, which is enough to recognize it in a
 * sibling.
 */
export function withLastValue(entry: PathEntry): PathEntry {
  const [first, second] = entry.earlier;
  if (first === undefined) return entry;
  const { since, kept, at } = first;
  const bare = <Part extends { readonly kind: string }>(part: Part): Part =>
    "share" in part && part.share !== undefined ? { ...part, share: undefined } : part;
  const short = kept.kind === "lines" ? { kind: kept.kind, lines: kept.lines.map(bare) } : bare(kept);
  if (short === kept && second === undefined) return entry;
  const birth = second === undefined ? NO_EARLIER : bornAt(birthOf(entry));
  return withEarlier(entry, [{ since, kept: short, at }, ...birth]);
}

/**
 * Shortens the lists of marks that are too long, in all entries of a change record, in place. Such a list is replaced
 * by later dots that cover it: those of the versions that the writer has read (`read`), or the write's own dot if those
 * are too many as well.
 */
export function shortenMarks(node: ChangeNode, read: Marks): void {
  const { entry } = node;
  if (entry !== undefined && hasLongMarks(entry) && carriedBy(entry) === undefined) {
    const short = (marks: Marks, most: number): Marks =>
      marks.length <= most ? marks : read.length <= most ? read : OWN;
    const { marks, removals, earlier, tally } = entry;
    const isKept = marks.length <= MARKS_MAX;
    node.entry = {
      ...entry,
      marks: short(marks, MARKS_MAX),
      removals: short(removals, MARKS_MAX),
      isExact: entry.isExact && isKept,
      earlier: isKept && earlier.every(({ since }) => since.length <= MARKS_MAX) ? earlier : bornAt(birthOf(entry)),
      tally: tally && { ...tally, base: short(tally.base, Math.max(TALLY_MARKS_MAX, read.length)) },
    };
  }
  node.children?.forEach((child) => shortenMarks(child, read));
}

function hasLongMarks({ marks, removals, earlier, tally }: PathEntry): boolean {
  return (
    Math.max(marks.length, removals.length) > MARKS_MAX ||
    earlier.some(({ since }) => since.length > MARKS_MAX) ||
    (tally?.base.length ?? 0) > TALLY_MARKS_MAX
  );
}
