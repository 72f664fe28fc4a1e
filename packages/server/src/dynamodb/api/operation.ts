/** The type of an operation of DynamoDB's API, and the context that it gets along with its request's JSON. */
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
 * Gets the request's JSON, not yet validated. Returns the response as an object, or its finished JSON as bytes.
 * @throws DynamoError, or NodeFailure, which the API translates
 */
export type Operation = (request: unknown, context: Context) => Promise<object | Uint8Array>;

/**
 * Runs an operation, once this member has caught up with the others. A member that has just started or was paused may
 * still know a table that was replaced, and would acknowledge writes to it (I445). After an `UnconfirmedRefusal`, it
 * asks a majority and runs the operation once more.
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

/**
 * Catches up with a majority of the members, so that the catalog has every change that was acknowledged before this
 * request.
 * @throws NodeFailure, which SDKs retry
 */
export async function confirm(context: Context): Promise<void> {
  await asked((reply) => context.node.confirm(context.options().timeoutMs, reply));
  context.isConfirmed = true;
}

/**
 * Makes an operation catch up with a majority first. This is for one whose response also implies what does not exist,
 * such as a list of tables.
 */
export function confirmed(operation: Operation): Operation {
  return (request, context) => confirm(context).then(() => operation(request, context));
}

/** What all requests share. */
export interface Served extends Pick<Home, "account"> {
  /**
   * The account IDs that an ARN may name. The cluster's own ID stays valid after the operator has chosen another,
   * because readers of streams have stored ARNs with it.
   */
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
  /** The statistics of hot keys, which are told of each read or write of a single item. */
  readonly hotKeys?: Pick<HotKeys, "saw"> | undefined;
  readonly caller: Caller;
  readonly requester?: Requester | undefined;
  /** The name and port by which the client has addressed this node. */
  readonly host: string;
  /** The operation's name, such as `PutItem`. */
  readonly operation: string;
  readonly accessKeyId: string;
  /** The ID that an SDK sends with every attempt of one call. Old SDKs send none. */
  readonly invocationId: string | undefined;
  /**
   * Whether the sender uses the same invocation ID for all its calls, as tests with a fixed UUID generator do
   * (sdk-marks.ts).
   */
  readonly hasFixedId?: boolean;
  /** The cached result of `invocationOf`. */
  invocation?: bigint | undefined;
  /** The attempt's number according to the SDK, from 1. Even a first attempt may arrive twice, or after the second. */
  readonly attempt: number | undefined;
  /** The request's JSON as it arrived, without compression. */
  readonly body: Uint8Array;
  /**
   * Until when the request's calls may be retried, on the monotonic clock. It starts at several of the node's timeouts,
   * and moves later while the reading of a page makes progress.
   */
  deadlineAtMs: number;
  /** Whether this request has caught up with a majority of the members (see {@link confirm}). */
  isConfirmed?: boolean;
  /** Whether reading a page of an eventually consistent table needs a quorum. By default one owner is enough. */
  readonly needsQuorum?: boolean;
  /**
   * Returns the reason, if there is one, why the request must not be retried although it has time left: its client is
   * gone, or its token is no longer valid.
   */
  readonly obstacle?: () => Failure | undefined;
  /**
   * The options for one call of the node, with the node's timeout or the time that is left, whichever is less. A read
   * is also cancelled when its client disconnects.
   */
  options(kind?: "read" | "write"): RequestOptions;
  /** Sets up the memory accounting for a request that reads many items. A request calls this at most once. */
  reading(plan: ReadPlan): RequestReads;
  /**
   * Returns the table's name from a `TableName`, which may be an ARN.
   * @throws DynamoError if the caller lacks a permission on that table
   */
  allowed(nameOrArn: string, needs: Right | readonly Right[]): string;
  /**
   * The table's definition, from this node's catalog.
   * @throws DynamoError like {@link allowed}, and if there is no such table
   */
  table(nameOrArn: string, needs: Right | readonly Right[]): Table;
}
