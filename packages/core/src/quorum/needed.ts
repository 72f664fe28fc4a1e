/** How many replies a request needs: turns R and W into numbers (Dynamo §4.5; docs/guide/quorums.md). */
import type { QuorumArg } from "../base/quorum-arg.js";

/** A majority of `m` replicas. Any two majorities share a member. */
export function majority(m: number): number {
  return Math.floor(m / 2) + 1;
}

/**
 * How many of a partition's remaining `owners` must respond to a read, so that it sees every write that a majority has
 * acknowledged. Owners that were `removed` since still count for the size of that majority. For example, a write is on
 * three of five owners, and two of these three are removed. Only one of the remaining three has the write, so the read
 * needs all three (I18).
 */
export function readMajority(owners: number, removed: number): number {
  return Math.max(1, Math.min(owners, majority(owners + removed)));
}

export type Needed =
  | { readonly kind: "needed"; readonly count: number }
  /** The request asks for more replies than the replication factor N, so it is invalid. */
  | { readonly kind: "above-n" }
  /**
   * The request asks for more replies than the cluster has members. The number is valid, but cannot be reached until
   * members are added.
   */
  | { readonly kind: "impossible"; readonly count: number };

/**
 * Turns a request's R or W into a number of replies. `n` is the replication factor, and `replicas` is the smaller of
 * `n` and the number of members. That includes members that are down, because otherwise a minority could form a quorum
 * on its own.
 */
export function neededReplies(quorum: QuorumArg, n: number, replicas: number): Needed {
  switch (quorum) {
    case "one":
      return { kind: "needed", count: 1 };
    case "quorum":
      return { kind: "needed", count: majority(replicas) };
    case "all":
      // If there are no replicas, `all` still needs one reply, so that the request fails instead of succeeding with
      // none.
      return { kind: "needed", count: Math.max(1, replicas) };
    default:
      if (quorum > n) return { kind: "above-n" };
      return quorum > replicas ? { kind: "impossible", count: quorum } : { kind: "needed", count: quorum };
  }
}
