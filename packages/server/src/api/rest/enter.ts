/**
 * The checks that every request of the REST API passes before its handler runs. Among others, they reject requests from
 * web pages whose origin is not allowed (I120), and from clients without the permission that the route needs (I156).
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { distrustOf } from "@kvorum/client/internal";
import { DISTRUSTED, everyone, refusalOf, refusalText, type Caller } from "@kvorum/core";
import { closest } from "@kvorum/core/checks";
import { begin } from "../../network/http/exchange.js";
import type { CorsRules } from "../../network/http/origins.js";
import { OFFSET_HEADER, SNAPSHOT_HEADER } from "./backups/headers.js";
import { mustWait, whenCaughtUp, whenHeard } from "./caught-up.js";
import { credentialOf } from "./credentials.js";
import { Exchange, type RestContext } from "./exchange.js";
import { refuseChangedPath } from "./mangled-paths.js";
import { bucketOf, keyOf } from "./parameters.js";
import { createsBucket } from "./keys/conditions.js";
import { ProblemError, UnconfirmedRefusal } from "./problem.js";
import type { Reach, Route } from "./operation.js";
import { parseTarget } from "./target.js";
import { inShare } from "./user-share.js";

/** The parts of a route that are needed to check a request before its handler runs. */
export type RouteFacts = Pick<Route, "metric" | "needs" | "path" | "reach">;

/** If a route needs one of these permissions, each request that is admitted to it is written to the audit log. */
const AUDITED: readonly unknown[] = ["configure", "operate", "administer", "backup"];
const TARGET_SHOWN = 200;
const CORS: CorsRules = {
  methods: "GET, HEAD, PUT, PATCH, POST, DELETE",
  requestHeaders:
    "Accept, Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, Kvorum-Attempt, Kvorum-Changes, Kvorum-Context, Kvorum-Expires, Kvorum-TTL, Kvorum-Writer, Last-Event-ID, Prefer",
  answerHeaders:
    "Accept-Patch, ETag, Kvorum-Context, Kvorum-Expires, Kvorum-Fallbacks, Kvorum-Questions, Kvorum-Siblings, Retry-After, WWW-Authenticate, X-Request-Id",
};

/**
 * The request headers that begin with `Kvorum-`, by their names in lower case. A write with any other such header is
 * rejected.
 */
const OWN_HEADERS = new Map(
  [...CORS.requestHeaders.split(", "), "Kvorum-Path", SNAPSHOT_HEADER, OFFSET_HEADER]
    .filter((name) => name.startsWith("Kvorum-"))
    .map((name) => [name.toLowerCase(), name]),
);

/**
 * Queues an HTTP request with {@link begin}, and runs its handler `step` if it passes the common checks, such as those
 * of its origin, its credential and its headers. The request may first wait for metadata that this member has missed.
 */
export function enter(
  api: RestContext,
  entry: RouteFacts,
  request: IncomingMessage,
  response: ServerResponse,
  step: (exchange: Exchange) => void,
): void {
  const { metric: operation } = entry;
  const isGrouped = operation === "get" || operation === "put" || operation === "patch" || operation === "delete";
  begin(Exchange, api, { request, response, operation, isGrouped }, (exchange) => {
    if (!exchange.admitsPage(entry.path, CORS)) return;
    const goOn = (): void => admit(exchange, entry, isGrouped, step);
    const next =
      request.method === "GET" || request.method === "HEAD" ? goOn : () => exchange.unlessLate(api.node, goOn);
    if (mustWait(exchange, entry.needs)) whenCaughtUp(exchange, next);
    else next();
  });
}

function admit(exchange: Exchange, entry: RouteFacts, isOfKey: boolean, step: (exchange: Exchange) => void): void {
  try {
    check(exchange, entry, isOfKey, false);
    inShare(exchange, entry, step);
  } catch (error) {
    if (!(error instanceof UnconfirmedRefusal)) throw error;
    whenHeard(exchange, (heard) => {
      if (!heard.ok) return exchange.fail(heard.failure);
      check(exchange, entry, isOfKey, true);
      inShare(exchange, entry, step);
    });
  }
}

function check(exchange: Exchange, entry: RouteFacts, isOfKey: boolean, isConfirmed: boolean): void {
  const { request, operation } = exchange;
  authorize(exchange, entry, isConfirmed);
  refuseChangedPath(request);
  refuseDate(request);
  refuseUnknownHeaders(request);
  if (!isOfKey && operation !== "transaction" && operation !== "batch" && !createsBucket(operation, request))
    refuseConditions(request);
}

