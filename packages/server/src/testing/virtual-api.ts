/** Runs DynamoDB operations on a simulated node. Requests go straight to the operations, without HTTP. */
import { everyone, limits } from "@kvorum/core";
import { type Context, type Operation, perform } from "../dynamodb/api/operation.js";
import { operations, streamOperations } from "../dynamodb/api/operations/all.js";
import { parseArn } from "../dynamodb/model/arn.js";
import { DynamoError, UnconfirmedRefusal } from "../dynamodb/model/errors.js";
import { RequestReads, type ReadRoom } from "../network/http/reading.js";
import { NodeFailure } from "../base/node-failure.js";

/**
 * The parts of a simulated node that DynamoDB's operations use. `registry` and `sizes` can be left out, unless an
 * operation describes, tags or changes a table itself, rather than its items.
 */
export interface VirtualApi
  extends Pick<Context, "node" | "primitives" | "clock" | "catalog">, Partial<Pick<Context, "registry" | "sizes">> {
  readonly reads: ReadRoom;
}

/**
 * What an AWS SDK sends in its headers to identify a retry: the call's id, and the number of the attempt, from 1.
 * `hasFixedId` says that the sender uses the same id for all its calls, so that each first attempt must count as a new
 * call.
 */
export interface Attempt {
  readonly id?: string;
  readonly attempt?: number;
  readonly hasFixedId?: boolean;
}

/**
 * An operation's JSON response. For a failure, `error` is DynamoDB's error type or the node's failure code, and the
 * other fields give details.
 */
export type Answer = Record<string, unknown>;

export const HELD_MS = 20_000;

export async function ask(api: VirtualApi, operation: string, request: object, sent: Attempt): Promise<Answer> {
  const body = Buffer.from(JSON.stringify(request));
  let reading: RequestReads | undefined;
  const context = contextOf(api, operation, body, sent);
  context.reading = (plan) => (reading = new RequestReads(api.reads, plan));
  try {
    const run = (operations[operation] ?? streamOperations[operation]) as Operation;
    const answer = await perform(run, JSON.parse(String(body)), context);
    return JSON.parse(answer instanceof Uint8Array ? String(answer) || "{}" : JSON.stringify(answer)) as Answer;
  } catch (error) {
    if (error instanceof NodeFailure) return { error: error.problem.code, effect: error.problem.effect };
    if (error instanceof DynamoError) return { error: error.type, message: error.message, ...error.members };
    throw error;
  } finally {
    reading?.end();
  }
}

const nameIn = (nameOrArn: string): string => parseArn(nameOrArn)?.table ?? nameOrArn;

function contextOf(
  api: VirtualApi,
  operation: string,
  body: Uint8Array,
  { id, attempt = 1, hasFixedId = false }: Attempt,
): Context {
  const { clock, catalog } = api;
  const context: Partial<Context> = {
    ...api,
    caller: everyone,
    operation,
    body,
    hasFixedId,
    accessKeyId: "key",
    invocationId: id,
    attempt,
    deadlineAtMs: clock.monotonicMs() + HELD_MS,
    options: () => ({ via: "dynamodb", timeoutMs: limits.requestTimeoutMs }),
    region: "local",
    account: "0".repeat(12),
    accounts: ["0".repeat(12)],
    provided: [],
    allowed: nameIn,
    table(name) {
      const table = catalog.find(nameIn(name));
      if (table === undefined)
        throw new UnconfirmedRefusal(new DynamoError("ResourceNotFoundException", "Requested resource not found"));
      return table;
    },
  };
  return context as Context;
}
