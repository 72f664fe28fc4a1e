/**
 * A write that leaves a question open carries each candidate over into a new version (decision 84). The entry has the
 * new version's dot, so that no other version of the write supersedes it, and the candidate's own stamp.
 */
import type { Json } from "../values/json.js";
import type { OpenPath } from "../types.js";
import { NO_MARKS, OWN, sameMarks, unionOf, type Marks } from "./marks.js";
import { eachEntry, type ChangeNode, type Entry, type Kept, type MarkedCandidate, type Question } from "./record.js";

export interface Carried {
  /** The writes that have set the candidate, or have edited it since. */
  readonly since: Marks;
  /** Those that have set it. */
  readonly origin: Marks;
  readonly setter: MarkedCandidate["setter"];
  readonly kind: OpenPath["kind"];
  /** Of the question; `open` if it is not known. */
  readonly ancestor: Kept;
}

/** A cursor is one. */
interface At {
  readonly node: ChangeNode | undefined;
  readonly ownMarks: Marks;
}

export const CANDIDATE_MARKS_MAX = 8;

const OPEN: Kept = { kind: "open" };

/** No decision has a second earlier value. Release 0.2 never looks at this one, and sees decisions that differ. */
export function carriedEntry(
  { marks, origin, stamp, setter, edited, provenance }: MarkedCandidate,
  value: Json | undefined,
  kind: OpenPath["kind"],
  ancestor: Kept = OPEN,
): Entry {
  const isAbsent = value === undefined;
  const place = origin.findIndex(({ actor }) => actor.instance === setter);
  const earlier = [
    { since: edited === undefined ? marks : OWN, kept: OPEN, at: kind === "unknown" ? 0 : undefined },
    { since: origin, kept: ancestor, at: place < 0 ? undefined : place },
  ];
  const removals = isAbsent || typeof value === "object" ? OWN : NO_MARKS;
  return { marks: OWN, removals, isExact: true, isAbsent, stamp, earlier, tally: undefined, provenance };
}

/**
 * For a version that leaves the decision to another of its write. It has the draft's candidate, and gets the marks of that
 * alone: those of many versions would be shortened to its own dot, which the decision does not cover.
 */
export function leftEntry(joined: Entry, { candidates }: Question): Entry {
  const drafted = candidates.findLast(({ value }) => value !== undefined);
  if (drafted === undefined || joined.marks.length <= CANDIDATE_MARKS_MAX) return joined;
  return { ...joined, marks: drafted.marks, removals: drafted.marks };
}

export function carriedBy(entry: Entry | undefined): Carried | undefined {
  const [first, second] = entry?.earlier ?? [];
  if (first?.kept.kind !== "open" || second === undefined) return undefined;
  const setter = second.since[second.at ?? Infinity]?.actor.instance;
  const kind = first.at === undefined ? "conflict" : "unknown";
  return { since: first.since, origin: second.since, setter, kind, ancestor: second.kept };
}

/** Whether the entry carries a candidate that was edited beside its question. */
export function isEditedCandidate(entry: Entry | undefined): boolean {
  const carried = carriedBy(entry);
  return carried !== undefined && !sameMarks(carried.since, carried.origin);
}

/** Whether the entry's write has closed a conflict at its path. */
export function isDecision(entry: Entry | undefined): boolean {
  return entry?.isExact === true && entry.earlier.length === 1 && entry.earlier[0]?.kept.kind === "open";
}

/** Whether a candidate is carried at this path or below it. */
export function carriesAny({ node }: Pick<At, "node">): boolean {
  let isFound = false;
  eachEntry(node, (entry) => (isFound ||= carriedBy(entry) !== undefined));
  return isFound;
}

/** Like the cursor's marks, but to carry a candidate counts as no change. */
export function marksOfChanges(at: At): Marks {
  const all = [carriedBy(at.node?.entry)?.since ?? at.ownMarks];
  const add = (entry: Entry): unknown => all.push(carriedBy(entry)?.since ?? unionOf([entry.marks, entry.removals]));
  at.node?.children?.forEach((child) => eachEntry(child, add));
  return unionOf(all);
}
