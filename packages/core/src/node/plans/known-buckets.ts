/**
 * Tells whether this node can be sure that a bucket is eventually consistent. Only an empty bucket becomes consistent, so keys
 * prove it. But keys that were written while this node was cut off prove nothing: the others may have created the bucket since.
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
  /** While this node sees no majority: how many keys each bucket had when that began. */
  #beforeCut: ReadonlyMap<string, number> | undefined;

  constructor(private readonly options: KnownBucketsOptions) {}

  /** For each round of gossip. */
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
