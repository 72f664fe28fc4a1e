/** What the classes of this folder depend on, down to the methods that they may call. compose/requests.ts passes it in. */
import type { Environment } from "../environment.js";
import type { FastWrites } from "../fast-path/fast-writes.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Releases } from "../membership/members/releases.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { PutParts } from "../quorums/collaborators.js";
import type { DotSearch } from "../receipts/dot-search.js";
import type { NoEffect } from "../receipts/no-effect.js";
import type { Actors } from "../replica/actors.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Peers } from "../rpc/peers.js";
import type { LateAttempts } from "./late-attempts.js";

/**
 * What version-metadata.ts needs to compute two optional fields of a new version: its change record, and the field
 * `touch`, which says that the write only changes the value's expiry.
 */
export interface ExtensionParts extends Pick<Environment, "clock"> {
  readonly releases: Pick<Releases, "timeOfRelease02">;
  readonly buckets: Pick<Buckets, "configOf">;
  readonly replica: Pick<Replica, "recent">;
  readonly states: States;
}

/** The dependencies of a put at its coordinator (put.ts), and of its steps. */
export interface WriteParts extends Pick<Environment, "self" | "identity" | "settings" | "clock"> {
  readonly putting: PutParts;
  /** Undefined if the fast path is off. */
  readonly fastWrites: FastWrites | undefined;
  readonly peers: Pick<Peers, "gather" | "askWithin">;
  readonly membership: Pick<Membership, "clockOffMs" | "clockDoubt" | "memberTable" | "seemsAlive">;
  readonly attempts: Pick<LateAttempts, "stampOf" | "mayBePassedOver">;
  readonly placements: Pick<Placements, "isOwner">;
  readonly buckets: Pick<Buckets, "modeOf" | "floorOf" | "configOf">;
  readonly releases: Pick<Releases, "timeOfRelease02">;
  readonly linkHolds: { isLinked(id: Uint8Array): boolean };
  readonly dotSearch: DotSearch;
  readonly noEffect: NoEffect;
  readonly replica: Pick<Replica, "lifetimeAfter" | "recent" | "read" | "glance">;
  readonly states: States;
  readonly actors: Actors;
}
