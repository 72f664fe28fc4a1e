/**
 * One HTTP request and its response: when the request may begin, how much memory it holds, and how it is logged and
 * counted in the metrics. Each API has a subclass.
 */
import { randomInt } from "node:crypto";
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { pipeline, type Readable } from "node:stream";
import { MEMORY_SHORT, type NodeApi, type Requester } from "@kvorum/core";
import type { Operation } from "../../observability/metrics/node-metrics.js";
import { isTooLate, requestQueue, WAITED_TOO_LONG, type Waiter } from "../../base/request-queue.js";
import type { Connection } from "./connections.js";
import type { HttpContext } from "./context.js";
import { answerAndLinger } from "./linger.js";
import type { CorsRules } from "./origins.js";
import { RequestReads, type ReadPlan } from "./reading.js";
import { OPEN_TO_PROXIES, refusalOfForwarded } from "./proxies.js";
import { Refusal, type HttpProblem } from "./refusal.js";
import { Reservation } from "./room.js";

export interface Arrival {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The operation's name in the metrics; undefined if the request is not counted there, like a health check. */
  readonly operation: Operation | undefined;
  /**
   * Whether the request is a plain read or write of one key or DynamoDB item, such as a get, put or delete. Such
   * requests are started together with others that arrive at about the same time, so that they share their messages to
   * other members, and their responses are sent together too (request-groups.ts).
   */
  readonly isGrouped: boolean;
}

/**
 * A response up to this size is not charged to the connection's memory budget. It uses the memory that was reserved for
 * the request's headers, which are no longer needed.
 */
const ANSWER_BYTES_FREE = 32 * 1024;

const NO_ROOM: HttpProblem = {
  code: "overloaded",
  detail: "too many bytes of responses are waiting to be read for this node's --memory; try again, or use another node",
  effect: "none",
};

const NO_TURN: HttpProblem = {
  code: "overloaded",
  detail: "this node works on too many large requests for its --memory; try again shortly, or ask another node",
  effect: "none",
};

const NO_TIME: HttpProblem = {
  code: "stopping",
  detail: "this node has stopped before the request was finished; ask another one",
  effect: "unknown",
};

/**
 * The request IDs that a client may choose: those that are safe in a header and in a log. The node replaces others with
 * an ID of its own.
 */
const REQUEST_ID = /^[\w.:/+=-]{1,128}$/;
/** The prefix of generated request IDs. It is random for each process, so that the IDs of different nodes differ. */
const FIRST_ID = randomInt(2 ** 40).toString(36);
let nextId = 1;

/**
 * Creates the exchange for a request, and runs its handler `step`. The handler waits until the responses to earlier
 * requests on this connection have been sent. A plain read or write of one key (`isGrouped`) then waits briefly to
 * start together with others. Finally, it may wait in the request queue, which limits how many requests begin in one
 * turn of the event loop.
 */
export function begin<Api extends HttpContext, Exchange extends HttpExchange>(
  Kind: new (api: Api, arrival: Arrival, connection: Connection) => Exchange,
  api: Api,
  arrival: Arrival,
  step: (exchange: Exchange) => void,
): void {
  const connection = api.connections.of(arrival.request.socket);
  connection?.take(() => {
    const exchange = new Kind(api, arrival, connection);
    const run = (): void => exchange.enter(() => step(exchange));
    if (arrival.isGrouped) api.groups.begin(run);
    else run();
  });
}

export abstract class HttpExchange<Api extends HttpContext = HttpContext> implements Waiter {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly operation: Operation | undefined;
  readonly #isGrouped: boolean;
  readonly #startedMs: number;
  /**
   * The request's ID in the log: what the client sent as `X-Request-Id` if that is safe to log, or else a generated
   * one.
   */
  readonly id: string;
  /**
   * How long the request has waited before its handler could do its work: in the process's queue of requests, and in
   * further waits that the REST API adds here, such as that for cluster metadata. The REST API subtracts this time from
   * the request's timeout.
   */
  waitedMs = 0;
  /**
   * The request's handler, while it waits in the queue that limits how many requests begin in one turn of the event
   * loop.
   */
  #queued: (() => void) | undefined;
  #open = true;
  #asked = false;
  /** The bytes that this request uses of the connection's memory budget, for its body and for a large response. */
  #heldBytes = 0;
  #awaitsContinue: boolean;
  #reading: RequestReads | undefined;
  #turn: Reservation | undefined;
  #whenAnswered: (() => void)[] | undefined;

