/** The replicas that reads and writes of a partition use now: its assignment without removed members. */
import { readersOf, writersOf, type Assignment, type AssignmentPhase, type IsMember } from "./assignment.js";

export interface Placement {
  /** The epoch of the assignment that it was derived from; the larger epoch is the newer. */
  readonly epoch: number;
  readonly phase: AssignmentPhase;
  /** The owners that a read asks. */
  readonly reads: readonly string[];
  /** How many removed members the assignment still names beside `reads`. Acknowledged writes may have counted on them. */
  readonly readsRemoved: number;
  /** One or two sets of owners; a write needs W durable replies from each. */
  readonly writes: readonly (readonly string[])[];
  /** All old and new owners, each once. */
  readonly all: readonly string[];
  /** `reads` and `writes` with the removed members: the same on all members, whichever removals they have heard of. */
  readonly named: Pick<Placement, "reads" | "writes">;
}

const anyone: IsMember = () => true;

export function placementOf(assignment: Assignment, isMember: IsMember): Placement {
  const sets = writersOf(assignment, isMember);
  const { epoch, phase } = assignment;
  const reads = readersOf(assignment, isMember);
  const named = { reads: readersOf(assignment, anyone), writes: writersOf(assignment, anyone) };
  const readsRemoved = named.reads.length - reads.length;
  // With all its readers gone, the assignment may have been replaced long ago, and no replica would say so.
  const writes = reads.length === 0 ? [] : sets;
  return { epoch, phase, reads, readsRemoved, writes, all: [...new Set(sets.flat())], named };
}
