/** One HTTP request and its answer. All handlers read the request and send their answer through this class. */
import { randomInt } from "node:crypto";
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { pipeline, type Readable } from "node:stream";
import { everyone, type AccessControl, type Caller, type TokenAdmin } from "@kvorum/core";
import type { Clock, Faults, Log, NodeApi, Primitives, Reply, limits } from "@kvorum/core";
import type { Connection, Connections } from "../../http/connections.js";
import { answerAndLinger } from "../../http/linger.js";
import type { NodeMetrics, Operation } from "../../observability/metrics/node-metrics.js";
import type { Origins } from "./origins.js";
import { PROBLEM_TYPE, ProblemError, problemDocument, problemKinds, retryAfterSeconds } from "./problem.js";
import type { Problem } from "./problem.js";
import type { RequestGroups } from "../../http/request-groups.js";
import type { Snapshots } from "./backups/snapshots.js";

/** The limits of the core's base/limits.ts. A node may have other values. */
export type DoorLimits = { readonly [Name in keyof typeof limits]: number };

/** What all handlers of an HTTP server use. */
export interface DoorContext {
  readonly node: NodeApi;
  readonly primitives: Primitives;
  readonly clock: Clock;
  readonly metrics: NodeMetrics;
  readonly limits: DoorLimits;
  readonly connections: Connections;
  readonly groups: RequestGroups;
  readonly origins: Origins;
  readonly access: AccessControl & TokenAdmin;
  readonly events: { open(exchange: Exchange): void };
  readonly log: Log;
  readonly faults: Faults;
  /** Whether each request gets a line in the log, at the level `debug`. */
  readonly logsRequests: boolean;
  /** Undefined if the storage engine cannot be backed up while it runs. */
  readonly snapshots: Snapshots | undefined;
}

/**
 * Answers up to this size need no memory of their own in the connection's budget: they use that of the request's
 * headers, which are not needed any more.
 */
const ANSWER_BYTES_FREE = 32 * 1024;

const NO_ROOM: Problem = {
  code: "overloaded",
  detail: "too many bytes of answers wait to be read here; try again, or another node",
  effect: "none",
};

/** Ids that are safe in a header and in a log. Others are replaced. */
const REQUEST_ID = /^[\w.:/+=-]{1,128}$/;
/** Another one in each process, so that ids of several nodes differ. */
const FIRST_ID = randomInt(2 ** 40).toString(36);
let nextId = 1;

/**
 * Writes to Node's response directly, because fastify would add a charset to stored content types, and they must be
 * returned unchanged.
 */
export class Exchange {
  /** Who sent the request. Handlers ask it which buckets an answer may show. */
  caller: Caller = everyone;
  /** `bucket/key`, if the request is about one: its errors begin with it. */
  subject: string | undefined;
  readonly #startedMs: number;
  /** The name of the request in the log: what the client sent as `X-Request-Id`, or a new one. */
  readonly id: string;
  #open = true;
  #asked = false;
  /** The bytes that this request uses of the connection's memory budget, for its body and for a large answer. */
  #heldBytes = 0;
  #awaitsContinue: boolean;

  /**
   * Runs `step` when the client has received the answers to its earlier requests on this connection. `operation` is the
   * request's name in the metrics.
   */
  static begin(
    door: DoorContext,
    operation: Operation | undefined,
    request: IncomingMessage,
    response: ServerResponse,
    step: (exchange: Exchange) => void,
  ): void {
    const connection = door.connections.of(request.socket);
    connection?.take(() => {
      const exchange = new Exchange(door, operation, request, response, connection);
      const run = (): void => exchange.run(() => step(exchange));
      if (exchange.#isForKey) door.groups.begin(run);
      else run();
    });
  }

  /** `operation` is undefined for requests that are not measured. */
  private constructor(
    readonly door: DoorContext,
    readonly operation: Operation | undefined,
    readonly request: IncomingMessage,
    readonly response: ServerResponse,
    readonly connection: Connection,
  ) {
    this.#startedMs = door.clock.monotonicMs();
    this.#awaitsContinue = request.headers.expect?.toLowerCase() === "100-continue";
    door.connections.requests++;
    if (operation !== undefined) door.connections.askedAtMs = this.#startedMs;
    const given = request.headers["x-request-id"];
    this.id = typeof given === "string" && REQUEST_ID.test(given) ? given : `${FIRST_ID}-${(nextId++).toString(36)}`;
    if (this.id === given) response.setHeader("X-Request-Id", given);
  }

  get #isForKey(): boolean {
    const { operation } = this;
    return operation === "get" || operation === "put" || operation === "patch" || operation === "delete";
  }

  /** Whether the request is not answered yet. */
  get open(): boolean {
    return this.#open;
  }