  constructor(
    readonly api: Api,
    { request, response, operation, isGrouped }: Arrival,
    readonly connection: Connection,
  ) {
    this.request = request;
    this.response = response;
    this.operation = operation;
    this.#isGrouped = isGrouped;
    this.#startedMs = api.clock.monotonicMs();
    this.#awaitsContinue = request.headers.expect?.toLowerCase() === "100-continue";
    api.connections.requests++;
    connection.running = this;
    if (operation !== undefined) api.connections.askedAtMs = this.#startedMs;
    const given = request.headers["x-request-id"];
    this.id = typeof given === "string" && REQUEST_ID.test(given) ? given : `${FIRST_ID}-${(nextId++).toString(36)}`;
    if (this.id === given) response.setHeader("X-Request-Id", given);
  }

  /** Responds with an error in the API's format. */
  abstract fail(problem: HttpProblem): void;

  /**
   * Returns the error message for a body that exceeds `bytesMax`. `size` is a text such as "2048 bytes", or "more" if
   * the length is not known.
   */
  abstract tooLarge(size: string, bytesMax: number): string;

  /** If `error` is one that the API's handlers throw on purpose, sends it as the response and returns true. */
  protected abstract answers(error: unknown): boolean;

  /** Whether the request still awaits its response. */
  get open(): boolean {
    return this.#open;
  }

  /**
   * The request's timeout. A request that has used up too much of it in the request queue is refused. This is the
   * node's default, which an API overrides if its clients can choose another.
   */
  get timeoutMs(): number {
    return this.api.limits.requestTimeoutMs;
  }

