/** The documents that a node sends. Where the core has a type for a document, that type is used. */
import type { ClusterView, MemberView } from "@kvorum/core";

export type { ClusterView, Explanation, LinkStatus, MemberView, RiskView } from "@kvorum/core";

/** A member as events describe it, without the fields that change all the time. */
export type LiveMember = Omit<MemberView, "phi" | "heardMsAgo" | "why"> & {
  /** If the member is not up: since when this node has not heard from it, in milliseconds since the epoch. */
  readonly silentSince?: number;
};

export type LiveCluster = Omit<ClusterView, "members"> & { readonly members: readonly LiveMember[] };

export interface LiveRing {
  readonly members: readonly string[];
  /** By partition: its owners, as places in `members`. */
  readonly owners: readonly (readonly number[])[];
}

export interface LiveCounts {
  /** The cluster's keys with several versions, without postponed ones. */
  readonly conflicts: number;
  /** Those that are known to wait for a decision, and those that no owner has merged yet. */
  readonly undecided: number;
  readonly unchecked: number;
  readonly partial?: true;
}
