/** DynamoDB's API: each operation is a POST of JSON, whose header `X-Amz-Target` names the operation. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { createGunzip } from "node:zlib";
import { JSON_PIECE_BYTES, type Clock } from "@kvorum/core";
import { accountOf } from "../model/arn.js";
import { UnconfirmedRefusal, DynamoError, echo } from "../model/errors.js";
import { withPauses } from "../../base/pacing.js";
import { parseBody, parsingBody } from "../model/body.js";
import { unreadable } from "../model/json.js";
import { readBody } from "../../network/http/body.js";
import type { HttpContext } from "../../network/http/context.js";
import { begin } from "../../network/http/exchange.js";
import type { CorsRules } from "../../network/http/origins.js";
import { Refusal } from "../../network/http/refusal.js";
import type { HttpApi } from "../../network/http/server.js";
import { refuseWrongPort } from "../../network/http/wrong-port.js";
import { TableSizes } from "../catalog/sizes.js";
import { contextOf } from "./call.js";
import { authenticate } from "./callers.js";
import { answerTo, Exchange } from "./exchange.js";
import { type Operation, perform, type Served } from "./operation.js";
import { operations, streamOperations } from "./operations/all.js";

interface Target {
  readonly name: Capitalize<string>;
  readonly run: Operation;
  readonly isGrouped: boolean;
}

const REQUEST_BYTES_MAX = 16 * 1024 * 1024;
const OF_ONE_ITEM = ["GetItem", "PutItem", "UpdateItem", "DeleteItem"];
const CORS: CorsRules = {
  methods: "POST",
  requestHeaders:
    "Amz-Sdk-Invocation-Id, Amz-Sdk-Request, Authorization, Content-Encoding, Content-Type, X-Amz-Content-Sha256, X-Amz-Date, X-Amz-Security-Token, X-Amz-Target, X-Amz-User-Agent",
  answerHeaders: "Date, X-Amz-Crc32, X-Amzn-RequestId",
};

/** The operations, by the value of the header `X-Amz-Target`. */
const targets = new Map<unknown, Target>(
  Object.entries({ DynamoDB_20120810: operations, DynamoDBStreams_20120810: streamOperations }).flatMap(([api, all]) =>
    Object.entries(all).map(([name, run]) => {
      const target = { name: name as Capitalize<string>, run, isGrouped: OF_ONE_ITEM.includes(name) };
      return [`${api}.${name}`, target] as const;
    }),
  ),
);

/**
 * Adds the account IDs and the cache of table sizes to `options`, to form the state that all DynamoDB requests share.
 * `chosen` is the AWS account ID that the operator has set, if any. By default it is derived from the cluster's ID.
 */
export function servedOf(
  options: Omit<Served, "account" | "accounts" | "sizes">,
  clock: Clock,
  chosen?: string,
): Served {
  const { node, primitives } = options;
  const own = accountOf(node.cluster().cluster);
  const account = chosen ?? own;
  return { ...options, account, accounts: [account, own], sizes: new TableSizes(node, clock, primitives) };
}

export function createDynamoApi(http: HttpContext, served: Served): HttpApi {
  return { answerTo, serve: (request, response) => serve(http, served, request, response) };
}

function serve(http: HttpContext, served: Served, request: IncomingMessage, response: ServerResponse): void {
  const { method, headers } = request;
  const target = method === "POST" ? targets.get(headers["x-amz-target"]) : undefined;
  const isProbe = method === "GET" || method === "HEAD";
  const operation = isProbe ? undefined : (target?.name ?? "other");
  begin(Exchange, http, { request, response, operation, isGrouped: target?.isGrouped === true }, (exchange) => {
    // `admitsPage` rejects a request whose `Origin` or `Host` is not allowed, so that a foreign web page cannot reach
    // this node through a browser. In a cluster that requires tokens, that is skipped for a signed request that does
    // not come from a browser, so that it may use any host name for this node. That is safe because its signature
    // covers `Host`, and is verified below.
    const isChecked = target !== undefined && served.access.isRequired && isSignedByProgram(request);
    if (!isChecked && !exchange.admitsPage("", CORS)) return;
    exchange.refuseIfStopping();
    if (headers["x-amz-target"] === undefined && request.url?.startsWith("/v1/") === true)
      return refuseWrongPort(exchange, "this is DynamoDB's API; Kvorum's HTTP API is on the port of --http (7400)");
    if (isProbe) return answerProbe(served, exchange);
    if (target === undefined) throw unknown(String(headers["x-amz-target"] ?? ""));
    // A member that has just started or was paused first fetches the cluster metadata that it has missed, and the
    // request waits for that for at most a second. The member may not have heard that the access key was created or
    // revoked (I445).
    if (served.node.isCaughtUp()) take(served, exchange, target);
    else served.node.whenCaughtUp(() => exchange.run(() => take(served, exchange, target)));
  });
}

