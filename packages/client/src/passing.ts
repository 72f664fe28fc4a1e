/** Tells temporary errors, for which a retry may succeed, from permanent ones. */
import type { KvorumErrorCode } from "./errors.js";

const passing: ReadonlySet<KvorumErrorCode> = new Set<KvorumErrorCode>([
  "overloaded",
  "unreachable",
  "quorum-not-met",
  "timeout",
  "not-owner",
  "stopping",
  "storage-failed",
  "clock-skew",
  "transaction-conflict",
]);

/** An error of the cluster or the client. `members` is set if the quorum exceeds the number of members; a retry cannot change that. */
interface Said {
  readonly code: KvorumErrorCode;
  readonly members?: number | undefined;
}

export function isPassing({ code, members }: Said): boolean {
  return passing.has(code) && members === undefined;
}
