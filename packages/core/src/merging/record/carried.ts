/**
 * A write that leaves a conflict open replaces the versions that it has read, so it must carry each conflicting value
 * (a candidate) over into a new version (decision 84). The entry at the conflict has the new version's dot, so that no
 * other version of the same write supersedes it, and it keeps the candidate's original stamp.
 *
 * The entry's two earlier values describe the conflict. The first is the marker "open", with the writes that set or
 * edited the candidate. The second is the value from before the conflict, with only the writes that set the candidate
 * (its *origin*). Suppose that the concurrent writes B1 and C1 have changed /price from 2 to 3 and to 4. A write of
 * /name then makes two versions:
 *
 *     /price is 3   marks: its own dot   earlier: "open" with B1, and the old value 2 with B1
 *     /price is 4   marks: its own dot   earlier: "open" with C1, and the old value 2 with C1
 *
 * A write that resolves the conflict (a decision) has only the first earlier value: "open" with B1 and C1.
 */
import { sameJson, type Json } from "../values/json.js";
import type { OpenPath } from "../types.js";
import { MARKS_MAX, NO_MARKS, OWN, sameMarks, unionOf, type Marks } from "./marks.js";
import {
  eachEntry,
  type ChangeNode,
  type PathEntry,
  type Kept,
  type MarkedCandidate,
  type CarriedConflict,
} from "./record.js";

/**
 * What a change record says about a conflicting value (a candidate) that a write has stored again, to keep its conflict
 * open.
 */
export interface Carried {
  /** The writes that have set the candidate, or have edited it since. */
  readonly since: Marks;
  /**
   * The writes that have set the conflicting value in the first place. Writes may also edit inside that value while its
   * conflict is open. The field `since` includes those writes, and this one does not.
   */
  readonly origin: Marks;
  readonly setter: MarkedCandidate["setter"];
  readonly kind: OpenPath["kind"];
  /** Whether the value stands for changes of its own, even if another conflicting value equals it (read/equal-changes.ts). */
  readonly isEqual: boolean;
  /** Whether another conflicting value was created in the place of this one (read/recreations.ts). */
  readonly isOutlived: boolean;
  /**
   * The value that the path had before the conflict, as the record stores it. `{ kind: "open" }` means that it is not
   * known.
   */
  readonly ancestor: Kept;
}

/** The fields of a `Cursor` that this file needs. Importing `Cursor` itself would be a circular import. */
interface At {
  readonly node: ChangeNode | undefined;
  readonly ownMarks: Marks;
}

/** The most values of one conflict that a write stores again. Each costs a copy of the document. */
export const CANDIDATES_MAX = 6;
export const CANDIDATE_MARKS_MAX = 8;

/** A placeholder for the instance of the node that coordinates the write which is being recorded. */
export const OWN_SETTER = -1;

const OPEN: Kept = { kind: "open" };
/** The numbers by which a carried entry tells a conflict of the kind `unknown`, one between equal values, and an outlived value. */
const UNKNOWN = 0;
const EQUAL = 1;
const OUTLIVED = 2;

/**
 * Creates the change record's entry for a conflicting value that a write stores again, to keep the conflict open. Such
 * an entry is recognized by its two earlier values: the marker `open`, which says that the path was in conflict, and
 * the value from before the conflict. The entry of a write that resolves a conflict has only the marker.
 *
 * Release 0.2 ignores the second earlier value, so each such entry looks like a resolution to it. The write's versions
 * then seem to have resolved the conflict differently, and that release still reports a conflict.
 */
export function carriedEntry(
  { marks, origin, stamp, setter, isComputed, isOutlived, edited, provenance }: MarkedCandidate,
  value: Json | undefined,
  question: OpenPath,
  ancestor: Kept = OPEN,
): PathEntry {
  const isAbsent = value === undefined;
  // The setter is stored as the index of its dot in `origin`. If it has none there, its instance follows all indexes.
  const index = setter === OWN_SETTER ? 0 : origin.findIndex(({ actor }) => actor.instance === setter);
  const place = index >= 0 ? index : setter === undefined ? undefined : MARKS_MAX + setter;
  const kind =
    question.kind === "unknown" ? UNKNOWN : isComputed === true || hasEqualValues(question) ? EQUAL : undefined;
  const earlier = [
    { since: edited === undefined ? marks : OWN, kept: OPEN, at: isOutlived === true ? OUTLIVED : kind },
    { since: origin, kept: ancestor, at: place },
  ];
  const removals = isAbsent || typeof value === "object" ? OWN : NO_MARKS;
  return { marks: OWN, removals, isExact: true, isAbsent, stamp, earlier, tally: undefined, provenance };
}

