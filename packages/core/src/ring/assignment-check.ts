/**
 * Whether an assignment can exist. Its author checks it with this function before storing it, and every other member
 * before storing it or passing it on (I160).
 */
import { limits } from "../base/limits.js";
import { memberProblem } from "../base/names.js";
import { STABLE, type Assignment, type PartitionAssignment } from "./assignment.js";

/** Returns what is wrong with an assignment by itself, without comparing it with the known one; undefined if it is valid. */
export function assignmentProblem(
  { partition, assignment }: PartitionAssignment,
  partitions: number,
): string | undefined {
  const { epoch, phase, from, to } = assignment;
  if (partition >= partitions) return `partition ${partition} of ${partitions}`;
  if (epoch > limits.assignmentEpochMax) return `an assignment of epoch ${epoch}`;
  // A member that knows none yet says so.
  if (epoch === 0) return from.length + to.length === 0 ? undefined : "owners of epoch 0";
  if (phase === STABLE && from.length > 0) return "old owners of a partition that is not changing";
  return ownersProblem(from) ?? ownersProblem(to);
}

/**
 * Epochs grow by one, so even a member that was away for years has missed few. One that is far ahead is false, and would
 * outrank every true one to come.
 */
export function isTooFarAhead(assignment: Assignment, known: Assignment): boolean {
  return known.epoch > 0 && assignment.epoch - known.epoch > limits.epochStepsAheadMax;
}

function ownersProblem(names: readonly string[]): string | undefined {
  if (names.length > limits.ownersMax) return `${names.length} owners of one partition`;
  if (new Set(names).size < names.length) return "an owner that is named twice";
  for (const name of names) {
    const problem = memberProblem(name);
    if (problem !== undefined) return problem;
  }
  return undefined;
}
