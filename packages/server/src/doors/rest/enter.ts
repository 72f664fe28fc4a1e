/**
 * The entry for all requests over HTTP. Here the requests of unknown web pages are refused (I120), and those of clients
 * without the right that the route needs (I156).
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { everyone, refusalOf, refusalTexts } from "@kvorum/core";
import { credentialOf } from "./credentials.js";
import { Exchange, type DoorContext } from "./exchange.js";
import { refuseChangedPath } from "./mangled-paths.js";
import { bucketOf } from "./parameters.js";
import { ProblemError } from "./problem.js";
import type { Route } from "./routes.js";
import { parseTarget } from "./target.js";

/** What is known of a request before it is carried out. */
export type Entry = Pick<Route, "operation" | "needs" | "path">;

/** Rights whose use is written to the log. */
const AUDITED: readonly unknown[] = ["configure", "operate", "administer", "backup"];
const TARGET_SHOWN = 200;

/** Runs `step` like {@link Exchange.begin}, if the request is allowed. */
export function enter(
  door: DoorContext,
  entry: Entry,
  request: IncomingMessage,
  response: ServerResponse,
  step: (exchange: Exchange) => void,
): void {
  Exchange.begin(door, entry.operation, request, response, (exchange) => {
    const { method, headers } = request;
    const forPage = door.origins.answerHeadersFor(headers.origin);
    // These headers allow the page to read the answer. They are set on the response itself, so that they are also sent
    // with errors.
    if (forPage !== undefined)
      for (const [name, value] of Object.entries(forPage)) response.setHeader(name, value as string);
    const refusal = door.origins.refusalOf(headers, entry.path);
    if (refusal !== undefined) throw new ProblemError("forbidden", refusal);
    const preflight = door.origins.preflightHeadersFor(method, headers);
    if (preflight !== undefined) return exchange.send(204, preflight, undefined);
    authorize(exchange, entry);
    refuseChangedPath(request);
    step(exchange);
  });
}

/** A client without a valid token learns nothing: all paths, buckets and keys have the same answer. */
function authorize(exchange: Exchange, { needs, path }: Entry): void {
  const { door, request } = exchange;
  if (needs === "nothing") return;
  const caller = door.access.identify(credentialOf(request));
  const isOfBucket = caller !== everyone && caller !== undefined && path.includes("/:bucket");
  const bucket = isOfBucket ? bucketOf(parseTarget(request.url as string)) : undefined;
  const refusal = refusalOf(caller, needs, bucket);
  const isAudited = typeof needs === "string" ? AUDITED.includes(needs) : needs.some((each) => AUDITED.includes(each));
  if (caller === everyone && !isAudited) return;
  const about = { door: "http", by: caller?.name, from: request.socket.remoteAddress, method: request.method };
  if (caller === undefined || refusal !== undefined) {
    const code = refusal ?? "unauthorized";
    door.access.denied({ ...about, path, why: code });
    throw new ProblemError(code, refusalTexts[code]);
  }
  exchange.caller = caller;
  if (isAudited) door.log("info", "audit", { ...about, target: request.url?.slice(0, TARGET_SHOWN) });
}
