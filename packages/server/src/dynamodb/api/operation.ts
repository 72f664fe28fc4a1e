/** An operation of DynamoDB's API, and what it knows of its request beside the members. */
import type {
  AccessControl,
  Caller,
  Clock,
  Failure,
  Log,
  Node,
  Primitives,
  Requester,
  RequestOptions,
  Right,
} from "@kvorum/core";
import type { Home } from "../model/arn.js";
import { UnconfirmedRefusal } from "../model/errors.js";
import type { Table } from "../model/table.js";
import type { Provision } from "../model/tables/provisions.js";
import type { RequestReads, ReadPlan } from "../../network/http/reading.js";
import { asked } from "../../base/node-failure.js";
import type { HotKeys } from "../../observability/traffic/hot-keys.js";
import type { Catalog } from "../catalog/catalog.js";
import type { TableSizes } from "../catalog/sizes.js";
import type { Registry } from "../catalog/registry.js";

/**
 * Gets the request's JSON, unchecked. Returns the answer's members, or its finished JSON as bytes.
 * @throws DynamoError, or NodeFailure, which the API translates
 */
export type Operation = (request: unknown, context: Context) => Promise<object | Uint8Array>;

/**
 * An operation looks up its table before it calls the node. A member that has just started or was paused may still know
 * a table that was replaced, and would acknowledge writes to it. So the lookup waits until it has caught up (I445).
 */
export async function perform(operation: Operation, request: unknown, context: Context): ReturnType<Operation> {
  const { node } = context;
  if (!node.isCaughtUp()) await new Promise<void>((resolve) => node.whenCaughtUp(resolve));
  try {
    return await operation(request, context);
  } catch (error) {
    if (!(error instanceof UnconfirmedRefusal) || context.isConfirmed === true) throw error;
    await confirm(context);
    return await operation(request, context);
  }
}

/** Afterwards the catalog has each change that was acknowledged before the request. @throws NodeFailure, which SDKs retry */
export async function confirm(context: Context): Promise<void> {
  await asked((reply) => context.node.confirm(context.options().timeoutMs, reply));
  context.isConfirmed = true;
}

/** For an operation whose answer also tells what does not exist, such as a list. */
export function confirmed(operation: Operation): Operation {
  return (request, context) => confirm(context).then(() => operation(request, context));
}

/** What all requests share. */
export interface Served extends Pick<Home, "account"> {
  /** Those that an ARN may name. The cluster's own stays valid beside a chosen one, because readers of streams have stored it. */
  readonly accounts: readonly string[];
  readonly provided: readonly Provision[];
  readonly node: Node;
  readonly primitives: Primitives;
  readonly catalog: Catalog;
  readonly registry: Registry;
  readonly sizes: TableSizes;
  readonly access: AccessControl;
}

export interface Context extends Home, Omit<Served, "access"> {
  readonly clock: Clock;
  readonly log: Log;
  /** Is told of each item that a client reads or writes alone. */
  readonly hotKeys?: Pick<HotKeys, "saw"> | undefined;
  readonly caller: Caller;
  readonly requester?: Requester | undefined;
  /** The name and port by which the client has addressed this node. */
  readonly host: string;
  /** Its name, such as `PutItem`. */
  readonly operation: string;
  readonly accessKeyId: string;
  /** What an SDK sends with each attempt of one call. Old SDKs send none. */
  readonly invocationId: string | undefined;
  /** Whether all calls of its sender have that id. */
  readonly hasFixedId?: boolean;
  /** Where `invocationOf` keeps its result. */
  invocation?: bigint | undefined;
  /** From 1. The first attempt may arrive twice, or after the second. */
  readonly attempt: number | undefined;
  /** The request's JSON as it arrived, without compression. */
  readonly body: Uint8Array;
  /** Until when the request may be held, on the monotonic clock. That is several timeouts of the node; a page that advances gets more. */
  deadlineAtMs: number;
  /** Set by {@link confirm}. */
  isConfirmed?: boolean;
  /** Whether a page of an available table fails without a quorum. Otherwise one owner is enough for it. */
  readonly needsQuorum?: boolean;
  /** Why the request must not be tried again, although it has time left. */
  readonly obstacle?: () => Failure | undefined;
  /** For one call of the node, with the node's timeout or the time that is left. A read ends when its client is gone. */
  options(kind?: "read" | "write"): RequestOptions;
  /** The memory for a request that reads many items. It calls this once at most. */
  reading(plan: ReadPlan): RequestReads;
  /** The name in a `TableName`, which may be an ARN. @throws DynamoError if the caller lacks a right on that table */
  allowed(nameOrArn: string, needs: Right | readonly Right[]): string;
  /** The table, from memory. @throws DynamoError as {@link allowed}, and if there is no such table */
  table(nameOrArn: string, needs: Right | readonly Right[]): Table;
}
