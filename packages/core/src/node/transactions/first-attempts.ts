/**
 * Tests often fix the generator of UUIDs, so that an SDK gives all its calls one id. Two requests that both claim to be
 * a first attempt are then two calls, and neither may get the other's answer (I611).
 */
import { joined } from "../../base/bytes.js";
import { ANY_ATTEMPT, firstAttemptCheck } from "../../base/call-check.js";
import { fail } from "../../base/failure.js";
import type { Rng } from "../../base/rng.js";
import type { OperationName } from "../../consensus/receipts.js";
import type { Reply } from "../api/api.js";

/** No SDK waits for the answer to a delayed first attempt, so the words are for the sender of a new call. */
export const OVERTAKEN = fail(
  "idempotency-mismatch",
  "this request says that it is a first attempt, but a retry with its invocation id and body has run already; give each call an invocation id of its own",
);

export function firstAttemptName(rng: Rng, id: bigint): OperationName {
  return { id, check: firstAttemptCheck(rng), spareId: joined(rng.u32(), rng.u32()) };
}

/** Runs the operation under its name, or under its spare one if that is another call's. */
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
