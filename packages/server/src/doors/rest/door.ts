/**
 * The HTTP server of a node. Fastify finds the route, and an {@link Exchange} answers the request. All errors become
 * problem documents (RFC 9457).
 */
import { once } from "node:events";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { CERTIFICATE_TOPIC, Faults, limits as defaultLimits, openAccess } from "@kvorum/core";
import { forgetBucket } from "../../inbox/deleted-bucket.js";
import { NodeKeys } from "../../inbox/node-keys.js";
import type { AccessControl, CertificateReport, Clock, Log, NodeApi, Primitives, TokenAdmin } from "@kvorum/core";
import { fastify } from "fastify";
import type { FastifyInstance } from "fastify";
import { backupRoutes } from "./backups/routes.js";
import { bucketRoutes } from "./buckets/routes.js";
import { answerBrokenRequest } from "./broken-request.js";
import { clusterRoutes } from "./cluster/routes.js";
import { conflictRoutes } from "./conflicts/routes.js";
import { Connections } from "../../http/connections.js";
import { consoleRoutes } from "./console/routes.js";
import { enter, type Entry } from "./enter.js";
import { Events } from "./events.js";
import type { DoorContext, DoorLimits } from "./exchange.js";
import { historyRoutes } from "./keys/history-routes.js";
import { kvRoutes } from "./keys/routes.js";
import { listRoutes } from "./keys/list-routes.js";
import { liveDocuments } from "./console/live-documents.js";
import { addDoorMetrics } from "../../observability/metrics/door-metrics.js";
import type { NodeMetrics } from "../../observability/metrics/node-metrics.js";

import type { SlowRequests } from "../../observability/traffic/slow-requests.js";
import { Traffic } from "../../observability/traffic/traffic.js";
import { refuseMangledKey } from "./mangled-paths.js";
import { nodeRoutes } from "./node/routes.js";
import { USAGE_TOPIC, type Usage } from "./console/overview-schemas.js";
import { Origins, type OriginOptions } from "./origins.js";
import { ProblemError } from "./problem.js";
import { RequestGroups } from "../../http/request-groups.js";
import { methodsAt } from "./routes.js";
import type { Route } from "./routes.js";
import { parseTarget } from "./target.js";
import { tokenRoutes } from "./tokens/routes.js";
import type { Snapshots } from "./backups/snapshots.js";
import { transactionRoutes } from "./transactions/routes.js";
import { trafficRoutes } from "./traffic/routes.js";

export interface HttpDoorOptions {
  readonly node: NodeApi;
  readonly primitives: Primitives;
  readonly clock: Clock;
  readonly metrics: NodeMetrics;
  /** Limits that differ from those of the core. */
  readonly limits?: Partial<DoorLimits>;
  readonly log?: Log;
  readonly faults?: Faults;
  /** Writes a line to the log for each request. */
  readonly logsRequests?: boolean;
  readonly snapshots?: Snapshots | undefined;
  readonly slowRequests?: SlowRequests;
  /** Who may send requests; everybody if undefined. */
  readonly access?: AccessControl & TokenAdmin;
  /** Puts TLS before the server; undefined for HTTP without it. */
  readonly secure?: ((server: Server) => void) | undefined;
  /** What the risk report says of this node's certificate; undefined without TLS. */
  readonly certificate?: (() => CertificateReport) | undefined;
  /** What this node takes of its machine. */
  readonly usage?: () => Usage;
  /**
   * Which host names and web pages are allowed. By default only the node's own web pages, and clients that address it
   * by an IP address or a name without a dot.
   */
  readonly origins?: OriginOptions;
}

export interface HttpDoor {
  /** With port 0, the system chooses a free one. @throws the system's error if the address is not available */
  listen(host: string, port: number): Promise<AddressInfo>;
  /**
   * Announces that the node will stop soon: it is not ready any more, but still answers. Resolves when no client has sent
   * a request for `quietMs`, or after a multiple of that time.
   */
  leave(quietMs: number): Promise<void>;
  /** Refuses new requests, waits for running ones, then closes all connections. */
  close(): Promise<void>;
}

