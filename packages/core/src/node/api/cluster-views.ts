/** What a node tells operators about the cluster: its members, its ring, repairs, and changes of the membership. */
import type { Moves } from "../../ring/moves.js";

export const memberStatuses = ["up", "suspect", "down", "joining", "leaving"] as const;
export type MemberStatus = (typeof memberStatuses)[number];

/** The reasons why the responding node considers a member up, suspect or down. */
export interface MemberHealth {
  /**
   * How unusual the time since the member's last heartbeat is: -log10 of the probability of so long a silence if the
   * member is up. Null for the responding node itself.
   */
  readonly phi: number | null;
  /**
   * Milliseconds since the member's last heartbeat. Null for the responding node itself, and for a member from which
   * that node has not heard since it started.
   */
  readonly heardMsAgo: number | null;
  /** Why the responding node considers the member up, suspect or down, as human-readable text. */
  readonly why: string;
}

export interface MemberView extends MemberHealth {
  readonly name: string;
  /** `host:port` of the peer API. */
  readonly address: string;
  /** `host:port` of the HTTP API. */
  readonly http: string;
  readonly zone: string;
  /**
   * The member's share of the replicas is proportional to its weight, as far as zones and the number of members allow.
   * Earlier releases do not report it.
   */
  readonly weight?: number | undefined;
  readonly status: MemberStatus;
  /**
   * True while the member responds much more slowly than the others, and absent otherwise. Slowness does not affect
   * `status`.
   */
  readonly slow?: boolean | undefined;
  /** The fraction of all replicas that the member stores, from 0 to 1. */
  readonly ownership: number;
  /** Hints that this member holds for others. */
  readonly hints: number;
  /** Whether other machines can use the member without a token, or read its traffic (`--insecure`). */
  readonly exposed: boolean;
  /** The version of Kvorum that the member runs; null for versions that do not report it. */
  readonly version: string | null;
}

/** The hints that the responding node stores for other members. */
export interface HintsView {
  readonly count: number;
  /** The total size of the states that belong to the hints. */
  readonly bytes: number;
  /** When the oldest hint was stored, in milliseconds since the epoch; null if there are no hints. */
  readonly oldest: number | null;
}

export interface TransferView {
  readonly partition: number;
  readonly from: string;
  readonly to: string;
  readonly done: number;
  readonly total: number;
}

/** What is left of a join, a leave or another change of the ring, in partitions. */
export interface RebalancingView {
  /** How many partitions do not have their final owners yet. */
  readonly partitions: number;
  /** The members that still have to receive partitions, or to hand some over. `target` is how many each will own. */
  readonly members: readonly {
    readonly name: string;
    readonly toReceive: number;
    readonly toHandOver: number;
    readonly target: number;
  }[];
}

export interface ClusterView {
  /** The cluster's ID, as 16 hex digits. */
  readonly cluster: string;
  readonly node: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly settled: boolean;
  /** Absent while no partition has to move. */
  readonly rebalancing?: RebalancingView | undefined;
  /**
   * The names of the members that are down and thereby hold up a change of the ring. `waiting` then has advice for the
   * operator. Both are absent if no change is held up.
   */
  readonly waitingFor?: readonly string[] | undefined;
  readonly waiting?: string | undefined;
  /** Whether the cluster has fewer members than replicas of each key. */
  readonly underReplicated: boolean;
  /**
   * Set only while the replicas cannot be distributed in proportion to the members' weights. It tells the operator why,
   * and what to do.
   */
  readonly unmetWeights?: string | undefined;
  /** Whether there are other members, but this node has reached none since its start. Their addresses may have changed. */
  readonly isolated: boolean;
  readonly members: readonly MemberView[];
  readonly transfers: readonly TransferView[];
  readonly hints: HintsView;
  /** The tombstones on the responding node. */
  readonly tombstones: TombstonesView;
}

export interface OldestTombstone {
  readonly bucket: string;
  readonly key: string;
  /** The item's sort key, if the bucket is ordered. */
  readonly sort?: string | undefined;
  /** When the tombstone was written, in milliseconds since the epoch. */
  readonly since: number;
  /** Why the tombstone cannot be removed yet, as human-readable text. */
  readonly why: string;
}

/** Tombstones and expired values that a node has as an owner, and that are not removed yet. */
export interface TombstonesView {
  readonly count: number;
  /** How many tombstones and expired values the node has removed since it started. */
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

/** The state of anti-entropy on one member. All counts are since that member started. */
export interface RepairMemberView {
  readonly node: string;
  /** False if the member did not respond. All other fields are then empty. */
  readonly reached: boolean;
  /** Whether a repair that an operator has requested is still running. */
  readonly running: boolean;
  /** How many Merkle-tree comparisons this member has initiated and finished. */
  readonly exchanges: number;
  /** How many keys anti-entropy has changed on this member. */
  readonly keysRepaired: number;
  readonly bytesSent: number;
  /** When the last requested repair ended, in milliseconds since the epoch. */
  readonly finishedAt: number | null;
  /**
   * Progress of the repair that an operator requested: this member has finished comparing with `done` of `total`
   * members.
   */
  readonly done: number;
  readonly total: number;
}

/**
 * The state of anti-entropy in the cluster: the sums over all members that responded, and each member's own numbers.
 */
export interface RepairView extends Omit<RepairMemberView, "node" | "reached"> {
  readonly members: readonly RepairMemberView[];
}

/** A change of the membership whose effects are to be previewed. */
export type MemberChange =
  | { readonly change: "join"; readonly name: string; readonly zone: string; readonly weight: number }
  | { readonly change: "leave" | "remove"; readonly name: string };

/** The data that a change of the membership would move, and what an operator should know about the change. */
export interface ChangeView extends Moves {
  readonly change: MemberChange["change"];
  readonly name: string;
  /**
   * An estimate of how long moving the data takes, in milliseconds. It takes longer if client requests slow the
   * transfers down.
   */
  readonly expectedMs: number;
  /**
   * Members that did not report how much data they have. In the estimate of how much data the change moves, partitions
   * that only these members have count as empty.
   */
  readonly unreached: readonly string[];
  /** Warnings to read before making the change, one sentence each. Earlier releases do not report them. */
  readonly warnings?: readonly string[] | undefined;
  /**
   * Members that are down, and without which some partitions cannot move. The estimated duration of the move,
   * `expectedMs`, counts from the time when they are back.
   */
  readonly waitingFor?: readonly string[] | undefined;
  /**
   * True if the change is the removal of a member that may lose acknowledged writes, and therefore requires the flag
   * `loseWrites`.
   */
  readonly losesWrites?: boolean | undefined;
}

export interface RemovalFlags {
  /** Removes the member even if it may still be alive, and without requiring any other member to respond. */
  readonly force?: boolean | undefined;
  /**
   * Allows a member's removal even if most owners of some partition will then have been removed, or have lost their
   * data. Strongly consistent buckets may then lose acknowledged writes.
   */
  readonly loseWrites?: boolean | undefined;
}

/** The response to a request that cancels a member's leave. */
export interface StayView {
  readonly name: string;
  /** False if the member was not leaving, in which case nothing has changed. */
  readonly wasLeaving: boolean;
}

export interface RemovalView extends ChangeView {
  /**
   * The number of keys that have fewer than N replicas after the member is removed, until they are copied to their new
   * owners.
   */
  readonly keysBelowN: number;
  /** Partitions with so few reachable owners that acknowledged writes may be missing. */
  readonly partitionsAtRisk: number;
}
