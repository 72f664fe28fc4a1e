/**
 * Chooses the peers of a gossip round: random ones, so that news spreads in O(log n) rounds, and sometimes one that
 * seems down (Dynamo §4.8.1, and §4.8.2 on seeds).
 */
import { limits } from "../base/limits.js";
import type { Rng } from "../base/rng.js";

export interface PeerView<Peer> {
  /** The members that seem up or are only suspected, without this node. */
  readonly live: readonly Peer[];
  /** Members that seem to be down. */
  readonly down: readonly Peer[];
  /** The configured seeds, whether they are members yet or not; without this node. */
  readonly seeds: readonly Peer[];
}

/**
 * How many live peers an ordinary gossip round contacts, given the number of live peers. In a large cluster it is one
 * fewer.
 */
function fanoutAmong(live: number): number {
  return live < limits.gossipManyMembers ? limits.gossipFanout : limits.gossipFanout - 1;
}

/**
 * Chooses the peers for one gossip round: up to `fanout` live ones at random, and sometimes two more:
 *
 * - A member that seems down, with a probability that grows with the share of such members. This is how its return is
 *   noticed, and how the two sides of a healed network partition find each other.
 * - A seed. That is more likely in a small cluster, and certain while fewer live members than seeds are known. Groups
 *   of nodes that formed separately meet there ("to prevent logical partitions, some nodes play the role of seeds").
 */
export function choosePeers<Peer>(rng: Rng, view: PeerView<Peer>, fanout = fanoutAmong(view.live.length)): Peer[] {
  const { live, down, seeds } = view;
  const chosen = new Set(sample(rng, live, fanout));
  if (down.length > 0 && rng.chance(down.length / (live.length + 1))) chosen.add(rng.pick(down));
  if (seeds.length > 0 && (live.length < seeds.length || rng.chance(seeds.length / (live.length + down.length)))) {
    const others = seeds.filter((seed) => !chosen.has(seed));
    if (others.length === seeds.length) chosen.add(rng.pick(others));
  }
  return [...chosen];
}

/**
 * Picks `count` different items at random. It runs only the first steps of a shuffle, without copying the array, so the
 * cost does not grow with the number of members.
 */
function sample<T>(rng: Rng, items: readonly T[], count: number): T[] {
  const moved = new Map<number, number>();
  const picked: T[] = [];
  for (let i = 0; i < Math.min(count, items.length); i++) {
    const j = i + rng.below(items.length - i);
    picked.push(items[moved.get(j) ?? j] as T);
    moved.set(j, moved.get(i) ?? i);
  }
  return picked;
}