/** All routes of the HTTP API. */
export const routes: readonly Route[] = [
  ...kvRoutes,
  ...transactionRoutes,
  ...historyRoutes,
  ...listRoutes,
  ...conflictRoutes,
  ...bucketRoutes,
  ...clusterRoutes,
  ...trafficRoutes,
  ...backupRoutes,
  ...tokenRoutes,
  ...nodeRoutes,
  ...consoleRoutes,
];

/** All methods that Node's parser accepts, except CONNECT, which has no path. */
const METHODS = ["GET", "HEAD", "PUT", "DELETE", "POST", "PATCH", "OPTIONS", "TRACE"] as const;

/** How long the deletion of a bucket waits until its notes and decisions are removed. */
const FORGET_MS = 1_000;

export function createHttpDoor(options: HttpDoorOptions): HttpDoor {
  const limits = { ...defaultLimits, ...options.limits };
  const { node, primitives, clock, metrics, log = () => {}, snapshots, access = openAccess } = options;
  const { faults = new Faults(log, clock, "http") } = options;
  const connections = new Connections(limits, clock);
  const origins = new Origins(options.origins ?? { hosts: [], corsOrigins: [] });
  const events = new Events(liveDocuments({ node, primitives, clock, log }), clock, limits.httpEventStreamsMax);
  const traffic = new Traffic(metrics, options.slowRequests, clock);
  node.doorReports.source = (topic) => {
    const { certificate, usage } = options;
    if (topic === CERTIFICATE_TOPIC) return certificate && JSON.stringify(certificate());
    if (topic === USAGE_TOPIC) return usage && JSON.stringify({ ...usage(), keys: node.stats().liveKeys });
    return traffic.report(topic);
  };
  traffic.start();
  node.afterDeletion = (bucket, done) => {
    const keys = new NodeKeys({ node, primitives, clock, log, timeoutMs: FORGET_MS });
    const about = (error: unknown) => ({ bucket, why: String(error) });
    void forgetBucket(keys, bucket)
      .catch((error: unknown) => log("warn", "the history of decisions still names a deleted bucket", about(error)))
      .finally(done);
  };
  const { logsRequests = false } = options;
  const groups = new RequestGroups();
  const served = { access, connections, groups, origins, events, log, faults, logsRequests, snapshots };
  const door: DoorContext = { node, primitives, clock, metrics, limits, ...served };
  const app = createApp(door);
  connections.watch(app.server);
  // A client may close its side right after its request. Node discards the request then, so it must begin first.
  app.server.on("connection", (socket) => socket.prependListener("end", groups.beginAll));
  addDoorMetrics(metrics.registry, "http", connections, limits.httpBytesMax);
  return {
    async listen(host, port) {
      await app.ready();
      options.secure?.(app.server);
      // Not `app.listen`: for "localhost" it would open further servers, whose connections would not be limited.
      app.server.listen({ host, port });
      await once(app.server, "listening");
      return app.server.address() as AddressInfo;
    },
    leave: (quietMs) => connections.leave(quietMs),
    async close() {
      events.close();
      traffic.stop();
      groups.beginAll();
      await connections.drain(limits.httpStopGraceMs);
      const closed = app.close();
      // Requests that have not ended within the grace period are cut off: a client could keep one open forever.
      app.server.closeAllConnections();
      await closed;
    },
  };
}

