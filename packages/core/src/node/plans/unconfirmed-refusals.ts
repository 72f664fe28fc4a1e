/** Refusals that rest only on what this member has not heard of. The intake hears a majority before a client gets one (I520). */
import type { Failure, Outcome } from "../../base/failure.js";

/** Not a field, because failures are sent to clients as they are. */
const unconfirmedFailures = new WeakSet<Failure>();

/** The request must have had no effect yet, because it is begun again. */
export function unconfirmed(refusal: Outcome<never>): Outcome<never> {
  if (!refusal.ok) unconfirmedFailures.add(refusal.failure);
  return refusal;
}

export const isUnconfirmed = (outcome: Outcome<unknown>): boolean =>
  !outcome.ok && unconfirmedFailures.has(outcome.failure);
