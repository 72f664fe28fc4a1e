/**
 * The HTTP server of a node. Each API listens on a port of its own, and all share one budget of connections and
 * memory, the certificate, and the way in which the node stops.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { Faults, type Clock, type Log, type MemoryGauge } from "@kvorum/core";
import { LISTEN_BACKLOG, requestQueue } from "../../base/request-queue.js";
import { wildcardProblem } from "../../config/allowed-origins.js";
import { answerBrokenRequest } from "./broken-request.js";
import { Connections } from "./connections.js";
import type { HttpContext, HttpLimits } from "./context.js";
import { httpLimits } from "./limits.js";
import { Origins, type OriginOptions } from "./origins.js";
import { ReadRoom } from "./reading.js";
import type { Answer, HttpProblem } from "./refusal.js";
import { RequestGroups } from "./request-groups.js";
import { Room } from "./room.js";
import { responseToUpgrade, takesUpgrade } from "./upgrades.js";

export interface HttpServerOptions {
  readonly clock: Clock;
  readonly metrics: HttpContext["metrics"];
  /** Overrides for the default limits on connections, memory, sizes and timeouts. */
  readonly limits?: Partial<HttpLimits>;
  readonly log?: Log;
  readonly faults?: Faults;
  readonly memoryGauge?: MemoryGauge;
  /** Whether each request is written to the log, at the level `debug`. */
  readonly logsRequests?: boolean;
  /**
   * Whether long work of requests, such as parsing, is waiting for its turn on the CPU. A request with a large body
   * normally loses its memory reservation after a while, so that others can start (see {@link Room}). It keeps it while
   * this is true, because admitting more requests would only fill the heap.
   */
  readonly isWorking?: () => boolean;
  /** Makes a listening server of Node.js use TLS. It is called for each API's port. Undefined for plain HTTP. */
  readonly secure?: ((server: Server) => void) | undefined;
  /**
   * Which host names and web pages are allowed. By default only the node's own web pages, and clients that address it
   * by an IP address or a local name, such as one without a dot.
   */
  readonly origins?: OriginOptions;
}

/** An API that is served on a port of the HTTP server, such as the REST API or the DynamoDB API. */
export interface HttpApi {
  /**
   * Handles one request. It must start it with `begin` of exchange.ts, which makes it wait until the earlier requests
   * of the same connection have their responses.
   */
  serve(request: IncomingMessage, response: ServerResponse): void;
  /** Builds the error response for bytes that could not be parsed as a request, or that did not arrive in time. */
  answerTo(problem: HttpProblem): Answer;
}

/**
 * How long a stopping node waits for its last error responses to be sent: those to the requests that it has given up.
 */
const LAST_ANSWERS_MS = 100;

export class HttpServer {
  readonly context: HttpContext;
  readonly #secure: HttpServerOptions["secure"];
  readonly #listeners: Server[] = [];

  constructor(options: HttpServerOptions) {
    const { clock, metrics, log = () => {}, faults = new Faults(log, clock, "http"), logsRequests = false } = options;
    const limits = { ...httpLimits(), ...options.limits };
    const connections = new Connections(limits, clock);
    const origins = new Origins(options.origins ?? { hosts: [], corsOrigins: [] });
    for (const problem of options.origins?.corsOrigins.map(wildcardProblem) ?? []) if (problem) log("warn", problem);
    const groups = new RequestGroups();
    const reads = new ReadRoom(limits.httpReadsBytesMax, clock);
    const bodies = new Room(limits.httpBodiesBytesMax, clock, options.isWorking);
    this.context = {
      clock,
      metrics,
      limits,
      connections,
      reads,
      bodies,
      groups,
      origins,
      log,
      faults,
      logsRequests,
      memoryGauge: options.memoryGauge,
    };
    this.#secure = options.secure;
  }

  /**
   * The bytes that the HTTP server holds, by category of the node's memory budget: `connections` for open connections
   * with their request bodies and unsent responses, and `reads` for the values that requests are collecting.
   */
  memoryUse(): Record<"connections" | "reads", number> {
    return { connections: this.context.connections.bytes, reads: this.context.reads.bytes };
  }

  /**
   * Serves `api` at this address. With port 0, the system chooses a free one.
   * @throws the system's error if the address is not available
   */
  async listen(api: HttpApi, host: string, port: number): Promise<AddressInfo> {
    const { limits, connections, groups } = this.context;
    const server: Server = createServer({
      maxHeaderSize: limits.httpHeaderBytesMax,
      shouldUpgradeCallback: takesUpgrade,
    });
    server.headersTimeout = limits.httpHeadTimeoutMs;
    server.requestTimeout = limits.httpReceiveTimeoutMs;
    server.keepAliveTimeout = limits.httpIdleTimeoutMs;
    // Some clients ask before they send a body (`Expect: 100-continue`). Node.js would agree immediately. With these
    // listeners the API can first reject the request, for example for a missing permission or a body that is too large,
    // and body.ts agrees only when the body is needed.
    for (const event of ["request", "checkContinue", "checkExpectation"])
      server.on(event, (request: IncomingMessage, response: ServerResponse) => api.serve(request, response));
    server.on("upgrade", (request, socket, head) => {
      const response = responseToUpgrade(request, socket as Socket, head);
      if (response !== undefined) api.serve(request, response);
    });
    server.on("clientError", (error, socket) => answerBrokenRequest(error, socket as Socket, api, limits));
    connections.watch(server);
    // A client may half-close the connection right after its request. Node.js then discards the request, so one whose
    // start has been delayed, to batch it with others or because the node is busy, must begin or be refused before
    // Node.js handles the event.
    server.on("connection", (socket) =>
      socket.prependListener("end", () => {
        groups.beginAll();
        connections.of(socket)?.running?.waitNoLonger();
        groups.answerAll();
      }),
    );
    this.#secure?.(server);
    server.on("connection", requestQueue.accepted);
    server.listen({ host, port, backlog: LISTEN_BACKLOG });
    await once(server, "listening");
    this.#listeners.push(server);
    return server.address() as AddressInfo;
  }

  /**
   * Announces that the node will stop soon: its readiness check fails and each response closes its connection, so that
   * clients move to other nodes, but it still serves requests. Resolves when no request has begun for `quietMs`, or at
   * the latest after ten times as long. Health checks, and other requests that the metrics do not count, do not prolong
   * that wait. Aborting `takenBack` undoes the announcement.
   */
  leave(quietMs: number, takenBack?: AbortSignal): Promise<void> {
    return this.context.connections.leave(quietMs, takenBack);
  }

  /**
   * Rejects new requests, waits a limited time for running ones, fails those that remain, and then closes the
   * connections. WebSockets that are marked with `outlivesServer` stay open, and the callback `last`, which runs after
   * that, must close them.
   */
  async close(last?: () => Promise<void>): Promise<void> {
    const { limits, connections, groups } = this.context;
    groups.beginAll();
    await connections.drain(limits.httpStopGraceMs);
    connections.giveUp();
    await connections.drain(LAST_ANSWERS_MS);
    const closing = this.#listeners.splice(0).map((server) => {
      const closed = new Promise((resolve) => server.close(resolve));
      // Responses that have not been sent by now are cut off, because a client that does not read could delay the stop
      // forever.
      server.closeAllConnections();
      return closed;
    });
    connections.closeAll();
    await last?.();
    await Promise.all(closing);
  }
}
