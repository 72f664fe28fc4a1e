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
 * The failure for a request of an AWS SDK that says it is a first attempt, although a retry with the same invocation ID
 * has already run. The request is either the delayed first attempt of that call, for which no SDK is waiting any more,
 * or a new call that reuses the ID. Only in the second case does anyone read the message, so it is written for that.
 */
export const OVERTAKEN = fail(
  "idempotency-mismatch",
  "this request says that it is a first attempt, but a retry with its invocation id and body has run already; give each call an invocation id of its own",
);

export function firstAttemptName(rng: Rng, id: bigint): OperationName {
  return { id, check: firstAttemptCheck(rng), spareId: joined(rng.u32(), rng.u32()) };
}

/**
 * Runs the operation under its idempotency key, which is derived from an AWS SDK's invocation ID.
 *
 * An application's tests may use the same invocation ID for different calls. A request that says it is a first attempt
 * cannot be a retry, so if another first attempt has used its idempotency key, the two are different calls. The
 * operation is then run again, with a random second ID (`spareId`) as its key. A retry has no second ID, because it
 * must find its earlier attempt.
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
