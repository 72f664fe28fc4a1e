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
 * One operation of DynamoDB's API, such as PutItem. It gets the request's parsed JSON, not yet validated. It returns
 * the response as an object, or its finished JSON as bytes.
 * @throws DynamoError, or NodeFailure, which the API translates
 */
export type Operation = (request: unknown, context: Context) => Promise<object | Uint8Array>;

/**
 * Runs an operation. A member that has just started or was paused first waits, for at most a second, for the metadata
 * that it has missed. Otherwise it could acknowledge writes to a table that was deleted or replaced meanwhile (I445).
 * If the operation is refused only because this member does not know of something, such as a new table
 * (`UnconfirmedRefusal`), the member synchronizes its metadata with a majority, and runs the operation once more.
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
 * Synchronizes this member's cluster metadata with a majority of the members, so that it knows every change of a table
 * that was acknowledged before this request.
 * @throws NodeFailure if that fails, as when no majority responds in time
 */
export async function confirm(context: Context): Promise<void> {
  await asked((reply) => context.node.confirm(context.options().timeoutMs, reply));
  context.isConfirmed = true;
}

/**
 * Wraps an operation so that this member first synchronizes its table definitions with a majority of the members. This
 * is for an operation whose response also implies what does not exist, such as a list of tables.
 */
export function confirmed(operation: Operation): Operation {
  return (request, context) => confirm(context).then(() => operation(request, context));
}

/** The state that all requests of the DynamoDB API share on one node. */
export interface Served extends Pick<Home, "account"> {
  /**
   * The AWS account IDs that an ARN in a request may name. The default one, which is derived from the cluster's ID,
   * stays valid after the operator has chosen another, because readers of streams may have stored ARNs with it.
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
  /**
   * The counters by which the node reports its most used keys. `fetchItem` and `writeItem` count the item's key in
   * them. Transactions, and the deletion of expired items, are not counted.
   */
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
   * Whether the invocation ID looks made up, as when a test has fixed the SDK's UUID generator, and the SDK is the one
   * for Node.js or Python (sdk-marks.ts). Separate calls may then share the ID, so a request that is marked as a first
   * attempt is not taken for a retry of an earlier one.
   */
  readonly hasFixedId?: boolean;
  /**
   * A hash that identifies the SDK's call across its retries, from which the idempotency keys of its writes are
   * derived. `invocationOf` computes it on first use, and caches it here.
   */
  invocation?: bigint | undefined;
  /** The attempt's number according to the SDK, from 1. Even a first attempt may arrive twice, or after the second. */
  readonly attempt: number | undefined;
  /**
   * The request's JSON as it arrived, after decompression. It is hashed into the idempotency keys of the request's
   * writes. Empty for the operations that an import, an export or a restore runs, and for the deletion of expired
   * items.
   */
  readonly body: Uint8Array;
  /**
   * Until when the API retries the request's reads and writes after temporary failures, on the monotonic clock. At
   * first it is several times the node's request timeout away. It moves later while a Query, a Scan or a SELECT makes
   * progress with its page.
   */
  deadlineAtMs: number;
  /**
   * Whether this member has synchronized its metadata with a majority of the members during this request (see
   * {@link confirm}). If so, a table or index that it does not know is reported as missing without a further check.
   */
  isConfirmed?: boolean;
  /**
   * Whether a Query or Scan of an eventually consistent table must fail if no read quorum can be reached. By default it
   * then reads from a single owner. An export sets this, because one owner may lack acknowledged items.
   */
  readonly needsQuorum?: boolean;
  /**
   * Returns the reason, if there is one, why the request must not be retried although it has time left: its client is
   * gone, or its token is no longer valid.
   */
  readonly obstacle?: () => Failure | undefined;
  /**
   * The options for one read or write that the request asks of the node. Their timeout is the node's request timeout or
   * the time until `deadlineAtMs`, whichever is less. If `kind` is "read", they also let the node notice that the
   * client has disconnected, so that it can abandon the read.
   */
  options(kind?: "read" | "write"): RequestOptions;
  /**
   * Sets up the accounting by which a request that reads many items stays within the node's memory budget for reads. A
   * request must call this at most once, because only the latest call's memory is released when the request ends.
   */
  reading(plan: ReadPlan): RequestReads;
  /**
   * Returns the table's name from a `TableName`, which may be an ARN.
   * @throws DynamoError if the ARN is invalid or of another account, or if the caller lacks one of the permissions
   * `needs` on that table
   */
  allowed(nameOrArn: string, needs: Right | readonly Right[]): string;
  /**
   * The table's definition, from this node's catalog.
   * @throws DynamoError like {@link allowed}, and if there is no such table
   */
  table(nameOrArn: string, needs: Right | readonly Right[]): Table;
}
