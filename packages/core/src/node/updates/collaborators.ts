/** What the classes of this folder depend on, down to the methods that they may call. compose/requests.ts passes it in. */
import type { Message } from "../../wire/messages.js";
import type { Settle } from "../../wire/replica-messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Releases } from "../membership/members/releases.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { WriteCheckParts } from "../plans/collaborators.js";
import type { PutParts } from "../quorums/collaborators.js";
import type { DotSearch } from "../receipts/dot-search.js";
import type { NoEffect } from "../receipts/no-effect.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import type { ConfirmedStates } from "./functions/confirmed-states.js";
import type { MergedUpdates } from "./functions/merged-updates.js";

/**
 * The dependencies of functions on eventually consistent keys: patches, documents and other writes that read a key
 * first.
 */
export interface FunctionParts
  extends WriteCheckParts, Pick<Environment, "self" | "settings" | "clock" | "primitives"> {
  readonly putting: PutParts;
  readonly deadlines: Deadlines;
  readonly peers: Pick<Peers, "gather">;
  readonly membership: Pick<Membership, "seemsAlive" | "clockDoubt">;
  readonly placements: Pick<Placements, "fallbacks">;
  readonly buckets: Pick<Buckets, "modeOf" | "configOf" | "nameOf" | "isStray">;
  readonly releases: Pick<Releases, "timeOfRelease02">;
  readonly dotSearch: DotSearch;
  readonly noEffect: NoEffect;
  readonly replica: Pick<Replica, "hold" | "glance">;
  readonly slowMembers: Pick<SlowMembers, "rankOf" | "whenBehind" | "slowLast">;
  readonly mergedUpdates: MergedUpdates;
  readonly confirmedStates: ConfirmedStates;
  readonly replicaService: { handle(request: Settle, answer: (reply: Message) => void): void };
  readonly states: States;
}

/**
 * The dependencies of the permits, by which members agree on which of them writes a partition's documents
 * (functions/permits.ts).
 */
export interface PermitParts extends Pick<Environment, "self" | "identity" | "clock"> {
  readonly deadlines: Deadlines;
  readonly peers: Pick<Peers, "ask" | "abandon">;
  readonly membership: Pick<Membership, "seemsAlive" | "heardFrom">;
  readonly placements: Pick<Placements, "of">;
  readonly slowMembers: Pick<SlowMembers, "of" | "isSilent" | "whenSilent" | "rankOf">;
}