/**
 * Rejects a write with an unknown `Kvorum-` header. Ignoring a misspelled TTL or context could keep a value forever, or
 * replace the wrong one (I1735).
 */
function refuseUnknownHeaders({ method, headers }: IncomingMessage): void {
  if (method === "GET" || method === "HEAD") return;
  for (const name in headers) {
    if (!(name.startsWith("kvorum") || name.startsWith("x-kvorum")) || OWN_HEADERS.has(name)) continue;
    const known = [...OWN_HEADERS.values()];
    const meant = closest(name.replace(/^x-/, ""), known) ?? `one of ${known.join(", ")}`;
    throw new ProblemError("bad-parameter", `unknown header ${name.slice(0, TARGET_SHOWN)}; did you mean ${meant}?`);
  }
}

/**
 * Rejects a write with `If-Unmodified-Since`. No route supports that condition, and it must not be silently ignored
 * (I382). Together with `If-Match` it is allowed, because RFC 9110 (§13.1.4) says that `If-Unmodified-Since` is then
 * ignored.
 */
function refuseDate({ method, headers }: IncomingMessage): void {
  if (method === "GET" || method === "HEAD" || headers["if-unmodified-since"] === undefined) return;
  if (headers["if-match"] !== undefined) return;
  const advice =
    "writes are ordered by causality, not by dates: send a Kvorum-Context, or in a consistent bucket If-Match";
  throw new ProblemError("bad-parameter", `the header if-unmodified-since is not taken: ${advice}`);
}

/**
 * Rejects `If-Match` and `If-None-Match` on any request but GET and HEAD. It is called for the routes that do not
 * handle these headers themselves. Ignoring the condition could make a change that the client did not intend (I382).
 */
function refuseConditions({ method, headers }: IncomingMessage): void {
  if (method === "GET" || method === "HEAD" || (headers["if-match"] ?? headers["if-none-match"]) === undefined) return;
  throw new ProblemError("bad-parameter", "If-Match and If-None-Match are for keys; this request cannot honor them");
}

/**
 * Rejects a request whose credential lacks the permissions that its route needs, and otherwise sets `exchange.caller`.
 * On a route that needs a credential, a client without a valid one gets the same response for every path, bucket and
 * key, so it cannot learn which exist. Routes that need `nothing` are not checked.
 */
function authorize(exchange: Exchange, entry: RouteFacts, isConfirmed: boolean): void {
  const { api, request } = exchange;
  const { needs, path } = entry;
  if (needs === "nothing") return;
  const caller = api.access.identify(credentialOf(request));
  const reach = caller === everyone || caller === undefined ? undefined : reachOf(caller, entry, request);
  const refusal = refusalOf(caller, needs, reach?.bucket, reach?.keys);
  const isAudited = typeof needs === "string" ? AUDITED.includes(needs) : needs.some((each) => AUDITED.includes(each));
  if (caller === everyone && !isAudited) return;
  const about = { door: "http", by: caller?.name, from: request.socket.remoteAddress, method: request.method };
  if (caller === undefined || refusal !== undefined) {
    const code = refusal ?? "unauthorized";
    // A token that this member does not know is checked twice, before and after it has fetched the latest metadata from
    // a majority (`isConfirmed`). The second denial of such a token is not logged again.
    if (!isConfirmed || caller !== undefined) api.access.denied({ ...about, path, why: code });
    const Refused = api.access.isUnheardOf(credentialOf(request)) ? UnconfirmedRefusal : ProblemError;
    const distrust = code === "unauthorized" ? distrustOf(request.socket) : undefined;
    const cause = distrust === undefined ? "" : `${DISTRUSTED} of this client: ${distrust}; `;
    throw new Refused(
      code,
      cause + (api.access.grantProblem(credentialOf(request)) ?? refusalText(code, needs, caller)),
    );
  }
  exchange.caller = caller;
  if (isAudited) api.log("info", "audit", { ...about, target: request.url?.slice(0, TARGET_SHOWN) });
}

function reachOf(caller: Caller, { path, reach }: RouteFacts, { url }: IncomingMessage): Reach {
  const target = parseTarget(url as string);
  const bucket = path.includes("/:bucket") ? bucketOf(target) : undefined;
  if (caller.isGrant !== true) return { bucket };
  const keys = path.includes("/:bucket/:key") ? { key: keyOf(target) } : undefined;
  return { bucket, keys, ...reach?.(target) };
}
