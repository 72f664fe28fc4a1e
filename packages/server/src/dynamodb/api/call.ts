/** Builds the {@link Context} that an operation of the DynamoDB API gets for one request. */
import { fail, refusalOf, type Failure, type RequestOptions, type Right } from "@kvorum/core";
import { parseArn, tableArn } from "../model/arn.js";
import { DynamoError, echo, invalid, noSuchTable, UnconfirmedRefusal } from "../model/errors.js";
import type { Table } from "../model/table.js";
import type { HttpExchange } from "../../network/http/exchange.js";
import type { Sender } from "./callers.js";
import type { Context, Served } from "./operation.js";
import { attemptIn, hasFixedId, invocationIdIn } from "./sdk-marks.js";

/**
 * How long the DynamoDB API keeps retrying a request internally, as a multiple of the node's timeout for a single read
 * or write. Noticing that a member hangs takes one whole timeout, and there must be time left for retries after that.
 */
const TIMEOUTS_HELD = 4;
const REVOKED = fail("unauthorized", "the token has been revoked or has expired while the request was held").failure;
const UNAWAITED = fail("stopping", "the client waits for no answer any more").failure;

export function contextOf(
  served: Served,
  exchange: HttpExchange,
  { caller, accessKeyId, region }: Sender,
  { operation, body }: Pick<Context, "operation" | "body">,
): Context {
  const { node, primitives, catalog, registry, sizes, access, account, accounts, provided } = served;
  const { clock, log, limits, metrics } = exchange.api;
  const { headers, socket } = exchange.request;
  const deadlineAtMs = clock.monotonicMs() + TIMEOUTS_HELD * limits.requestTimeoutMs;

  const options = (kind?: "read" | "write"): RequestOptions => ({
    via: "dynamodb",
    timeoutMs: Math.max(1, Math.min(limits.requestTimeoutMs, context.deadlineAtMs - clock.monotonicMs())),
    requestId: exchange.id,
    caller: caller.name === "" ? undefined : caller.name,
    hangup: kind === "read" ? exchange.connection.hangup : undefined,
  });

  // The API stops retrying a request once its token is invalid or its client is gone. An abandoned request would
  // otherwise keep its body in memory, and its write could take effect long after the client has given up.
  const obstacle = (): Failure | undefined => {
    if (!caller.isValid) return REVOKED;
    return socket.destroyed || !exchange.open ? UNAWAITED : undefined;
  };

  const allowed = (nameOrArn: string, needs: Right | readonly Right[]): string => {
    const arn = nameOrArn.startsWith("arn:") ? parseArn(nameOrArn) : { table: nameOrArn, account, part: undefined };
    if (arn === undefined || arn.part !== undefined)
      throw invalid(`Invalid TableArn: Invalid ResourceArn provided as input ${echo(nameOrArn)}`);
    const about = (): Record<string, unknown> => {
      return { door: "dynamodb", by: caller.name, from: socket.remoteAddress, operation, table: arn.table };
    };
    const isOurs = accounts.includes(arn.account);
    if (isOurs && refusalOf(caller, needs, arn.table) === undefined) {
      if (needs.includes("configure")) log("info", "audit", about());
      return arn.table;
    }
    access.denied({ ...about(), why: "forbidden" });
    const resource = isOurs ? tableArn({ region, account }, arn.table) : echo(nameOrArn);
    const action = `dynamodb:${operation} on resource: ${resource}`;
    const user = `arn:aws:iam::${account}:user/${caller.name || "anonymous"}`;
    const why = isOurs ? "" : ` because the account here is ${account}; --dynamodb-account sets another`;
    throw new DynamoError("AccessDeniedException", `User: ${user} is not authorized to perform: ${action}${why}`);
  };

  const table = (nameOrArn: string, needs: Right | readonly Right[]): Table => {
    const found = catalog.find(allowed(nameOrArn, needs));
    if (found === undefined) throw new UnconfirmedRefusal(noSuchTable());
    return found;
  };

  // The context is one literal without spreads, which are slower, because every request builds it.
  // prettier-ignore
  const context: Context = {
    node, primitives, clock, log, catalog, registry, sizes, account, region, caller, accessKeyId, operation, body,
    accounts, provided, deadlineAtMs, obstacle, options, allowed, table,
    reading: (plan) => exchange.reading(plan),
    hotKeys: metrics.hotKeys,
    requester: exchange.requester,
    host: headers.host ?? "",
    invocationId: invocationIdIn(headers),
    hasFixedId: hasFixedId(headers),
    invocation: undefined,
    attempt: attemptIn(headers),
  };
  return context;
}
