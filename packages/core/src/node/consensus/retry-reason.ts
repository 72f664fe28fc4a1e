/** Why a proposer could not answer an operation, in words for the client if no later attempt succeeds. */
import { fail, type Failure } from "../../base/failure.js";
import type { Heard } from "./owners.js";

export interface RetryReason {
  readonly failure: Failure;
  /** A higher term was in the way. After any other failed attempt, another owner should be tried. */
  readonly isOutranked: boolean;
}

const NEEDS_MAJORITY = "a consistent bucket needs a majority of the key's replicas";

const REASONS: Partial<Record<Heard["kind"], string>> = {
  abstains: "is being repaired, or has started and is waiting for the others (see `kvorum risk`)",
  full: "has a full disk",
  fenced: "disagrees about the key's replicas",
  outranked: "follows another proposer",
};

/** `refusals`: by member, what it has answered instead of agreeing. */
export function retryReasonOf(
  refusals: readonly (readonly [string, Heard["kind"]])[],
  count?: Pick<Failure, "needed" | "received">,
): RetryReason {
  const why = refusals.map(([member, kind]) => `${member} ${REASONS[kind] ?? "did not respond"}`).join(", and ");
  const code = refusals.every(([, kind]) => kind === "full") ? "storage-full" : "quorum-not-met";
  const { failure } = fail(code, `${NEEDS_MAJORITY}, but ${why}`, "none", count);
  return { failure, isOutranked: refusals.some(([, kind]) => kind === "outranked") };
}

/** This member cannot propose, because of what it has answered as an owner. */
export function ownRetryReason(member: string, { kind }: Pick<Heard, "kind">): RetryReason {
  return retryReasonOf([[member, kind]]);
}

/** No other proposer is tried after it: the write would land in the next bucket of that name (I233). */
export const BUCKET_DELETED: RetryReason = {
  failure: fail("kind-fixed", "the bucket was deleted while the request was waiting").failure,
  isOutranked: false,
};

export const TOO_LATE: RetryReason = {
  failure: fail("quorum-not-met", `${NEEDS_MAJORITY}, but too few responded in time`).failure,
  isOutranked: false,
};
