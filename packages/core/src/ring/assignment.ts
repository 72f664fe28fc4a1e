/** Who holds a partition now, and how that changes in three phases while requests go on (decision 18; cf. Dynamo §4.9). */
import { compareTexts } from "./membership-log.js";

/**
 * The first phase of a change of a partition's owners: write to the old and the new owners, with W replies from each
 * set, and read from the old owners.
 */
export const COPYING = 1;
/** The second phase of a change of owners: still write to the old and the new owners, but read from the new ones. */
export const SWITCHING = 2;
/** The third phase, and the time between changes: read from and write to the new owners only. */
export const STABLE = 3;

/**
 * The phase of a change of owners. The quorums of adjacent phases overlap, so it is safe for the old and new owners to
 * be one phase apart.
 */
export type AssignmentPhase = typeof COPYING | typeof SWITCHING | typeof STABLE;

/**
 * The owners of a partition that reads and writes use now. The ring, which is computed from the membership log, says
 * only which owners the partition *should* have: its target. An assignment is stored durably and gossiped, and only one
 * member (`authorOf`) writes the next one.
 *
 * During a change, `from` holds the old owners and `to` the new ones. Between changes `phase` is `STABLE`, `to` holds
 * the owners, and `from` is empty.
 */
export interface Assignment {
  /** Grows by one with each change of owners or phase. A partition has one assignment for each epoch (I310). */
  readonly epoch: number;
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly phase: AssignmentPhase;
}

export interface PartitionAssignment {
  readonly partition: number;
  readonly assignment: Assignment;
}

/** Identifies the assignment by which a coordinator chose the replicas for a request. */
export interface AssignmentEpoch {
  readonly epoch: number;
  readonly phase: AssignmentPhase;
}

/** The placeholder for a partition whose assignment this node has not learned yet. Every real assignment is newer. */
export const UNKNOWN_ASSIGNMENT: Assignment = { epoch: 0, from: [], to: [], phase: STABLE };

/** Whether a member was named in the membership log and not removed. */
export type IsMember = (name: string) => boolean;

export function isOpen(assignment: Assignment): boolean {
  return assignment.phase !== STABLE;
}

/**
 * Positive when `a` is newer than `b`. The epoch decides. Two different assignments have the same epoch only if two
 * groups of nodes have removed each other from the cluster. Then their content breaks the tie, so that all members keep
 * the same one.
 */
export function compareAssignments(a: Assignment, b: Assignment): number {
  const difference = a.epoch - b.epoch || a.phase - b.phase;
  if (difference !== 0 || (isSameList(a.from, b.from) && isSameList(a.to, b.to))) return difference;
  return compareTexts(textOf(a), textOf(b));
}

export function isSameList(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

function textOf({ from, to }: Assignment): string {
  return JSON.stringify([from, to]);
}

/**
 * The only member that may write the partition's next assignment. It is the first of the new owners (`to`) that is
 * still a member. If there is none, it is the first such old owner (`from`), and otherwise the first such owner in the
 * `target` ring.
 */
export function authorOf(assignment: Assignment, target: readonly string[], isMember: IsMember): string | undefined {
  return assignment.to.find(isMember) ?? assignment.from.find(isMember) ?? target.find(isMember);
}

/** The old and the new owners, each once. Removed members are left out. */
export function participantsOf({ from, to }: Assignment, isMember: IsMember): readonly string[] {
  return [...new Set([...from, ...to])].filter(isMember);
}

/** The owners that a read asks. Removed members are left out. */
export function readersOf(assignment: Assignment, isMember: IsMember): readonly string[] {
  return (assignment.phase === COPYING ? assignment.from : assignment.to).filter(isMember);
}

/**
 * The sets of owners that a write goes to, with W replies needed from each: one set normally, two while the partition
 * changes owners.
 */
export function writersOf(assignment: Assignment, isMember: IsMember): readonly (readonly string[])[] {
  const sets = assignment.phase === STABLE ? [assignment.to] : [assignment.from, assignment.to];
  return sets.map((set) => set.filter(isMember)).filter((set) => set.length > 0);
}
