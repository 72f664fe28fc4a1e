/**
 * Forecasts what a change of the membership would transfer, so that an operator can see it before making the change
 * (Dynamo §4.9).
 */
import type { Ring } from "./ring.js";

/** The size of a partition's data. */
export interface PartitionWeight {
  readonly keys: number;
  readonly bytes: number;
}

/** The data that one member (`to`) would receive in a change of the membership. */
export interface Arrival extends PartitionWeight {
  readonly to: string;
  readonly partitions: number;
}

export interface Moves extends PartitionWeight {
  /** The number of partitions that would get other owners if a planned change of the membership were made. */
  readonly partitions: number;
  /** The number of partition replicas that would be copied to new owners. */
  readonly replicas: number;
  readonly arrivals: readonly Arrival[];
  /**
   * The smallest number of replicas on responding members that any partition would have while data is being copied for
   * a planned change of the membership.
   */
  readonly fewestReplicas: number;
  /**
   * The smallest number of replicas that any partition would have once a planned change of the membership is complete.
   * It is below N if too few members remain.
   */
  readonly fewestAfter: number;
}

const NOTHING: PartitionWeight = { keys: 0, bytes: 0 };

/**
 * Forecasts the transfers that would lead from the current owners to those of the ring `after`.
 *
 * @param before Returns the current owners of a partition.
 * @param lost A member whose replicas are gone from the start. (A member that leaves as planned keeps its replicas
 * until the new owners have them.)
 * @param silent Members that do not respond, and whose replicas therefore do not count for `fewestReplicas`.
 */
export function movesTo(
  after: Ring,
  before: (partition: number) => readonly string[],
  weights: ReadonlyMap<number, PartitionWeight>,
  lost: string | undefined,
  silent: readonly string[],
): Moves {
  const arrivals = new Map<string, Arrival>();
  let partitions = 0;
  let replicas = 0;
  let fewestReplicas = Infinity;
  let fewestAfter = Infinity;
  for (let partition = 0; partition < after.partitions; partition++) {
    const holders = before(partition).filter((name) => name !== lost);
    fewestReplicas = Math.min(fewestReplicas, holders.filter((name) => !silent.includes(name)).length);
    const target = after.owners(partition);
    fewestAfter = Math.min(fewestAfter, target.length);
    const arriving = target.filter((name) => !holders.includes(name));
    if (arriving.length > 0 || before(partition).some((name) => !target.includes(name))) partitions++;
    const { keys, bytes } = weights.get(partition) ?? NOTHING;
    for (const to of arriving) {
      replicas++;
      const known = arrivals.get(to) ?? { to, partitions: 0, ...NOTHING };
      arrivals.set(to, {
        to,
        partitions: known.partitions + 1,
        keys: known.keys + keys,
        bytes: known.bytes + bytes,
      });
    }
  }
  const all = [...arrivals.values()];
  const sum = (of: (arrival: Arrival) => number): number => all.reduce((total, arrival) => total + of(arrival), 0);
  return {
    partitions,
    replicas,
    fewestReplicas,
    fewestAfter,
    arrivals: all,
    keys: sum(({ keys }) => keys),
    bytes: sum(({ bytes }) => bytes),
  };
}
