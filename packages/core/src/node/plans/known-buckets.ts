/**
 * Tells whether this node can be sure that a bucket is eventually consistent. Only an empty bucket can be made strongly
 * consistent, so existing keys prove that it is not. But keys that were written while this node was cut off by a
 * network partition prove nothing: the other members, for which the bucket was empty, may have made it consistent
 * meanwhile.
 */
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { PartitionStats } from "../replica/partition-stats.js";

export interface KnownBucketsOptions {
  readonly buckets: Pick<Buckets, "isConfigured">;
  readonly membership: Pick<Membership, "seesMajority">;
  readonly placements: Pick<Placements, "owned">;
  readonly stats: Pick<PartitionStats, "hasLiveKeys" | "liveByBucket" | "isCounted">;
}

export class KnownBuckets {
  /**
   * How many keys each bucket had when this node lost contact with a majority of the members. Undefined while it has
   * contact.
   */
  #beforeCut: ReadonlyMap<string, number> | undefined;

  constructor(private readonly options: KnownBucketsOptions) {}

  /** Called in each gossip round, to notice when contact with a majority is lost or regained. */
  tick(): void {
    const { membership, placements, stats } = this.options;
    if (membership.seesMajority()) this.#beforeCut = undefined;
    else if (this.#beforeCut === undefined && placements.owned.every((partition) => stats.isCounted(partition)))
      this.#beforeCut = stats.liveByBucket(() => true);
  }

  has(bucket: string): boolean {
    const { buckets, stats } = this.options;
    if (buckets.isConfigured(bucket)) return true;
    return this.#beforeCut === undefined ? stats.hasLiveKeys(bucket) : (this.#beforeCut.get(bucket) ?? 0) > 0;
  }
}
