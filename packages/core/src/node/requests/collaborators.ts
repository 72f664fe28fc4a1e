/** What the classes of this folder depend on, down to the methods that they may call. compose/requests.ts passes it in. */
import type { Reply } from "../api/api.js";
import type { ConflictParts } from "../conflicts/collaborators.js";
import type { Registers } from "../consensus/registers.js";
import type { Environment } from "../environment.js";
import type { FastReadsOptions } from "../fast-path/fast-reads.js";
import type { Hints } from "../handoff/hints.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Releases } from "../membership/members/releases.js";
import type { Membership } from "../membership/membership.js";
import type { Fence } from "../membership/placement/fence.js";
import type { Placements } from "../membership/placement/placements.js";
import type { SiteNames } from "../membership/site-names.js";
import type { WriteCheckParts } from "../plans/collaborators.js";
import type { KnownBuckets } from "../plans/known-buckets.js";
import type { ReadParts, ForwardingParts } from "../quorums/collaborators.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import type { OverwrittenValues } from "../replica/overwritten-values.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { FunctionParts, PermitParts } from "../updates/collaborators.js";
import type { WriteParts } from "../writes/collaborators.js";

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

/** The responses to other coordinators. */
export interface ServiceParts extends ConflictParts, Pick<Environment, "settings"> {
  readonly fence: Pick<Fence, "serves" | "admits" | "refusal">;
  readonly journalCopies: JournalCopies;
  readonly hints: Hints;
  readonly overwritten: Pick<OverwrittenValues, "read">;
}
