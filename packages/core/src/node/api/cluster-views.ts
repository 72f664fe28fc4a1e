/** What a node tells operators about the cluster: its members, its ring, repairs, and changes of the membership. */
import type { Moves } from "../../ring/moves.js";

export const memberStatuses = ["up", "suspect", "down", "joining", "leaving"] as const;
export type MemberStatus = (typeof memberStatuses)[number];

/** Why the answering node considers a member up, suspect or down. */
export interface MemberHealth {
  /**
   * How unusual the member's silence is: -log10 of the probability of such a silence if the member is up. Null for the
   * answering node itself.
   */
  readonly phi: number | null;
  /**
   * Milliseconds since its last heartbeat. Null for the answering node, and for a member that it has not heard since
   * its start.
   */
  readonly heardMsAgo: number | null;
  /** The reasons as text for people. */
  readonly why: string;
}

export interface MemberView extends MemberHealth {
  readonly name: string;
  /** `host:port` of the peer API. */
  readonly address: string;
  /** `host:port` of the HTTP API. */
  readonly http: string;
  readonly zone: string;
  /** Shares are in proportion to it, as far as zones and the number of members allow. Earlier releases do not tell. */
  readonly weight?: number | undefined;
  readonly status: MemberStatus;
  /** True while it responds much later than the other members, and absent otherwise. It does not change `status`. */
  readonly slow?: boolean | undefined;
  /** Its share of all replicas, from 0 to 1. */
  readonly ownership: number;
  /** Hints that this member holds for others. */
  readonly hints: number;
  /** Whether other machines can use it without a token, or read what it sends and receives (`--insecure`). */
  readonly exposed: boolean;
  /** The version of its program; null for versions that do not tell it. */
  readonly version: string | null;
}

/** The hints that the answering node stores for other members. */
export interface HintsView {
  readonly count: number;
  /** The total size of the states that belong to the hints. */
  readonly bytes: number;
  /** When the oldest hint was taken, in milliseconds since the epoch; null without hints. */
  readonly oldest: number | null;
}

export interface TransferView {
  readonly partition: number;
  readonly from: string;
  readonly to: string;
  readonly done: number;
  readonly total: number;
}

export interface ClusterView {
  /** 16 hex digits. */
  readonly cluster: string;
  readonly node: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly settled: boolean;
  /** Only while a change of the ring waits for members that are down: their names, and for people, what to do. */
  readonly waitingFor?: readonly string[] | undefined;
  readonly waiting?: string | undefined;
  /** Whether the cluster has fewer members than replicas of each key. */
  readonly underReplicated: boolean;
  /** Only while the shares cannot follow the weights: for people, why, and what to do. */
  readonly unmetWeights?: string | undefined;
  /** Whether there are other members, but this node has reached none since its start. Their addresses may have changed. */
  readonly isolated: boolean;
  readonly members: readonly MemberView[];
  readonly transfers: readonly TransferView[];
  readonly hints: HintsView;
  /** Those of the answering node. */
  readonly tombstones: TombstonesView;
}

export interface OldestTombstone {
  readonly bucket: string;
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string | undefined;
  /** When it was written: milliseconds since the epoch. */
  readonly since: number;
  /** Why it cannot be removed yet, as text for people. */
  readonly why: string;
}

/** Tombstones and expired values that a node has as an owner, and that are not removed yet. */
export interface TombstonesView {
  readonly count: number;
  /** The number that was removed since the node's start. */
  readonly reaped: number;
  /** The oldest tombstone that this node has to remove; null without tombstones. */
  readonly oldest: OldestTombstone | null;
}

export type { RiskView } from "../../replication/risk.js";

export interface RingView {
  readonly version: string;
  readonly partitions: readonly { readonly partition: number; readonly owners: readonly string[] }[];
}

export interface PlaceView {
  readonly partition: number;
  readonly preferenceList: readonly string[];
  readonly fallbacks: readonly string[];
}

export interface DigestsView {
  readonly partitions: Readonly<Record<string, string>>;
}

/** The state of anti-entropy on one member. All numbers are since its start. */
export interface RepairMemberView {
  readonly node: string;
  /** False if the member did not answer. All other fields are then empty. */
  readonly reached: boolean;
  /** Whether a repair that an operator has requested is still running. */
  readonly running: boolean;
  /** Finished exchanges that this member began. */
  readonly exchanges: number;
  /** Keys that exchanges have changed on this member. */
  readonly keysRepaired: number;
  readonly bytesSent: number;
  /** When the last requested repair ended, in milliseconds since the epoch. */
  readonly finishedAt: number | null;
  /** With how many of `total` members the requested repair has finished. */
  readonly done: number;
  readonly total: number;
}

/** The sums over the members that answered. */
export interface RepairView extends Omit<RepairMemberView, "node" | "reached"> {
  readonly members: readonly RepairMemberView[];
}

/** A change of the membership that shall be previewed. */
export type MemberChange =
  | { readonly change: "join"; readonly name: string; readonly zone: string; readonly weight: number }
  | { readonly change: "leave" | "remove"; readonly name: string };

/** What a change would move. */
export interface ChangeView extends Moves {
  readonly change: MemberChange["change"];
  readonly name: string;
  /** An estimate in milliseconds. It takes longer if clients' requests slow it down. */
  readonly expectedMs: number;
  /** Members that did not report how much data they have. Partitions that only they have count as empty. */
  readonly unreached: readonly string[];
  /** What to know before making the change, a sentence each. Earlier releases do not tell. */
  readonly warnings?: readonly string[] | undefined;
  /** Members that are down, and without which some partitions cannot move. `expectedMs` counts from their return. */
  readonly waitingFor?: readonly string[] | undefined;
  /** True for a removal that needs `loseWrites`. */
  readonly losesWrites?: boolean | undefined;
}

export interface RemovalFlags {
  /** The member may be alive, and no other has to answer. */
  readonly force?: boolean | undefined;
  /** With it, most owners of a partition may be removed, so that consistent buckets may lose acknowledged writes. */
  readonly loseWrites?: boolean | undefined;
}

/** The answer to a cancelled leave. */
export interface StayView {
  readonly name: string;
  /** False if it was not leaving, so that nothing has changed. */
  readonly wasLeaving: boolean;
}

export interface RemovalView extends ChangeView {
  /** Keys that have fewer than N replicas until they are copied. */
  readonly keysBelowN: number;
  /** Partitions with so few reachable owners that acknowledged writes may be missing. */
  readonly partitionsAtRisk: number;
}
