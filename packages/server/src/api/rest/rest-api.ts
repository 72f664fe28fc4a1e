/**
 * The REST API: finds the operation of a request, and runs its handler. Errors are sent as
 * `application/problem+json` (RFC 9457).
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { CERTIFICATE_TOPIC, openAccess } from "@kvorum/core";
import type { AccessControl, CertificateReport, NodeApi, Primitives, TokenAdmin } from "@kvorum/core";
import type { HttpContext } from "../../network/http/context.js";
import type { HttpApi } from "../../network/http/server.js";
import { refuseWrongPort } from "../../network/http/wrong-port.js";
import { forgetBucket, PurgedKeys } from "../../conflicts/erasing.js";
import { NodeKeys } from "../../conflicts/node-keys.js";
import { addApiMetrics } from "../../observability/metrics/api-metrics.js";
import { MEMORY_TOPIC } from "../../observability/memory-risk.js";
import { STATED_TOPIC } from "../../dynamodb/catalog/unprovided.js";
import { enter, type RouteFacts } from "./enter.js";
import { Events } from "./events.js";
import type { RestContext, Exchange } from "./exchange.js";
import { WriteBacks } from "./keys/write-backs.js";
import { UpdateAttempts } from "./keys/update-attempts.js";
import { liveDocuments } from "./console/live-documents.js";
import type { Usage } from "../../observability/metrics/usage.js";
import type { SlowRequests } from "../../observability/traffic/slow-requests.js";
import { Traffic } from "../../observability/traffic/traffic.js";
import { refuseMangledKey } from "./mangled-paths.js";
import { USAGE_TOPIC } from "./console/overview-schemas.js";
import { isServerProblem, problemAnswer, ProblemError } from "./problem.js";
import { openApiDocument } from "./openapi/document.js";
import { operations } from "./operations.js";
import { Router } from "./router.js";
import { parseTarget, type RawTarget } from "./target.js";
import type { Snapshots } from "../../backups/node/snapshot-port.js";
import { Saves } from "./conflicts/saves.js";

export interface RestApiOptions {
  readonly node: NodeApi;
  readonly primitives: Primitives;
  readonly metrics: RestContext["metrics"];
  readonly snapshots?: Snapshots | undefined;
  readonly tables?: RestContext["tables"];
  readonly linkTransport?: RestContext["linkTransport"];
  readonly webClients?: RestContext["webClients"];
  readonly slowRequests?: SlowRequests;
  /** Decides who may send requests. If it is undefined, every request is allowed. */
  readonly access?: AccessControl & TokenAdmin;
  /**
   * Returns facts about this node's TLS certificate, such as its expiry, for the operators' report on what is at risk
   * (`GET /v1/risk`). Undefined without TLS.
   */
  readonly certificate?: (() => CertificateReport) | undefined;
  /** Returns this node's uptime, and its use of CPU and disk. */
  readonly usage?: () => Usage;
  readonly resources?: RestContext["resources"];
}

export interface RestApi extends HttpApi {
  /**
   * Ends the console's streams of events, and stops sampling the traffic. Call it before the HTTP server closes, which
   * would wait for those streams.
   */
  close(): void;
}

const router = new Router(operations);

/**
 * The timeout for cleaning up after a deleted bucket, which the deletion waits for. The cleanup removes the entries
 * about the bucket's keys from the history of resolved conflicts, and from the notes with which people postpone or
 * assign conflicts.
 */
const FORGET_MS = 1_000;

export function createRestApi(http: HttpContext, options: RestApiOptions): RestApi {
  const { clock, limits, log } = http;
  const { node, primitives, metrics, snapshots, access = openAccess } = options;
  addApiMetrics(metrics.registry, "http", http.connections, limits.httpBytesMax);
  const events = new Events(liveDocuments({ node, primitives, clock, log }), clock, limits.httpEventStreamsMax);
  const traffic = new Traffic(metrics, options.slowRequests, clock, isServerProblem);
  node.apiReports.source = (topic) => {
    const { certificate, usage, tables } = options;
    if (topic === STATED_TOPIC) return tables && JSON.stringify(tables.stated);
    if (topic === CERTIFICATE_TOPIC) return certificate && JSON.stringify(certificate());
    if (topic === MEMORY_TOPIC) return JSON.stringify(options.resources?.().memory);
    if (topic === USAGE_TOPIC)
      return usage && JSON.stringify({ ...usage(), ...options.resources?.(), keys: node.stats().liveKeys });
    return traffic.report(topic);
  };
  traffic.start();
  node.afterDeletion = (bucket, done) => {
    const keys = new NodeKeys({ node, primitives, clock, log, timeoutMs: FORGET_MS });
    const about = (error: unknown) => ({ bucket, why: String(error) });
    void forgetBucket(keys, bucket)
      .catch((error: unknown) => log("warn", "the resolution history still names a deleted bucket", about(error)))
      .finally(done);
  };
  const purgedKeys = new PurgedKeys(
    new NodeKeys({ node, primitives, clock, log, timeoutMs: limits.requestTimeoutMs }),
    (error) => log("warn", "a purge may have left a key's copy for undo; repeat the purge", { why: String(error) }),
  );
  node.afterPurge = (purged) => purgedKeys.add(purged);
  const api: RestContext = {
    ...http,
    metrics,
    node,
    primitives,
    access,
    events,
    describe: () => openApiDocument(operations),
    watching: new Set(),
    updateAttempts: new UpdateAttempts(),
    writeBacks: new WriteBacks(),
    saves: new Saves(),
    snapshots,
    tables: options.tables,
    linkTransport: options.linkTransport,
    webClients: options.webClients,
    resources: options.resources,
  };
  return {
    serve: (request, response) => serve(api, request, response),
    answerTo: problemAnswer,
    close() {
      events.close();
      traffic.stop();
    },
  };
}

/**
 * Stands in for the route of a request that matches none. It needs a valid credential too, so that a client without one
 * cannot learn which paths exist.
 */
const NO_ROUTE: RouteFacts = { metric: "other", needs: "credential", path: "" };

function serve(api: RestContext, request: IncomingMessage, response: ServerResponse): void {
  const url = request.url as string;
  const target = parseTarget(url);
  const routed = router.find(request.method, target.path);
  enter(api, routed?.operation ?? NO_ROUTE, request, response, (exchange) => {
    if (url.includes("#")) throw new ProblemError("bad-parameter", "a # in the request's target must be sent as %23");
    if (routed === undefined) return refuseRoute(exchange, target);
    exchange.refuseIfStopping();
    routed.handle(exchange, target);
  });
}

function refuseRoute(exchange: Exchange, { path }: RawTarget): void {
  if (exchange.request.headers["x-amz-target"] !== undefined)
    return refuseWrongPort(exchange, "this is Kvorum's HTTP API; DynamoDB's API is on the port of --dynamodb");
  const allowed = router.methodsAt(path);
  if (allowed.length === 0) {
    refuseMangledKey(path);
    throw new ProblemError("no-such-route", "there is no such path; /v1/openapi.json lists all paths");
  }
  const detail = `${exchange.request.method} is not for this path; it takes ${allowed.join(", ")}`;
  exchange.fail({ code: "method-not-allowed", detail, effect: "none" }, { Allow: allowed.join(", ") });
}
