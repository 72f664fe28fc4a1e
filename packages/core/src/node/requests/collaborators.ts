/** What each class of this folder works with, down to the methods that it may call. node/compose/requests.ts passes them in. */
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Message } from "../../wire/messages.js";
import type { Settle } from "../../wire/replica-messages.js";
import type { Reply } from "../api/api.js";
import type { Registers } from "../consensus/registers.js";
import type { EntryCheck } from "../expiry/entry-check.js";
import type { Environment } from "../environment.js";
import type { OwnOrder } from "../order/own-order.js";
import type { NoEffect } from "../receipts/no-effect.js";
import type { DotSearch } from "../receipts/dot-search.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";
import type { Hints } from "../handoff/hints.js";
import type { Buckets } from "../membership/buckets.js";
import type { Fence } from "../membership/fence.js";
import type { LinkFacts } from "../membership/link-facts.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import type { SiteNames } from "../membership/site-names.js";
import type { SlowMembers } from "../membership/slow-members.js";
import type { Releases } from "../membership/releases.js";
import type { Actors } from "../replica/actors.js";
import type { OverwrittenValues } from "../replica/overwritten-values.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { Peers } from "../rpc/peers.js";
import type { RepairWaits } from "../rpc/repair-waits.js";
import type { FastReadsOptions } from "../fast-path/fast-reads.js";
import type { FastWrites } from "../fast-path/fast-writes.js";
import type { StableOwners } from "../fast-path/stable-owners.js";
import type { SharedStores } from "../fast-path/shared-stores.js";
import type { Notes } from "../tombstones/notes.js";
import type { ConfirmedStates } from "./functions/confirmed-states.js";
import type { MergedUpdates } from "./functions/merged-updates.js";
import type { ReadRepair } from "./read-repair.js";
import type { KnownBuckets } from "./known-buckets.js";
import type { LateAttempts } from "./late-attempts.js";

/** One call to an owner, which may have a newer assignment of the partition. */
export interface CallParts extends Pick<Environment, "clock"> {
  readonly peers: Pick<Peers, "ask" | "abandon">;
  readonly placements: Pick<Placements, "of">;
  readonly fence: Pick<Fence, "reconcile">;
}

/** The choice of fallbacks. */
export interface FallbackParts extends Pick<Environment, "self" | "settings"> {
  readonly membership: Pick<Membership, "status">;
  readonly placements: Pick<Placements, "fallbacks">;
}

/** A read from a quorum, and its repairs. */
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

/** Bringing a new state to W disks. */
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

/** The change record and the touch of a new version. */
export interface ExtensionParts extends Pick<Environment, "clock"> {
  readonly releases: Pick<Releases, "timeOfRelease02">;
  readonly buckets: Pick<Buckets, "configOf">;
  readonly replica: Pick<Replica, "recent">;
  readonly states: States;
}

/** Deciding what a write replaces, and creating its version. */
export interface WriteParts extends Pick<Environment, "self" | "identity" | "settings" | "clock"> {
  readonly putting: PutParts;
  /** Undefined if the fast path is off. */
  readonly fastWrites: FastWrites | undefined;
  readonly peers: Pick<Peers, "gather" | "askWithin">;
  readonly membership: Pick<Membership, "clockOffMs" | "clockDoubt" | "memberTable" | "seemsAlive">;
  readonly attempts: Pick<LateAttempts, "stampOf">;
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

/** Deciding whether a key may be written at all. */
export interface WriteCheckParts extends Pick<Environment, "primitives"> {
  readonly buckets: Pick<Buckets, "configOf" | "nameOf" | "isStray">;
  readonly linkFacts: Pick<LinkFacts, "narrowCallOf">;
}

/** Functions on available keys, which read a key before they write it. */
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

/** Agreeing on the member that writes a partition's documents. */
export interface PermitParts extends Pick<Environment, "self" | "identity" | "clock"> {
  readonly deadlines: Deadlines;
  readonly peers: Pick<Peers, "ask" | "abandon">;
  readonly membership: Pick<Membership, "seemsAlive" | "heardFrom">;
  readonly placements: Pick<Placements, "of">;
  readonly releases: Pick<Releases, "protocolOf">;
  readonly slowMembers: Pick<SlowMembers, "of" | "isSilent" | "whenSilent" | "rankOf">;
}

/** Passing a request on to an owner. */
export interface ForwardingParts extends Pick<Environment, "self" | "identity" | "clock" | "rng"> {
  readonly placements: Pick<Placements, "of">;
  readonly fence: Pick<Fence, "reconcile">;
  readonly deadlines: Deadlines;
  readonly peers: Pick<Peers, "ask" | "abandon">;
  readonly slowMembers: SlowMembers;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly releases: Pick<Releases, "protocolOf">;
}

/** Many puts in one message. */
export interface BatchParts extends Pick<Environment, "clock" | "primitives"> {
  readonly placements: Pick<Placements, "keyOf" | "of" | "isOwner">;
  readonly replica: Pick<Replica, "glance">;
}

/** Reads and writes in consistent buckets. */
export interface RegisterParts extends Pick<Environment, "settings" | "clock" | "primitives" | "rng"> {
  readonly membership: Pick<Membership, "clockDoubt">;
  readonly states: Pick<States, "encode">;
  readonly registers: Registers;
}

/** Choosing the way of a request. */
export interface CoordinatorParts
  extends BatchParts, WriteCheckParts, Pick<Environment, "self" | "identity" | "settings" | "clock"> {
  readonly reading: ReadParts;
  readonly writing: WriteParts;
  readonly running: FunctionParts;
  readonly consistent: RegisterParts;
  readonly membership: Pick<Membership, "clockDoubt">;
  readonly forwarding: ForwardingParts;
  readonly permitting: PermitParts;
  readonly fastPath: FastReadsOptions;
  readonly deadlines: Deadlines;
  readonly buckets: Pick<Buckets, "modeOf" | "configOf" | "isStray" | "mergingOf" | "nameOf" | "recentDeletionOf">;
  readonly knownBuckets: Pick<KnownBuckets, "has">;
  /** Hears a majority of the members. */
  readonly confirm: (timeoutMs: number, reply: Reply<true>) => void;
  readonly siteNames: Pick<SiteNames, "addedTo">;
  readonly releases: Pick<Releases, "addedTo">;
  readonly replica: Pick<Replica, "read" | "glance">;
  readonly states: States;
}

/** Traces, and the log of slow requests. */
export interface LogParts extends Pick<Environment, "self" | "clock" | "log" | "primitives"> {
  readonly deadlines: Deadlines;
}

/** The answers to other coordinators. */
export interface ServiceParts extends Pick<Environment, "settings" | "clock" | "primitives"> {
  readonly placements: Pick<Placements, "ring" | "of" | "keyOf" | "isOwner" | "isSyncing">;
  readonly fence: Pick<Fence, "serves" | "admits" | "refusal">;
  readonly replica: Replica;
  readonly states: States;
  readonly buckets: Pick<Buckets, "kinds" | "configOf">;
  readonly releases: Pick<Releases, "timeOfRelease02">;
  readonly stats: PartitionStats;
  readonly order: OwnOrder;
  readonly journalCopies: JournalCopies;
  readonly entryCheck: EntryCheck;
  readonly hints: Hints;
  readonly overwritten: Pick<OverwrittenValues, "read">;
}
