/** Recognises the attempts of one call of an SDK at any node, so that each write takes effect once (I465). */
import { randomUUID } from "node:crypto";
import { limits, type OperationName } from "@kvorum/core";
import { DynamoError } from "../../model/errors.js";
import type { Calling } from "./holding.js";

/** The same for all attempts of a call. A call without an invocation id gets a new one, for the API's own retries. */
function invocationOf(context: Calling): bigint {
  if (context.invocation !== undefined) return context.invocation;
  const { primitives, accessKeyId, invocationId = randomUUID(), operation, body } = context;
  const seed = primitives.hash64(Buffer.from(`${accessKeyId} ${invocationId} ${operation}`));
  return (context.invocation = primitives.hash64(body, seed));
}

/** `step` tells the writes of one request apart, which may be of the same item. The API's own retries must keep the result. */
export function operationName(context: Calling, step: number): OperationName {
  const isNewCall = context.hasFixedId === true && earlierAttemptsMs(context) === undefined;
  return context.node.functions.nameOfCall(invocationOf(context) ^ BigInt(step), isNewCall);
}

/** At most how long before this request its first attempt began; undefined if this is the first. */
export function earlierAttemptsMs({ invocationId, attempt = Infinity }: Calling): number | undefined {
  // An SDK does not tell the age.
  return invocationId === undefined || attempt <= 1 ? undefined : limits.operationMemoryMs;
}

/** The SDK repeats the call after this error, in vain and without harm. Made-up values would be worse. */
export const answerForgotten = (): DynamoError =>
  new DynamoError(
    "InternalServerError",
    "An earlier attempt of this call has written the item, but the values that it returned are not remembered",
  );
