/** The replicas that reads and writes of a partition use now: its assignment without removed members. */
import { readersOf, writersOf, type Assignment, type AssignmentPhase, type IsMember } from "./assignment.js";

export interface Placement {
  /** The epoch of the assignment from which this placement was derived. A larger epoch is newer. */
  readonly epoch: number;
  readonly phase: AssignmentPhase;
  /** The owners that a read asks. */
  readonly reads: readonly string[];
  /**
   * How many owners are left out of `reads` because they were removed from the cluster. Acknowledged writes may have
   * counted them towards their quorum.
   */
  readonly readsRemoved: number;
  /** One or two sets of owners; a write needs W durable replies from each. */
  readonly writes: readonly (readonly string[])[];
  /** All old and new owners, each once. */
  readonly all: readonly string[];
  /**
   * The owners for `reads` and `writes` as the partition's assignment names them, including members that were removed
   * from the cluster. These lists are the same on all nodes with this assignment, whichever removals each node has
   * heard of.
   */
  readonly named: Pick<Placement, "reads" | "writes">;
}

const anyone: IsMember = () => true;

export function placementOf(assignment: Assignment, isMember: IsMember): Placement {
  const sets = writersOf(assignment, isMember);
  const { epoch, phase } = assignment;
  const reads = readersOf(assignment, isMember);
  const named = { reads: readersOf(assignment, anyone), writes: writersOf(assignment, anyone) };
  const readsRemoved = named.reads.length - reads.length;
  // If all owners that serve reads were removed from the cluster, this assignment may have been replaced long ago,
  // and none of them is left to reject a request with its epoch. So the assignment must not be used for writes either.
  const writes = reads.length === 0 ? [] : sets;
  return { epoch, phase, reads, readsRemoved, writes, all: [...new Set(sets.flat())], named };
}
