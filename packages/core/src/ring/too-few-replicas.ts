/**
 * Warns when a cluster has grown too large for its number of partitions: with few replicas on each member, loads can't
 * be even (Dynamo §6.2).
 */
import type { PlacedMember } from "./targets.js";
import { targetsOf } from "./targets.js";
import { PARTITIONS_MAX } from "./ring.js";

/**
 * If a member holds at least this many replicas, rounding to whole replicas changes its share of the load by less than
 * 10 %.
 */
export const REPLICAS_PER_MEMBER_MIN = 10;

export interface TooFewReplicas {
  /** The number of replicas that the member with the lowest share should hold. */
  readonly replicasPerMember: number;
  /**
   * The number of partitions with which the cluster should have been bootstrapped, so that every member holds at least
   * {@link REPLICAS_PER_MEMBER_MIN} replicas. If no allowed number is enough, this is the largest one.
   */
  readonly foundWith: number;
}

/**
 * Describes the shortfall if some member would hold too few replicas for an even load, with these numbers of partitions
 * and replicas. Returns undefined if every member would hold enough.
 */
export function warnTooFewReplicas(
  members: readonly PlacedMember[],
  partitions: number,
  replicas: number,
): TooFewReplicas | undefined {
  if (members.length === 0) return undefined;
  const fewest = Math.min(...targetsOf(members, partitions, replicas).ideal);
  if (fewest >= REPLICAS_PER_MEMBER_MIN) return undefined;
  let foundWith = partitions;
  while (foundWith < PARTITIONS_MAX && (fewest * foundWith) / partitions < REPLICAS_PER_MEMBER_MIN) foundWith *= 2;
  return { replicasPerMember: fewest, foundWith };
}
