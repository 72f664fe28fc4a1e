/** One HTTP request and its answer: its turn, its memory, its line in the log and in the metrics. Each API extends it. */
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
  /** The request's name in the metrics; undefined if it is not measured. */
  readonly operation: Operation | undefined;
  /** Whether it is about one key, and so begins and is answered with others (request-groups.ts). */
  readonly isGrouped: boolean;
}

/**
 * Answers up to this size need no memory of their own in the connection's budget: they use that of the request's
 * headers, which are not needed any more.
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

/** Ids that are safe in a header and in a log. Others are replaced. */
const REQUEST_ID = /^[\w.:/+=-]{1,128}$/;
/** Another one in each process, so that ids of several nodes differ. */
const FIRST_ID = randomInt(2 ** 40).toString(36);
let nextId = 1;

/** Runs `step` when the client has received the answers to its earlier requests on this connection, and the node has time for it. */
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
  /** The name of the request in the log: what the client sent as `X-Request-Id`, or a new one. */
  readonly id: string;
  /** The part of its timeout that has passed before its handler began. */
  waitedMs = 0;
  /** The handler, while the request is in the request queue. */
  #queued: (() => void) | undefined;
  #open = true;
  #asked = false;
  /** The bytes that this request uses of the connection's memory budget, for its body and for a large answer. */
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

  /** Answers with an error in the API's format. */
  abstract fail(problem: HttpProblem): void;

  /** Says that a body exceeds `bytesMax`. `size` is "so many bytes", or "more". */
  abstract tooLarge(size: string, bytesMax: number): string;

  /** Answers with the error if it is one that the API's handlers throw on purpose. */
  protected abstract answers(error: unknown): boolean;

  /** Whether the request is not answered yet. */
  get open(): boolean {
    return this.#open;
  }

  /** How long its client is willing to wait. */
  get timeoutMs(): number {
    return this.api.limits.requestTimeoutMs;
  }

  get requester(): Requester {
    return { arrivedAtMs: this.#startedMs, hangup: this.connection.hangup };
  }

  /** Runs `step` of a request that may write, unless its call may have ended while the process was paused (I1142). */
  unlessLate({ attempts }: Pick<NodeApi, "attempts">, step: () => void): void {
    let isWaiting = false;
    attempts.screenWrite(this.requester, (refusal) => {
      if (refusal?.ok === false) this.fail({ ...refusal.failure, code: "overloaded" });
      else if (isWaiting) this.run(step);
      else step();
    });
    isWaiting = true;
  }

  /** Runs `step`, which is the rest of a request whose body has arrived after its head. */
  afterBody(step: () => void): void {
    step();
  }

  /** Runs the handler now, or after a wait in the request queue. Health checks and other requests that are not measured never wait. */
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

  /** The client has closed its side: either it has nothing more to send, or it has given up. */
  waitNoLonger(): void {
    if (requestQueue.remove(this)) this.proceed(requestQueue.isBehind);
  }

  /** Runs a part of a handler. What it throws becomes the answer. */
  run(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.caught(error);
    }
  }

  /** An error that is neither a {@link Refusal} nor the API's own is a bug: it is logged, and the answer is 500. */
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
   * Refuses the requests of unknown web pages (I120), and answers a browser that asks whether a page may send one.
   * Returns whether the request is still to be answered. `route`: the path of its route.
   */
  admitsPage(route: string, cors: CorsRules): boolean {
    const { origins } = this.api;
    const { method, headers } = this.request;
    const forPage = origins.answerHeadersFor(headers.origin, cors);
    // These headers allow the page to read the answer. They are set on the response itself, so that they are also sent
    // with errors.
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

  /** Calls `run` when the request is answered or abandoned, or its stream has ended. */
  whenAnswered(run: () => void): void {
    if (this.#open) (this.#whenAnswered ??= []).push(run);
    else run();
  }

  /** Call this before the node is asked: from then on the request may have an effect. */
  asking(): void {
    if (this.#isGrouped && !this.#asked) this.api.groups.running++;
    this.#asked = true;
  }

  /** Counts received bytes of the body as used memory, until the request is answered. */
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
   * Runs `step`, which works on a body of so many bytes. Parsed and sent to the owners, a body takes several times its
   * size, so only a few large ones run at once (I490). A single value never waits.
   */
  inTurn(bytes: number, step: () => void): void {
    const { bodies, limits } = this.api;
    if (bytes <= limits.valueBytesMax) return this.#runIfAdmitted(bytes, step);
    // A compressed body has had a turn already.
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

  /** Counts the values that the request reads as used memory, until it is answered. A request calls this once at most. */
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
   * Answers with a status, headers and a body. The content length is added to `headers`. `body` is undefined only for a
   * status that never has one.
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
   * Sends an answer that is too large for memory, as fast as the client reads it. Calls `done` at the end, also if the
   * client disconnects or stops reading.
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

  /** Another protocol has answered the request, and keeps the connection. */
  upgraded(): void {
    this.response.detachSocket(this.request.socket);
    this.response.statusCode = 101;
    this.connection.isUpgraded = true;
    // No further head will come.
    this.connection.account.release(this.api.limits.httpHeaderBytesMax);
    this.#close("ok");
  }

  /** The node stops, and waits no longer for this request. An answer that has begun can only be cut off. */
  giveUp(): void {
    if (!this.response.headersSent) this.fail(NO_TIME);
  }

  /** The client disconnected before its request began, so no answer can reach it. */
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

  /** Whether the client is still sending a body that we will not read, or is waiting for permission to send it. */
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
