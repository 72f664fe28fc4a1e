/**
 * Warns when a cluster has grown too large for its number of partitions: with few replicas on each member, loads can't
 * be even (Dynamo §6.2).
 */
import type { PlacedMember } from "./targets.js";
import { targetsOf } from "./targets.js";
import { PARTITIONS_MAX } from "./ring.js";

/** From this number on, rounding to whole replicas changes a member's share by less than 10 %. */
export const REPLICAS_PER_MEMBER_MIN = 10;

export interface TooFewReplicas {
  /** The number of replicas that the member with the lowest share should hold. */
  readonly replicasPerMember: number;
  /**
   * The Q at which every member would hold at least {@link REPLICAS_PER_MEMBER_MIN} replicas, or the largest Q if none
   * does.
   */
  readonly foundWith: number;
}

/** Undefined when each of these members would hold enough replicas in a ring of Q partitions and N replicas. */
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
