/**
 * Describes why a proposer could not run an operation. The operation is then retried, and the client sees this
 * description only if no later attempt succeeds.
 */
import { fail, type Failure } from "../../base/failure.js";
import type { Heard } from "./owners.js";

export interface RetryReason {
  readonly failure: Failure;
  /**
   * Whether an owner had promised a higher term. If so, the operation is retried after a pause, possibly at the same
   * member. After any other failure, another owner should be tried.
   */
  readonly isOutranked: boolean;
}

const NEEDS_MAJORITY = "a consistent bucket needs a majority of the key's replicas";

const REASONS: Partial<Record<Heard["kind"], string>> = {
  abstains: "is being repaired, or has started and is waiting for the others (see `kvorum risk`)",
  full: "has a full disk, or no memory for a new key",
  fenced: "disagrees about the key's replicas",
  outranked: "follows another proposer",
};

/**
 * Builds the failure for a consensus request that got no majority. `refusals` lists each member that did not agree,
 * with the kind of its response.
 */
export function retryReasonOf(
  refusals: readonly (readonly [string, Heard["kind"]])[],
  count?: Pick<Failure, "needed" | "received">,
): RetryReason {
  const why = refusals.map(([member, kind]) => `${member} ${REASONS[kind] ?? "did not respond"}`).join(", and ");
  const code = refusals.every(([, kind]) => kind === "full") ? "storage-full" : "quorum-not-met";
  const { failure } = fail(code, `${NEEDS_MAJORITY}, but ${why}`, "none", count);
  return { failure, isOutranked: refusals.some(([, kind]) => kind === "outranked") };
}

/**
 * Builds the reason for retrying an operation on a register, for the case that the obstacle is the would-be proposer,
 * `member`, and not the other owners. `kind` says what is wrong with that member, for example that its disk is full, or
 * that it has not responded.
 */
export function ownRetryReason(member: string, { kind }: Pick<Heard, "kind">): RetryReason {
  return retryReasonOf([[member, kind]]);
}

/**
 * The failure for a write whose bucket was deleted while it waited. The write is not retried at another proposer,
 * because it could end up in a new bucket of the same name (I233).
 */
export const BUCKET_DELETED: RetryReason = {
  failure: fail("kind-fixed", "the bucket was deleted while the request was waiting").failure,
  isOutranked: false,
};

export const TOO_LATE: RetryReason = {
  failure: fail("quorum-not-met", `${NEEDS_MAJORITY}, but too few responded in time`).failure,
  isOutranked: false,
};
