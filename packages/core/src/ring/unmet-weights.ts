/** Tells an operator why the members' shares of the replicas cannot follow their weights (Dynamo §2.3). */
import type { Ring } from "./ring.js";
import { fairLeast, targetsOf } from "./targets.js";

/** No warning is given for a member that gets at least this fraction of the replicas that its weight asks for. */
const MET_PART_MIN = 0.95;

/**
 * Names the member that falls furthest short of its weight, the cause, and what to do. Undefined if the weights are
 * met, and if they are all equal, because the operator has then asked for no particular shares.
 */
export function unmetWeights({ state, partitions, replicas }: Ring): string | undefined {
  const members = state.members.placed;
  if (new Set(members.map(({ weight }) => weight)).size < 2) return undefined;
  const { ideal, width } = targetsOf(members, partitions, replicas);
  const allWeight = members.reduce((sum, { weight }) => sum + weight, 0);
  const { name, zone, weight, held, share, asked } = members
    .map((member, at) => {
      const fair = ideal[at] as number;
      return { ...member, held: fair, share: fair / (width * partitions), asked: member.weight / allWeight };
    })
    .reduce((worst, each) => (each.share / each.asked < worst.share / worst.asked ? each : worst));
  if (share >= MET_PART_MIN * asked) return undefined;
  const cause =
    fairLeast(held) >= partitions
      ? "a node stores at most one replica of each key. Add nodes, or lower its weight"
      : `the replicas of each key are spread over the zones. Make the total weight of zone ${zone} and of each other zone the same`;
  return (
    `The weight ${weight} of ${name} asks for ${percent(asked)} of the replicas, but it gets ${percent(share)} and ` +
    `other nodes get the rest, because ${cause}.`
  );
}

function percent(share: number): string {
  return `${(100 * share).toFixed(1)}%`;
}
