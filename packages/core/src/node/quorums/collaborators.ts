/** What the classes of this folder depend on, down to the methods that they may call. compose/requests.ts passes it in. */
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Environment } from "../environment.js";
import type { SharedStores } from "../fast-path/shared-stores.js";
import type { StableOwners } from "../fast-path/stable-owners.js";
import type { Hints } from "../handoff/hints.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import type { RepairWaits } from "../rpc/repair-waits.js";
import type { Notes } from "../tombstones/notes.js";
import type { ReadRepair } from "./read-repair.js";

/** The dependencies of one call to an owner (owner-call.ts). */
export interface CallParts extends Pick<Environment, "clock"> {
  readonly peers: Pick<Peers, "ask" | "abandon">;
  readonly placements: Pick<Placements, "of">;
  readonly fence: Pick<Fence, "reconcile">;
}

/** The dependencies of the choice of fallbacks (fallbacks.ts). */
export interface FallbackParts extends Pick<Environment, "self" | "settings"> {
  readonly membership: Pick<Membership, "status">;
  readonly placements: Pick<Placements, "fallbacks">;
}

/** The dependencies of a quorum read and its read repair (get-driver.ts). */
export interface ReadParts extends Pick<Environment, "self" | "identity" | "settings" | "clock"> {
  readonly calling: CallParts;
  readonly deadlines: Deadlines;
  readonly epochs: InFlightEpochs;
  readonly membership: Pick<Membership, "seemsAlive" | "status">;
  readonly placements: Pick<Placements, "of" | "fallbacks">;
  readonly fence: Pick<Fence, "serves">;
  readonly buckets: Pick<Buckets, "modeOf">;
  readonly replica: Pick<Replica, "read">;
  readonly states: States;
  readonly deleted: Pick<DeletedBuckets, "copyLeft">;
  readonly slowMembers: Pick<SlowMembers, "promptFirst">;
  readonly readRepair: ReadRepair;
  readonly repairWaits: RepairWaits;
}

/** The dependencies of the driver that brings a new state to W disks (put-driver.ts). */
export interface PutParts extends Pick<Environment, "self" | "identity" | "settings" | "clock"> {
  readonly calling: CallParts;
  readonly deadlines: Deadlines;
  readonly epochs: InFlightEpochs;
  readonly membership: Pick<Membership, "seemsAlive" | "status">;
  readonly placements: Pick<Placements, "of" | "fallbacks">;
  readonly replica: Pick<Replica, "modify" | "writer">;
  readonly fence: Pick<Fence, "isVouchedFor" | "vouch">;
  readonly stableOwners: StableOwners;
  readonly stores: SharedStores;
  readonly notes: Pick<Notes, "before">;
  readonly hints: Hints;
}

/** The dependencies of forwarding a request to an owner (forwarding.ts). */
export interface ForwardingParts extends Pick<Environment, "self" | "identity" | "clock" | "rng"> {
  readonly placements: Pick<Placements, "of">;
  readonly fence: Pick<Fence, "reconcile">;
  readonly deadlines: Deadlines;
  readonly peers: Pick<Peers, "ask" | "abandon">;
  readonly slowMembers: SlowMembers;
  readonly membership: Pick<Membership, "seemsAlive">;
}
