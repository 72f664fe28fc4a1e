/**
 * Recognizes the attempts of one call of an SDK at any node, by the invocation ID that the SDK sends with each, so that
 * each write takes effect once (I465). The retries of an SDK that sends no such ID count as new calls.
 */
import { randomUUID } from "node:crypto";
import { limits, type OperationName } from "@kvorum/core";
import { DynamoError } from "../../model/errors.js";
import type { Calling } from "./holding.js";

/**
 * A hash that identifies an SDK's call, and is the same for all its attempts. If the request has no invocation ID, a
 * random one is used. An SDK's retry of it then gets another hash, and only the API's own retries are recognized.
 */
function invocationOf(context: Calling): bigint {
  if (context.invocation !== undefined) return context.invocation;
  const { primitives, accessKeyId, invocationId = randomUUID(), operation, body } = context;
  const seed = primitives.hash64(Buffer.from(`${accessKeyId} ${invocationId} ${operation}`));
  return (context.invocation = primitives.hash64(body, seed));
}

/**
 * The idempotency key of one write of the request. It is derived from the SDK's invocation ID and the request's body,
 * so an SDK's retry gets the same one at any node, unless the SDK sends no such ID. `step` tells apart the writes of
 * one request that are of the same item.
 *
 * Call this once for each write, and reuse the result in the API's own retries. If a test has fixed the SDK's
 * invocation ID, the result for a first attempt has a random part, so a second result would count as a separate call,
 * and write again.
 */
export function operationName(context: Calling, step: number): OperationName {
  const isNewCall = context.hasFixedId === true && earlierAttemptsMs(context) === undefined;
  return context.node.functions.nameOfCall(invocationOf(context) ^ BigInt(step), isNewCall);
}

/**
 * If this request may be an SDK's retry: how far back, in milliseconds, its first attempt must be looked for. Undefined
 * if the SDK marks it as the first attempt, or sends no invocation ID, without which retries cannot be recognized.
 */
export function earlierAttemptsMs({ invocationId, attempt = Infinity }: Calling): number | undefined {
  // An SDK does not say when its first attempt began, so the bound is the whole time for which deduplication records
  // are kept.
  return invocationId === undefined || attempt <= 1 ? undefined : limits.operationMemoryMs;
}

/**
 * The error for a retry whose write is done, but whose `ReturnValues` are no longer known. The SDK retries after it,
 * which is useless but harmless. Returning made-up values would be worse.
 */
export const answerForgotten = (): DynamoError =>
  new DynamoError(
    "InternalServerError",
    "An earlier attempt of this call has written the item, but the values that it returned are not remembered",
  );
