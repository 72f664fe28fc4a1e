/**
 * Validates a partition's assignment. The member that writes an assignment checks it before storing it, and every other
 * member checks it before storing it or passing it on (I160).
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
  // Epoch 0 is how a member reports that it knows no assignment yet, so it must name no owners.
  if (epoch === 0) return from.length + to.length === 0 ? undefined : "owners of epoch 0";
  if (phase === STABLE && from.length > 0) return "old owners of a partition that is not changing";
  return ownersProblem(from) ?? ownersProblem(to);
}

/**
 * Whether a received assignment's epoch is implausibly far ahead of the `known` one. Epochs grow by one with each step,
 * so even a member that was away for years has missed few. An epoch that is far ahead must be corrupt or forged, and if
 * it were accepted, it would outrank every future genuine assignment.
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
