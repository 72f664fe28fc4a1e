/**
 * How much work each kind of request counts as against a user's fair share of a node, and the checks of a grant's limit
 * on the size of values. All APIs use these, so that they count alike.
 */
import type { Caller } from "../../access/rights.js";
import { fail, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { isBulk, type QueryAction } from "../../base/query-action.js";
import { isWrite, operationFailure, valueBytesOf, type Operation } from "../../base/transaction.js";
import type { Message, PutCommand } from "../../wire/messages.js";
import { writeKindOf } from "../../wire/put-messages.js";
import { PAGE_WEIGHT, type Demand } from "../api/shares.js";

export type Work = Pick<Demand, "writes" | "weight" | "bytes">;
type Written = Pick<PutCommand, "value" | "changes" | "document">;

export const READ_WORK: Work = { writes: 0, weight: 1, bytes: 0 };
export const PAGE_WORK: Work = { writes: 0, weight: PAGE_WEIGHT, bytes: 0 };

export function workOfPut({ value, changes, document }: Written): Work {
  const parts = [value, changes, document?.read, document?.initial, document?.start];
  return { writes: 1, weight: 1, bytes: parts.reduce((sum, part) => sum + (part?.length ?? 0), 0) };
}

export function workOfTransaction(operations: readonly Operation[]): Work {
  return { writes: operations.filter(isWrite).length, weight: operations.length, bytes: valueBytesOf(operations) };
}

export function workOfQuery({ action, body }: { readonly action: QueryAction; readonly body: string }): Work {
  return isBulk(action) ? { writes: limits.grantStepItems, weight: PAGE_WEIGHT, bytes: body.length } : PAGE_WORK;
}

/**
 * A node queues each user's requests, and runs only a limited amount of them at once. This returns what a client's
 * message counts as against that limit: its number of writes, its weight, and its bytes. Returns undefined for messages
 * that skip the user's queue, because they cost nearly nothing or, like watches, are limited separately.
 */
export function workOf(message: Message): Work | undefined {
  switch (message.kind) {
    case "ping":
    case "ring":
    case "sending-again":
    case "client-bucket":
    case "client-watch":
      return undefined;
    case "get":
      return READ_WORK;
    case "put":
      return workOfPut(message);
    case "transact":
      return workOfTransaction(message.operations);
    case "client-query":
      return workOfQuery(message);
    default:
      return PAGE_WORK;
  }
}

/** Returns why a value exceeds the `valueBytes` limit of the user's grant, or undefined if it does not. */
export function valueBytesProblem(user: Caller, value: Uint8Array | undefined): string | undefined {
  const most = user.limits?.valueBytes ?? Infinity;
  if (value === undefined || value.length <= most) return undefined;
  return `the value is ${value.length} bytes, and the grant's limit is ${most} (valueBytes)`;
}

export function refusalOfValue(user: Caller, { value, document }: Written): Outcome<never> | undefined {
  const problem = valueBytesProblem(user, value) ?? valueBytesProblem(user, document?.initial);
  return problem === undefined ? undefined : fail("too-large", problem);
}

/**
 * Attaches the grant's limit on the size of values to a patch. The limit cannot be checked here, because only the
 * patch's coordinator knows the size of the result.
 */
export function withResultLimit(user: Caller, put: PutCommand): PutCommand {
  const resultBytesMax = user.limits?.valueBytes ?? Infinity;
  return resultBytesMax < limits.valueBytesCeiling && writeKindOf(put) === "patch" ? { ...put, resultBytesMax } : put;
}

export function refusalOfValues(user: Caller, operations: readonly Operation[]): Outcome<never> | undefined {
  for (const [index, { value }] of operations.entries()) {
    const problem = valueBytesProblem(user, value);
    if (problem !== undefined) return operationFailure(index, problem, "too-large");
  }
  return undefined;
}
