/** How many replies a request needs: turns R and W into numbers (Dynamo §4.5; docs/guide/quorums.md). */
import type { QuorumArg } from "../base/quorum-arg.js";

/** A majority of `m` replicas. Any two majorities share a member. */
export function majority(m: number): number {
  return Math.floor(m / 2) + 1;
}

/**
 * How many of a partition's `owners` a read must hear to meet every write that a majority has acknowledged. Owners that
 * were `removed` since then still count for the size of that majority: with five owners, a write on three, and two of
 * these removed, only one of the other three has it (I18).
 */
export function readMajority(owners: number, removed: number): number {
  return Math.max(1, Math.min(owners, majority(owners + removed)));
}

export type Needed =
  | { readonly kind: "needed"; readonly count: number }
  /** More than the cluster's N: the request is invalid. */
  | { readonly kind: "above-n" }
  /** More than the cluster has members: a valid number that can't be reached until members are added. */
  | { readonly kind: "impossible"; readonly count: number };

/**
 * `replicas` is min(N, members not removed). Members that are down are included; otherwise a minority could form a
 * quorum on its own.
 */
export function neededReplies(quorum: QuorumArg, n: number, replicas: number): Needed {
  switch (quorum) {
    case "one":
      return { kind: "needed", count: 1 };
    case "quorum":
      return { kind: "needed", count: majority(replicas) };
    case "all":
      // Without any replica the request must fail, not succeed without a reply.
      return { kind: "needed", count: Math.max(1, replicas) };
    default:
      if (quorum > n) return { kind: "above-n" };
      return quorum > replicas ? { kind: "impossible", count: quorum } : { kind: "needed", count: quorum };
  }
}
