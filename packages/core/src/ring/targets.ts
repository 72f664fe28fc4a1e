/**
 * How many replicas each member should hold: in proportion to its weight, as far as zones and the number of partitions
 * allow (Dynamo §6.2).
 */

/** What the placement of replicas needs to know of a member. */
export interface PlacedMember {
  readonly name: string;
  readonly zone: string;
  readonly weight: number;
}

/** How many of a partition's replicas may be in one zone. */
export interface ZoneBounds {
  readonly least: number;
  readonly most: number;
}

/**
 * The load and zone spread that balancing aims for, given one set of members. Members and zones are identified by their
 * indexes, and `zoneOf` gives the zone of each member.
 */
export interface Targets {
  /** Replicas of a partition: N, or all members when there are fewer. */
  readonly width: number;
  readonly zoneOf: readonly number[];
  readonly zones: readonly ZoneBounds[];
  /**
   * For each member, its fair number of replicas, which may be a fraction. A member is balanced when it holds this
   * number rounded down or up.
   */
  readonly ideal: readonly number[];
}

/**
 * An upper bound on floating-point error in a member's ideal number of replicas. It keeps a value such as 11.9999999
 * from being rounded down to 11.
 */
const ROUNDING = 1e-6;
const BISECTIONS = 80;

/** The fewest replicas that a member should hold: its fair share by weight (`ideal`), rounded down. */
export const fairLeast = (ideal: number): number => Math.floor(ideal + ROUNDING);
/** The most replicas that a member should hold: its fair share by weight (`ideal`), rounded up. */
export const fairMost = (ideal: number): number => Math.ceil(ideal - ROUNDING);

/**
 * Computes how many replicas each of the `members` should hold, in a ring of `partitions` partitions with `replicas`
 * replicas each.
 *
 * These targets can always be reached. If fractions were allowed, giving each member `ideal / partitions` of every
 * partition would meet all constraints. By the integrality theorem for network flows, there is then a solution in whole
 * replicas in which each member is within one of its ideal.
 */
export function targetsOf(members: readonly PlacedMember[], partitions: number, replicas: number): Targets {
  const names = [...new Set(members.map((member) => member.zone))].sort();
  const zoneOf = members.map((member) => names.indexOf(member.zone));
  const inZone: number[][] = names.map(() => []);
  zoneOf.forEach((zone, member) => inZone[zone]?.push(member));

  const width = Math.min(replicas, members.length);
  const zones = zoneBounds(
    inZone.map((zone) => zone.length),
    width,
  );
  const weights = inZone.map((zone) => zone.map((member) => members[member]?.weight ?? 0));
  const level = levelOf(weights, zones, partitions, width);
  const ideal = members.map(() => 0);
  inZone.forEach((zone, at) => {
    const zoneWeights = weights[at] as number[];
    const total = zoneReplicas(zoneWeights, zones[at] as ZoneBounds, partitions, level);
    shareByWeight(zoneWeights, partitions, total).forEach((share, i) => (ideal[zone[i] as number] = share));
  });
  return { width, zoneOf, zones, ideal };
}

/**
 * The bounds that spread `width` replicas over zones of these sizes as evenly as possible: they differ by at most one,
 * except where a zone has too few members.
 */
export function zoneBounds(sizes: readonly number[], width: number): readonly ZoneBounds[] {
  const upTo = (level: number): number => sizes.reduce((sum, size) => sum + Math.min(size, level), 0);
  let level = 0;
  while (level < width && upTo(level + 1) <= width) level++;
  return sizes.map((size) => ({ least: Math.min(size, level), most: Math.min(size, level + 1) }));
}

/**
 * How many replicas a zone holds over all partitions, if each of its members gets `level` replicas per unit of its
 * weight. A member holds at most one replica of each partition. `bounds` has the fewest and the most replicas that one
 * partition may have in this zone, so the result is kept between those two numbers times `partitions`.
 */
function zoneReplicas(weights: readonly number[], bounds: ZoneBounds, partitions: number, level: number): number {
  const wanted = weights.reduce((sum, weight) => sum + Math.min(weight * level, partitions), 0);
  return Math.min(Math.max(wanted, bounds.least * partitions), bounds.most * partitions);
}

/**
 * Finds how many replicas a member should get per unit of its weight, so that all zones together hold exactly the
 * replicas of all partitions. Dividing the replicas by the total weight would not do, because a zone must hold a
 * minimum number of replicas and may not exceed a maximum, whatever its members' weights. So it uses bisection.
 */
function levelOf(
  weights: readonly (readonly number[])[],
  zones: readonly ZoneBounds[],
  partitions: number,
  width: number,
): number {
  let low = 0;
  let high = partitions;
  for (let i = 0; i < BISECTIONS; i++) {
    const middle = (low + high) / 2;
    let total = 0;
    for (const [at, bounds] of zones.entries()) total += zoneReplicas(weights[at] ?? [], bounds, partitions, middle);
    if (total < width * partitions) low = middle;
    else high = middle;
  }
  return high;
}

/** Shares `total` by weight, with at most `cap` for each member: what the heaviest can't take goes to the others. */
function shareByWeight(weights: readonly number[], cap: number, total: number): readonly number[] {
  const shares = weights.map(() => 0);
  const heaviestFirst = weights
    .map((weight, at) => ({ weight, at }))
    .sort((a, b) => b.weight - a.weight || a.at - b.at);
  let rest = total;
  let restWeight = weights.reduce((sum, weight) => sum + weight, 0);
  for (const { weight, at } of heaviestFirst) {
    const share = Math.min(cap, (rest * weight) / restWeight);
    shares[at] = share;
    rest -= share;
    restWeight -= weight;
  }
  return shares;
}