/**
 * Suppose that a write resolves a conflict at `/a`, and leaves another at `/b` open. It stores one version for each
 * conflicting value of `/b`, and only the last of these has the resolution of `/a`. The other versions still hold the
 * newest conflicting value at `/a`, and this creates their entry for `/a`. The resolving version must have seen all
 * marks of that entry, so that the resolution supersedes the old value in a merge.
 *
 * Normally the result is `joined`, an entry with the marks of all conflicting values of `/a`. If that has more than
 * `CANDIDATE_MARKS_MAX` marks, the result has only the marks of the newest value.
 *
 * The reason for this limit is that encoding a record may replace an overlong list of marks by the dot of the version
 * itself. The resolving version has not seen that dot, so the conflict at `/a` would return.
 */
export function leftEntry(joined: PathEntry, { candidates }: CarriedConflict): PathEntry {
  const drafted = candidates.findLast(({ value }) => value !== undefined);
  if (drafted === undefined || joined.marks.length <= CANDIDATE_MARKS_MAX) return joined;
  return { ...joined, marks: drafted.marks, removals: drafted.marks };
}

/**
 * Reads what {@link carriedEntry} has stored in an entry about a conflicting value. Undefined if the entry does not
 * carry one.
 */
export function carriedBy(entry: PathEntry | undefined): Carried | undefined {
  const [first, second] = entry?.earlier ?? [];
  if (first?.kept.kind !== "open" || second === undefined) return undefined;
  const { at: place = -1 } = second;
  const setter = second.since[place]?.actor.instance ?? (place < MARKS_MAX ? undefined : place - MARKS_MAX);
  const kind = first.at === UNKNOWN ? "unknown" : "conflict";
  return {
    since: first.since,
    origin: second.since,
    setter,
    kind,
    isEqual: first.at === EQUAL,
    isOutlived: first.at === OUTLIVED,
    ancestor: second.kept,
  };
}

/** Whether the conflict is between equal values, such as two updates that have each turned 10 into 9. */
export function hasEqualValues({ candidates }: OpenPath): boolean {
  return candidates.length > 1 && candidates.every(({ value }) => sameJson(value, candidates[0]?.value));
}

/** Whether the entry carries a candidate that was edited while its conflict was open. */
export function isEditedCandidate(entry: PathEntry | undefined): boolean {
  const carried = carriedBy(entry);
  return carried !== undefined && !sameMarks(carried.since, carried.origin);
}

/** Whether the write that made this entry has resolved a conflict at the entry's path. */
export function isDecision(entry: PathEntry | undefined): boolean {
  return entry?.isExact === true && entry.earlier.length === 1 && entry.earlier[0]?.kept.kind === "open";
}

/**
 * Whether the change record shows, at this path or below it, a conflicting value that a write has stored again to keep
 * its conflict open.
 */
export function carriesAny({ node }: Pick<At, "node">): boolean {
  let isFound = false;
  eachEntry(node, (entry) => (isFound ||= carriedBy(entry) !== undefined));
  return isFound;
}

/**
 * The dots of all changes at and below a path, like `Cursor.marks`, with one difference. The entry of a carried
 * conflicting value names the write that carried it, although that write has changed nothing there. For such an entry,
 * the result has the writes that really set or edited the value.
 */
export function marksOfChanges(at: At): Marks {
  const all = [carriedBy(at.node?.entry)?.since ?? at.ownMarks];
  const add = (entry: PathEntry): unknown =>
    all.push(carriedBy(entry)?.since ?? unionOf([entry.marks, entry.removals]));
  at.node?.children?.forEach((child) => eachEntry(child, add));
  return unionOf(all);
}
