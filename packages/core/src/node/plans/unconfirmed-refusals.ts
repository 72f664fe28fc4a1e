/**
 * Marks refusals that may be wrong because this member has missed a change, such as the creation of a bucket. Before a
 * client gets such a refusal, requests/intake.ts catches up with a majority of the members, and runs the request again
 * (I520).
 */
import type { Failure, Outcome } from "../../base/failure.js";

/**
 * The failures that may only be due to this member's outdated metadata, as marked by {@link unconfirmed}. The mark is
 * kept in this set and not in a field of the failure, because failures are sent to clients as they are.
 */
const unconfirmedFailures = new WeakSet<Failure>();

/**
 * Marks a refusal as possibly based on outdated metadata. The request must have had no effect so far, because it will
 * be run again.
 */
export function unconfirmed(refusal: Outcome<never>): Outcome<never> {
  if (!refusal.ok) unconfirmedFailures.add(refusal.failure);
  return refusal;
}

export const isUnconfirmed = (outcome: Outcome<unknown>): boolean =>
  !outcome.ok && unconfirmedFailures.has(outcome.failure);