/**
 * Whether a request has an `Authorization` header (whose signature is verified later), and does not come from a
 * browser, which would send `Origin` with every POST. In a cluster that requires tokens, such a request skips the
 * checks of `Origin` and `Host` that keep foreign web pages out.
 */
function isSignedByProgram({ headers }: IncomingMessage): boolean {
  return headers.authorization !== undefined && (headers.origin ?? headers["sec-fetch-site"]) === undefined;
}

function take(served: Served, exchange: Exchange, target: Target, isConfirmed = false): void {
  try {
    carryOut(served, exchange, target, authenticate(served.access, exchange.request, isConfirmed));
  } catch (error) {
    if (!(error instanceof UnconfirmedRefusal)) throw error;
    served.node.confirm(exchange.api.limits.requestTimeoutMs, (heard) =>
      heard.ok ? exchange.run(() => take(served, exchange, target, true)) : exchange.fail(heard.failure),
    );
  }
}

function carryOut(served: Served, exchange: Exchange, target: Target, senderOf: ReturnType<typeof authenticate>): void {
  const { request } = exchange;
  readBody(exchange, REQUEST_BYTES_MAX, (arrived) => {
    const sender = senderOf(arrived);
    const run = (body: Uint8Array): Promise<object> =>
      body.length <= JSON_PIECE_BYTES
        ? runOn(body, parseBody(body))
        : withPauses(parsingBody(body)).then((json) => runOn(body, json));
    const runOn = (body: Uint8Array, json: unknown): Promise<object> => {
      exchange.asking();
      return perform(target.run, json, contextOf(served, exchange, sender, { operation: target.name, body }));
    };
    const encoding = request.headers["content-encoding"]?.toLowerCase() ?? "identity";
    exchange.unlessLate(served.node, () => {
      const running = encoding === "identity" ? run(arrived) : unpacked(exchange, encoding, arrived).then(run);
      running.then((answer) => exchange.succeed(answer)).catch((error: unknown) => exchange.caught(error));
    });
  });
}

/** Responds to a GET or HEAD as a health check. Load balancers probe Amazon's endpoint in this way too. */
function answerProbe({ node }: Served, exchange: Exchange): void {
  if (!node.ready() || exchange.api.connections.isLeaving)
    throw new Refusal("stopping", "this node takes no requests now; ask another one");
  exchange.send(200, { "Content-Type": "text/plain" }, Buffer.from("healthy: kvorum "));
}

function unknown(target: string): DynamoError {
  const message = `Kvorum does not serve the operation "${echo(target)}": see docs/guide/from-dynamodb.md`;
  return new DynamoError("UnknownOperationException", message);
}

/**
 * Inflates a gzip body. Each inflated chunk is counted against the node's memory budget for connections as soon as it
 * exists. Counting only the finished body would let many small compressed bodies, which grow at the same time, exceed
 * that budget unnoticed (I100).
 */
async function unpacked(exchange: Exchange, encoding: string, body: Uint8Array): Promise<Uint8Array> {
  if (encoding !== "gzip") throw unreadable(`The Content-Encoding ${echo(encoding)} is not supported`);
  const pieces: Buffer[] = [];
  let length = 0;
  try {
    for await (const piece of createGunzip().end(body) as AsyncIterable<Buffer>) {
      length += piece.length;
      if (length > REQUEST_BYTES_MAX) throw new Refusal("too-large", exchange.tooLarge("more", REQUEST_BYTES_MAX));
      exchange.received(piece.length);
      pieces.push(piece);
    }
  } catch (error) {
    throw error instanceof Refusal ? error : unreadable("The request's body is not gzip");
  }
  return new Promise((resolve) => exchange.inTurn(length, () => resolve(Buffer.concat(pieces, length))));
}