  get requester(): Requester {
    return { arrivedAtMs: this.#startedMs, hangup: this.connection.hangup };
  }

  /**
   * Runs `step`, the handler of a request that may write. A request that may have waited while this process was paused
   * could take effect long after the client's call has ended (I1142). So for such a request, the node first fetches the
   * cluster metadata that it has missed. It then refuses the request as `overloaded` if the client has disconnected, or
   * a bucket was deleted meanwhile.
   */
  unlessLate({ attempts }: Pick<NodeApi, "attempts">, step: () => void): void {
    let isWaiting = false;
    attempts.screenWrite(this.requester, (refusal) => {
      if (refusal?.ok === false) this.fail({ ...refusal.failure, code: "overloaded" });
      else if (isWaiting) this.run(step);
      else step();
    });
    isWaiting = true;
  }

  /**
   * Runs `step`, the rest of the handler of a request whose body arrived later than its headers. The REST API overrides
   * this to call {@link unlessLate} again, because the process may have been paused while the body was arriving.
   */
  afterBody(step: () => void): void {
    step();
  }

  /**
   * Runs the handler now, or after a wait in the queue that limits how many requests begin in one turn of the event
   * loop. A request that has waited too long there is refused as `overloaded` instead. Health checks and other requests
   * that the metrics do not count skip that queue.
   */
  enter(handler: () => void): void {
    if (this.operation === undefined || requestQueue.pass()) return this.run(handler);
    this.#queued = handler;
    requestQueue.add(this);
  }

  isLate(): boolean {
    return isTooLate(this.api.clock.monotonicMs() - this.#startedMs, this.timeoutMs);
  }

  proceed(isRefused = this.isLate()): void {
    const handler = this.#queued;
    this.#queued = undefined;
    if (handler === undefined || !this.#open) return;
    if (this.request.socket.destroyed) return this.abandon();
    this.waitedMs = Math.floor(this.api.clock.monotonicMs() - this.#startedMs);
    this.run(isRefused ? () => this.fail(WAITED_TOO_LONG) : handler);
  }

  /**
   * Takes the request out of the request queue, because the client has half-closed the connection. Either the client
   * just has nothing more to send, and the request begins now, or it has given up. If the queue has been busy for a
   * while (`isBehind`), the second is likely, and the request is rejected.
   */
  waitNoLonger(): void {
    if (requestQueue.remove(this)) this.proceed(requestQueue.isBehind);
  }

  /** Runs a part of a handler, and turns an error that it throws into the response. */
  run(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.caught(error);
    }
  }

  /**
   * Responds to an error that a handler has thrown. One that is neither a {@link Refusal} nor the API's own is a bug:
   * it is logged, and the status is 500.
   */
  caught(error: unknown): void {
    if (error instanceof Refusal) return this.fail(error.problem);
    if (this.answers(error)) return;
    const { method, url } = this.request;
    const about = { requestId: this.id, method, url, op: this.operation, why: stackOf(error) };
    const id = this.api.faults.report("request-failed", "request failed", about);
    const detail = `an internal error occurred; search the node's log for ${id}`;
    this.fail({ code: "internal", detail, effect: this.#asked ? "unknown" : "none" });
  }

  /**
   * Applies the rules for browsers and proxies. It throws `forbidden` for a web page or a host name that is not allowed
   * (I120). It also does so for a request through a proxy if the node accepts none, except on the routes in
   * {@link OPEN_TO_PROXIES}. It responds to the CORS preflights of allowed pages. Returns true if the request still
   * needs a response. `route` is the path of the route that it matched.
   */
  admitsPage(route: string, cors: CorsRules): boolean {
    const { origins } = this.api;
    const { method, headers } = this.request;
    const forPage = origins.answerHeadersFor(headers.origin, cors);
    // These CORS headers allow the page to read the response. They are set on the response object, so that they are
    // also sent with errors.
    if (forPage !== undefined)
      for (const [name, value] of Object.entries(forPage)) this.response.setHeader(name, value as string);
    const isGuarded = origins.allowsProxies() || OPEN_TO_PROXIES.test(route);
    const refusal = (isGuarded ? undefined : refusalOfForwarded(this.request)) ?? origins.refusalOf(headers, route);
    if (refusal !== undefined) throw new Refusal("forbidden", refusal);
    const preflight = origins.preflightHeadersFor(method, headers, cors);
    if (preflight !== undefined) this.send(204, preflight, undefined);
    return preflight === undefined;
  }

  refuseIfStopping(): void {
    if (this.api.connections.isStopping) throw new Refusal("stopping", "this node is stopping; ask another one");
  }

  /**
   * Calls `run` when the request has its response or is abandoned. For a streamed response, that is when the stream
   * ends.
   */
  whenAnswered(run: () => void): void {
    if (this.#open) (this.#whenAnswered ??= []).push(run);
    else run();
  }

  /**
   * Call this before passing the request to the node. From then on it may have taken effect. So an internal error, or a
   * lack of memory for the response, is then reported with the effect `unknown` instead of `none`.
   */
  asking(): void {
    if (this.#isGrouped && !this.#asked) this.api.groups.running++;
    this.#asked = true;
  }

  /**
   * Counts received bytes of the body as used memory, until the response is sent. Throws `overloaded` if they do not
   * fit.
   */
  received(bytes: number): void {
    if (!this.connection.received(bytes)) {
      const detail =
        "too many bytes of requests and responses are in flight for this node's --memory; try again, or use " +
        "another node";
      throw new Refusal("overloaded", detail);
    }
    this.#heldBytes += bytes;
  }

  /**
   * Runs `step`, which processes a body of `bytes` bytes, once there is memory for that, or else responds with
   * `overloaded`. While it is parsed and sent to the owners, a body takes several times its size, so only a few bodies
   * above `valueBytesMax` are processed at once (I490), and the others wait. A smaller body never waits. With or
   * without a wait, all but the smallest bodies are refused while the whole process is near its memory limit.
   */
  inTurn(bytes: number, step: () => void): void {
    const { bodies, limits } = this.api;
    if (bytes <= limits.valueBytesMax) return this.#runIfAdmitted(bytes, step);
    // The DynamoDB API may call this twice for a compressed body, before and after it inflates that. The second
    // reservation replaces the first.
    this.#turn?.release();
    this.#turn = new Reservation(bodies, {
      wantedBytes: () => bytes,
      decided: (isAdmitted) => {
        if (this.request.socket.destroyed) this.abandon();
        else if (isAdmitted) this.#runIfAdmitted(bytes, step);
        else this.fail(NO_TURN);
      },
    });
    this.#turn.apply(limits.httpBodyWaitMs);
  }

  #runIfAdmitted(bytes: number, step: () => void): void {
    if (this.api.memoryGauge?.admits(bytes) === false) this.fail({ ...MEMORY_SHORT.failure, code: "overloaded" });
    else this.run(step);
  }

  /**
   * For a request that reads many values: returns the object that reserves memory for them, and says when each read may
   * begin. The memory is released when the response is sent. Call this at most once for a request, because only the
   * last reservation is released.
   */
  reading(plan: ReadPlan): RequestReads {
    this.#reading = new RequestReads(this.api.reads, plan, () => this.#open && !this.request.socket.destroyed);
    return this.#reading;
  }

  /** Tells the client to send its body, if it asked first (`Expect: 100-continue`). */
  askForBody(): void {
    if (!this.#awaitsContinue) return;
    this.#awaitsContinue = false;
    this.response.writeContinue();
  }

  /**
   * Sends the response, and adds the length of `body`, if there is one, to `headers`. `result` is the outcome's name in
   * the metrics and the log. If a large body does not fit into the memory limit for HTTP connections, the client gets
   * the error `overloaded` instead. Does nothing if the request has its response already.
   */
  send(status: number, headers: OutgoingHttpHeaders, body: Uint8Array | undefined, result = "ok"): void {
    if (!this.#open) return;
    const { request, response, api } = this;
    if (body !== undefined) {
      if (body.length > ANSWER_BYTES_FREE && !this.#holdAnswer(body.length))
        return this.fail(this.#asked ? { ...NO_ROOM, effect: "unknown" } : NO_ROOM);
      headers["Content-Length"] = body.length;
    }
    if (api.connections.isStopping || api.connections.isLeaving) headers["Connection"] = "close";
    if (this.#isStillTalking()) {
      answerAndLinger(request, response, { status, headers, body }, api.limits);
      return this.#close(result);
    }
    response.writeHead(status, headers);
    this.#open = false;
    const end = (): void => {
      this.connection.write(response, body);
      this.#close(result);
    };
    if (this.#isGrouped) api.groups.answer(end);
    else end();
  }

  #holdAnswer(bytes: number): boolean {
    if (!this.connection.account.take(bytes, this.api.clock.monotonicMs())) return false;
    this.#heldBytes += bytes;
    return true;
  }

  /**
   * Streams a response, such as a backup or an endless stream of events, as fast as the client reads it. Calls `done`
   * at the end, also if the client disconnects, or if nothing could be sent for `httpReceiveTimeoutMs`.
   */
  stream(headers: OutgoingHttpHeaders, body: Readable, done: () => void): void {
    const { response, api } = this;
    if (!this.#open || response.destroyed) {
      this.abandon();
      return done();
    }
    response.writeHead(200, { ...headers, Connection: "close" });
    response.setTimeout(api.limits.httpReceiveTimeoutMs, () => response.destroy());
    pipeline(body, response, (error) => {
      this.#close(error === undefined || error === null ? "ok" : "aborted");
      done();
    });
  }

  /** Ends this exchange after a WebSocket has taken over the connection, and has sent the response (101) itself. */
  upgraded(): void {
    this.response.detachSocket(this.request.socket);
    this.response.statusCode = 101;
    this.connection.isUpgraded = true;
    // No further HTTP request will arrive, so the memory that was reserved for headers is released.
    this.connection.account.release(this.api.limits.httpHeaderBytesMax);
    this.#close("ok");
  }

  /**
   * Fails the request because the node is stopping and cannot wait for it any longer. If the response has already
   * begun, no error can be sent, and closing the connection cuts it off.
   */
  giveUp(): void {
    if (!this.response.headersSent) this.fail(NO_TIME);
  }

  /** Ends the exchange without a response, because the client has disconnected. */
  abandon(): void {
    if (this.#open) this.#close("aborted");
  }

  #close(result: string): void {
    this.#open = false;
    const { connections, metrics, clock } = this.api;
    connections.requests--;
    this.#reading?.end();
    this.#turn?.release();
    if (this.#asked && this.#isGrouped) this.api.groups.running--;

    this.connection.answered(this.response, this.#heldBytes);
    const ms = clock.monotonicMs() - this.#startedMs;
    if (this.operation !== undefined) metrics.observe(this.operation, result, ms / 1000);
    if (this.api.logsRequests) this.#log(result, ms);
    if (this.#whenAnswered !== undefined) for (const run of this.#whenAnswered.splice(0)) run();
  }

  #log(result: string, ms: number): void {
    const { method, url, socket } = this.request;
    const { statusCode: status } = this.response;
    const about = { requestId: this.id, method, url, op: this.operation, status, result, ms: Math.round(ms * 10) / 10 };
    this.api.log("debug", "request", { ...about, from: socket.remoteAddress });
  }

  /**
   * Whether the client may still send so much of its body that the connection cannot be reused after a response now.
   * That is so if the request is incomplete, and its body is chunked or larger than `valueBytesMax`, or if the client
   * is waiting for permission to send it (`Expect: 100-continue`).
   */
  #isStillTalking(): boolean {
    const { complete, headers } = this.request;
    if (complete) return false;
    if (this.#awaitsContinue || headers["transfer-encoding"] !== undefined) return true;
    return Number(headers["content-length"] ?? 0) > this.api.limits.valueBytesMax;
  }
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