  /**
   * Runs a part of a handler. A {@link ProblemError} becomes the answer. Any other error is a bug: it is logged, and
   * the answer is 500.
   */
  run(step: () => void): void {
    try {
      step();
    } catch (error) {
      if (error instanceof ProblemError) return this.fail(error.problem);
      const { method, url } = this.request;
      const about = { requestId: this.id, method, url, why: stackOf(error) };
      const id = this.door.faults.report("request-failed", "request failed", about);
      const detail = `the node made a mistake; its log tells more, at ${id}`;
      this.fail({ code: "internal", detail, effect: this.#asked ? "unknown" : "none" });
    }
  }

  /** Calls the node. If that fails, the failure is the answer; otherwise `answer` receives the result. */
  ask<T>(question: (reply: Reply<T>) => void, answer: (value: T) => void): void {
    if (this.#isForKey) this.door.groups.running++;
    this.#asked = true;
    question((outcome) => {
      if (outcome.ok) this.run(() => answer(outcome.value));
      else this.fail(outcome.failure);
    });
  }

  /** Counts received bytes of the body as used memory, until the request is answered. */
  received(bytes: number): void {
    if (!this.connection.received(bytes)) {
      const detail = "too many bytes of requests and answers are in flight here; try again, or another node";
      throw new ProblemError("overloaded", detail);
    }
    this.#heldBytes += bytes;
  }

  /** Tells the client to send its body, if it asked first (`Expect: 100-continue`). */
  proceed(): void {
    if (!this.#awaitsContinue) return;
    this.#awaitsContinue = false;
    this.response.writeContinue();
  }

  /** Answers with a JSON document. Caches must not store it, because its content may change at any time. */
  json(status: number, value: unknown): void {
    const headers = { "Content-Type": "application/json", "Cache-Control": "no-store" };
    this.send(status, headers, Buffer.from(JSON.stringify(value)));
  }

  fail(problem: Problem, headers: OutgoingHttpHeaders = {}): void {
    const { subject } = this;
    const isNamed = subject === undefined || problem.detail.startsWith(subject);
    const named = isNamed ? problem : { ...problem, detail: `${subject}: ${problem.detail}` };
    const body = Buffer.from(JSON.stringify(problemDocument(named, this.request.method)));
    const retryAfter = retryAfterSeconds(problem);
    const always = { "Content-Type": PROBLEM_TYPE, "Cache-Control": "no-store", "X-Request-Id": this.id };
    const all: OutgoingHttpHeaders = { ...always, ...headers };
    if (retryAfter !== undefined) all["Retry-After"] = retryAfter;
    if (problem.code === "unauthorized") all["WWW-Authenticate"] = 'Bearer realm="kvorum"';
    this.send(problemKinds[problem.code].status, all, body, problem.code);
  }

  /**
   * Answers with a status, headers and a body. The content length is added to `headers`. `body` is undefined only for a
   * status that never has one.
   */
  send(status: number, headers: OutgoingHttpHeaders, body: Uint8Array | undefined, result = "ok"): void {
    if (!this.#open) return;
    const { request, response, door } = this;
    if (body !== undefined) {
      if (body.length > ANSWER_BYTES_FREE && !this.#holdAnswer(body.length)) return this.fail(NO_ROOM);
      headers["Content-Length"] = body.length;
    }
    if (door.connections.isStopping || door.connections.isLeaving) headers["Connection"] = "close";
    if (this.#isStillTalking()) {
      answerAndLinger(request, response, { status, headers, body }, door.limits);
      return this.#close(result);
    }
    response.writeHead(status, headers);
    this.#open = false;
    const end = (): void => {
      response.end(body);
      this.#close(result);
    };
    if (this.#isForKey) door.groups.answer(end);
    else end();
  }

  #holdAnswer(bytes: number): boolean {
    if (!this.connection.account.take(bytes, this.door.clock.monotonicMs())) return false;
    this.#heldBytes += bytes;
    return true;
  }

  /**
   * Sends an answer that is too large for memory, as fast as the client reads it. Calls `done` at the end, also if the
   * client disconnects or stops reading.
   */
  stream(headers: OutgoingHttpHeaders, body: Readable, done: () => void): void {
    const { response, door } = this;
    if (!this.#open || response.destroyed) {
      this.abandon();
      return done();
    }
    response.writeHead(200, { ...headers, Connection: "close" });
    response.setTimeout(door.limits.httpReceiveTimeoutMs, () => response.destroy());
    pipeline(body, response, (error) => {
      this.#close(error === undefined || error === null ? "ok" : "aborted");
      done();
    });
  }

  /** The client disconnected before it sent the whole request, so no answer can reach it. */
  abandon(): void {
    if (this.#open) this.#close("aborted");
  }

  #close(result: string): void {
    this.#open = false;
    const { connections, metrics, clock } = this.door;
    connections.requests--;
    if (this.#asked && this.#isForKey) this.door.groups.running--;

    this.connection.answered(this.response, this.#heldBytes);
    const ms = clock.monotonicMs() - this.#startedMs;
    if (this.operation !== undefined) metrics.observe(this.operation, result, ms / 1000);
    if (this.door.logsRequests) this.#log(result, ms);
  }

  #log(result: string, ms: number): void {
    const { method, url, socket } = this.request;
    const { statusCode: status } = this.response;
    const about = { requestId: this.id, method, url, status, result, ms: Math.round(ms * 10) / 10 };
    this.door.log("debug", "request", { ...about, from: socket.remoteAddress });
  }

  /** Whether the client is still sending a body that we will not read, or is waiting for permission to send it. */
  #isStillTalking(): boolean {
    const { complete, headers } = this.request;
    if (complete) return false;
    if (this.#awaitsContinue || headers["transfer-encoding"] !== undefined) return true;
    return Number(headers["content-length"] ?? 0) > this.door.limits.valueBytesMax;
  }
}

function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
