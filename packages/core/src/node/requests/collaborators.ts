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
import type { Purges } from "../replica/purges.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { Deadlines } from "../rpc/deadlines.js";
import type { FunctionParts, PermitParts } from "../updates/collaborators.js";
import type { WriteParts } from "../writes/collaborators.js";

/** The dependencies of a batch of puts (batch.ts). */
export interface BatchParts extends Pick<Environment, "clock" | "primitives"> {
  readonly placements: Pick<Placements, "keyOf" | "of" | "isOwner">;
  readonly replica: Pick<Replica, "glance">;
}

/** The dependencies of reads and writes in strongly consistent buckets (register-requests.ts). */
export interface RegisterParts extends Pick<Environment, "settings" | "clock" | "primitives" | "rng"> {
  readonly membership: Pick<Membership, "clockDoubt">;
  readonly states: Pick<States, "encode">;
  readonly buckets: Pick<Buckets, "configOf">;
  readonly registers: Registers;
}

/**
 * The dependencies of the coordinator, which include those of every path that it may choose for a request
 * (coordinator.ts).
 */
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
  /**
   * Exchanges metadata with a majority of the members, so that this node knows every change of a bucket that was
   * acknowledged before.
   */
  readonly confirm: (timeoutMs: number, reply: Reply<true>) => void;
  readonly siteNames: Pick<SiteNames, "addedTo">;
  readonly releases: Pick<Releases, "addedTo">;
  readonly replica: Pick<Replica, "read" | "glance">;
  readonly states: States;
}

/** The dependencies of traces and of the log of slow requests (request-log.ts). */
export interface LogParts extends Pick<Environment, "self" | "clock" | "log" | "primitives"> {
  readonly deadlines: Deadlines;
}

/** The dependencies of the service that responds to other coordinators (replica-service.ts). */
export interface ServiceParts extends ConflictParts, Pick<Environment, "settings"> {
  readonly fence: Pick<Fence, "serves" | "admits" | "refusal">;
  readonly journalCopies: JournalCopies;
  readonly hints: Hints;
  readonly overwritten: Pick<OverwrittenValues, "read">;
  readonly purges: Pick<Purges, "pageAfter">;
}
