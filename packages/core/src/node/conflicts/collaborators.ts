/** What the classes of this folder depend on, down to the methods that they may call. compose/requests.ts passes it in. */
import type { Environment } from "../environment.js";
import type { EntryCheck } from "../expiry/entry-check.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Releases } from "../membership/members/releases.js";
import type { Placements } from "../membership/placement/placements.js";
import type { OwnOrder } from "../order/own-order.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";

/** The dependencies of listing the keys that are in conflict on this node. */
export interface ConflictParts extends Pick<Environment, "clock" | "primitives"> {
  readonly placements: Pick<Placements, "ring" | "of" | "keyOf" | "isOwner" | "isSyncing">;
  readonly replica: Replica;
  readonly states: States;
  readonly buckets: Pick<Buckets, "kinds" | "configOf">;
  readonly releases: Pick<Releases, "timeOfRelease02">;
  readonly stats: PartitionStats;
  readonly order: OwnOrder;
  readonly entryCheck: EntryCheck;
}
