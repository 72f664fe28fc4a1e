/** Refusals that rest only on what this member has not heard of. The intake hears a majority before a client gets one (I520). */
import type { Failure, Outcome } from "../../base/failure.js";

/** Not a field, because failures are sent to clients as they are. */
const denials = new WeakSet<Failure>();

/** The request must have had no effect yet, because it is begun again. */
export function denial(refusal: Outcome<never>): Outcome<never> {
  if (!refusal.ok) denials.add(refusal.failure);
  return refusal;
}

export const isDenial = (outcome: Outcome<unknown>): boolean => !outcome.ok && denials.has(outcome.failure);
