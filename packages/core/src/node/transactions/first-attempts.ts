/**
 * Tells apart different calls of an AWS SDK that have the same invocation ID. That happens in tests, which often fix
 * the generator of UUIDs. Two requests that both claim to be a first attempt must be two different calls, and neither
 * may get the other's response (I611).
 */
import { joined } from "../../base/bytes.js";
import { ANY_ATTEMPT, firstAttemptCheck } from "../../base/call-check.js";
import { fail } from "../../base/failure.js";
import type { Rng } from "../../base/rng.js";
import type { OperationName } from "../../consensus/receipts.js";
import type { Reply } from "../api/api.js";

/**
 * The failure for a first attempt whose ID has already been used by a retry. The request is either a delayed first
 * attempt, for which no SDK is waiting any more, or a new call that reuses the ID. So the message is written for the
 * second case.
 */
export const OVERTAKEN = fail(
  "idempotency-mismatch",
  "this request says that it is a first attempt, but a retry with its invocation id and body has run already; give each call an invocation id of its own",
);

export function firstAttemptName(rng: Rng, id: bigint): OperationName {
  return { id, check: firstAttemptCheck(rng), spareId: joined(rng.u32(), rng.u32()) };
}

/**
 * Runs the operation under its idempotency key. If a different call has already used that key, and the operation has a
 * random spare ID (`spareId`), it runs again under that ID.
 */
export function runAsOwnCall<O extends { readonly name?: OperationName | undefined }, T>(
  operation: O,
  run: (operation: O, reply: Reply<T>) => void,
  reply: Reply<T>,
): void {
  const id = operation.name?.spareId;
  if (id === undefined) return run(operation, reply);
  run(operation, (outcome) => {
    if (outcome.ok || outcome.failure.code !== "idempotency-mismatch") reply(outcome);
    else if (outcome.failure.reason !== "other-call") reply(OVERTAKEN);
    else run({ ...operation, name: { id, check: ANY_ATTEMPT } }, reply);
  });
}