function createApp(door: DoorContext): FastifyInstance {
  const { limits } = door;
  const app = fastify({
    logger: false,
    exposeHeadRoutes: false,
    // No route has a schema. Without these two, fastify would load its compilers for schemas, a fifth of the time in which a node starts.
    schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
    return503OnClosing: false,
    requestTimeout: limits.httpReceiveTimeoutMs,
    keepAliveTimeout: limits.httpIdleTimeoutMs,
    http: { maxHeaderSize: limits.httpHeaderBytesMax, headersTimeout: limits.httpHeadTimeoutMs },
    // Fastify must not limit or parse names and parameters: target.ts reads them from the original URL.
    routerOptions: { maxParamLength: limits.httpHeaderBytesMax, querystringParser: () => ({}) },
    clientErrorHandler: (error, socket) => answerBrokenRequest(error, socket, limits.httpLingerIdleMs),
    frameworkErrors: (_error, request, reply) => {
      reply.hijack();
      refuseTarget(door, request.raw, reply.raw);
    },
  });
  // Fastify must not read bodies: it would parse them by their content type. body.ts reads them as bytes.
  for (const method of METHODS) app.addHttpMethod(method, { hasBody: false, overrideExisting: true });
  for (const route of routes) serve(app, door, route);
  app.setNotFoundHandler((request, reply) => {
    reply.hijack();
    refuseRoute(door, request.raw, reply.raw);
  });
  serveKeysDirectly(app, door);
  greetExpectations(app.server);
  return app;
}

function noSchemas(): never {
  throw new Error("routes of this door have no schemas");
}

function serve(app: FastifyInstance, door: DoorContext, route: Route): void {
  app.route({
    method: route.method === "GET" ? ["GET", "HEAD"] : route.method,
    url: route.path,
    handler(request, reply) {
      reply.hijack();
      handle(door, route, request.raw, reply.raw);
    },
  });
}

function handle(door: DoorContext, route: Route, request: IncomingMessage, response: ServerResponse): void {
  enter(door, route, request, response, (exchange) => {
    if (door.connections.isStopping) throw new ProblemError("stopping", "this node is stopping; ask another one");
    route.handle(exchange, parseTarget(request.url as string));
  });
}

const ONE_KEY = /^\/v1\/kv\/[\w.-]+\/[^/?#%]+(?:\?|$)/;

/** Nearly all requests are for one key. They need nothing of fastify, so they do not pass through it. */
function serveKeysDirectly(app: FastifyInstance, door: DoorContext): void {
  app.server.removeAllListeners("request").on("request", (request: IncomingMessage, response: ServerResponse) => {
    const route = ONE_KEY.test(request.url as string)
      ? kvRoutes.find(({ method }) => method === request.method)
      : undefined;
    if (route === undefined) app.routing(request, response);
    else handle(door, route, request, response);
  });
}

/** What a request for an unknown path needs: a client without a valid token must not learn which paths exist. */
const NO_ROUTE: Entry = { operation: "other", needs: "credential", path: "" };

/** Answers a request whose URL the router could not decode. */
function refuseTarget(door: DoorContext, request: IncomingMessage, response: ServerResponse): void {
  enter(door, NO_ROUTE, request, response, () => {
    throw new ProblemError(
      "bad-parameter",
      "the request's target is not UTF-8, percent-encoded; a percent sign is sent as %25",
    );
  });
}

function refuseRoute(door: DoorContext, request: IncomingMessage, response: ServerResponse): void {
  enter(door, NO_ROUTE, request, response, (exchange) => {
    const { path } = parseTarget(request.url as string);
    const allowed = methodsAt(routes, path);
    if (allowed.length === 0) {
      refuseMangledKey(path);
      throw new ProblemError("no-such-route", "there is no such path; /v1/openapi.json lists those there are");
    }
    const detail = `${request.method} is not for this path; it takes ${allowed.join(", ")}`;
    exchange.fail({ code: "method-not-allowed", detail, effect: "none" }, { Allow: allowed.join(", ") });
  });
}

/**
 * Some clients ask before they send a body (`Expect: 100-continue`). Node would agree immediately. With these listeners
 * the request is checked first, and body.ts agrees.
 */
function greetExpectations(server: Server): void {
  const asRequest = (request: IncomingMessage, response: ServerResponse): void => {
    server.emit("request", request, response);
  };
  server.on("checkContinue", asRequest);
  server.on("checkExpectation", asRequest);
}
