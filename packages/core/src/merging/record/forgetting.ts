/**
 * Makes a record smaller by making it less precise, but never wrong. A dropped entry is folded into its parent's, which
 * becomes an upper bound:
 *
 *     before              ""  marks A1, exact            /a  marks B1, exact     /b  marks C1, exact
 *     after dropping /a   ""  marks A1, B1, not exact                            /b  marks C1, exact
 *
 * The record now says that B1 may have changed anything but `/b`. A merge may report a needless conflict because of
 * that, but it cannot overlook the change.
 */
import { birthOf, bornAt, isBirth } from "./births.js";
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
 * Builds the trimmed record for a tree of `Place`s: it leaves out the dropped nodes, and folds their entries into their
 * parents. `above` is the nearest entry above this place.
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
 * Folds the entries of dropped children into their parent's entry, which becomes an upper bound of them all. The dots
 * of removed children go into `removals` and not into `marks`, so that the remaining children do not look changed
 * (I626). `own` is the parent's entry, if it has one, and `nearest` is the entry that applies to the parent.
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
    // Keep the tally only if it names a put that has set the counters below.
    tally: nearest.tally?.assigned && nearest.tally,
    isShallow,
  };
}

/**
 * The `marks` that an entry needs once `isShallow` is set. Its `removals` then apply only to its direct children, so
 * `marks` must also cover the removals further down.
 */
export function coveringDeep({ marks, removals, isShallow }: PathEntry): Marks {
  return isShallow === true ? marks : unionOf([marks, removals]);
}

export function withEarlier(entry: PathEntry, earlier: readonly Earlier[]): PathEntry {
  if (entry.isShallow === true || entry.provenance !== undefined) return { ...entry, earlier };
  const { marks, removals, isExact, isAbsent, stamp, tally } = entry;
  return { marks, removals, isExact, isAbsent, stamp, earlier, tally };
}

/**
 * The entry without the old values that it keeps. It still says which write created the path. The entry of a carried
 * conflicting value loses only the conflict's ancestor.
 */
export function withoutValues(entry: PathEntry): PathEntry {
  const [first, second] = entry.earlier;
  if (first === undefined) return entry;
  return withEarlier(
    entry,
    carriedBy(entry) ? [first, { ...(second as Earlier), kept: first.kept }] : bornAt(birthOf(entry)),
  );
}

/** Drops all earlier values in place, including those that earlier writes have kept under another `changes` setting. */
export function forgetValues(node: ChangeNode): void {
  const { entry } = node;
  if (entry?.earlier.some(({ kept }) => kept.kind !== "absent" && kept.kind !== "open" && !isBirth(kept)) === true)
    node.entry = withoutValues(entry);
  node.children?.forEach(forgetValues);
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
 * Replaces long lists of marks in place by an upper bound: `read`, the dots of the versions that were read, or else the
 * write's own dot.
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
