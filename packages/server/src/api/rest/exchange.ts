/**
 * One request of the REST API and its response. All handlers read the request and send their response through this
 * class.
 */
import type { OutgoingHttpHeaders } from "node:http";
import {
  everyone,
  parseDuration,
  refusalOf,
  refusalText,
  withoutPause,
  type AccessControl,
  type Caller,
  type Keys,
  type Needs,
  type TokenAdmin,
} from "@kvorum/core";
import type { Got, NodeApi, Primitives, Reply } from "@kvorum/core";
import type { HttpContext } from "../../network/http/context.js";
import { HttpExchange } from "../../network/http/exchange.js";
import { joining, jsonPieces, type Pieces } from "../../values/json-pieces.js";
import type { LinkTransport } from "../../network/links/transport.js";
import type { WebClients } from "../websocket/web-clients.js";
import { NodeFailure } from "../../base/node-failure.js";
import { withPauses } from "../../base/pacing.js";
import type { OwnResources } from "../../observability/memory-report.js";
import type { NodeMetrics } from "../../observability/metrics/node-metrics.js";
import type { Catalog } from "../../dynamodb/catalog/catalog.js";
import type { Stated } from "../../dynamodb/catalog/unprovided.js";
import type { Snapshots } from "../../backups/node/snapshot-port.js";
import { problemAnswer, ProblemError, type Problem } from "./problem.js";
import { parseTarget } from "./target.js";
import type { TableDefinition } from "../../dynamodb/model/tables/definition.js";
import { withWeakTagNamed } from "./keys/conditions.js";
import type { UpdateAttempts } from "./keys/update-attempts.js";
import type { Saves } from "./conflicts/saves.js";

/** The REST API's access to the tables of the DynamoDB API. Its methods throw that API's errors (`DynamoError`). */
export interface Tables {
  readonly catalog: Pick<Catalog, "ofBucket" | "find" | "all">;
  readonly stated: Stated;
  /**
   * Gives access to the items of the table `name`. It throws if there is no such table, or if the request's caller
   * lacks the permissions that `operation` needs on it.
   */
  open(exchange: Exchange, name: string, operation: "Scan" | "PutItem"): TableItems;
  restored(exchange: Exchange, name: string): RestoredTable;
}

/** The steps with which `kvorum restore --table` restores a DynamoDB table. Each checks the caller's permissions. */
export interface RestoredTable {
  describe(): Promise<object>;
  define(definition: TableDefinition): Promise<object>;
  drop(): Promise<object>;
  put(versions: readonly { item: unknown; history?: string | undefined }[], ifAbsent: boolean): Promise<object>;
  delete(key: unknown): Promise<object>;
}

export interface TableItems {
  scan(after: unknown): Promise<{ readonly Items: readonly unknown[]; readonly LastEvaluatedKey?: object }>;
  put(item: unknown): Promise<unknown>;
  /**
   * A string that is equal for items with the same primary key, by which the writes of one key are kept in order.
   * Undefined if the item has no valid key.
   */
  identityOf(item: unknown): string | undefined;
}

/** The node and the services that all handlers of the REST API use. */
export interface RestContext extends HttpContext {
  readonly node: NodeApi;
  readonly metrics: NodeMetrics;
  readonly primitives: Primitives;
  readonly access: AccessControl & TokenAdmin;
  /** The watch requests whose event streams are open. Their number is limited. */
  readonly watching: Set<Exchange>;
  readonly updateAttempts: UpdateAttempts;
  readonly writeBacks: {
    afterWrite(exchange: Exchange, id: Uint8Array, got: Got, timeoutMs: number): Promise<void> | undefined;
    afterRead(exchange: Exchange, id: Uint8Array, got: Got): void;
  };
  readonly saves: Saves;
  /** Builds the OpenAPI document. */
  describe(): object;
  readonly events: { open(exchange: Exchange): void };
  /** Takes the snapshots for backups. Undefined if the storage engine cannot be backed up while it runs. */
  readonly snapshots: Snapshots | undefined;
  readonly tables?: Tables | undefined;
  readonly linkTransport?: LinkTransport | undefined;
  readonly webClients?: WebClients | undefined;
  readonly resources?: (() => OwnResources) | undefined;
}

/**
 * The operations whose errors may advise a retry with the same `Idempotency-Key`. The advice is given if a write has
 * missed its quorum and may still take effect. A batch accepts that header too, but is not listed, because it reports a
 * missed quorum in the result of each operation.
 */
const WITH_IDEMPOTENCY_KEY: readonly Exchange["operation"][] = ["put", "patch", "delete", "transaction"];

/**
 * How many large responses may be serialized in steps at once, with pauses for other requests. Each keeps its values on
 * the heap while it pauses, so further ones are serialized without a pause.
 */
const PAUSING_ANSWERS_MAX = 2;
let pausingAnswers = 0;

export class Exchange extends HttpExchange<RestContext> {
  /**
   * Who sent the request, with their permissions. Handlers use it to decide, for example, which buckets a response may
   * show.
   */
  caller: Caller = everyone;
  /**
   * The bucket and key that the request is about, as text for people. The handlers of `/v1/kv/:bucket/:key` set it, and
   * the request's error messages then begin with it.
   */
  subject: string | undefined;

  /**
   * The request's `timeout` parameter in milliseconds, or the default if it is missing or malformed. It is not rejected
   * here, because the request queue needs it before the route has validated the parameters.
   */
  override get timeoutMs(): number {
    const { query } = parseTarget(this.request.url as string);
    const text = (/(?:^|&)timeout=([^&]*)/.exec(query)?.[1] ?? "").replace(/\+|%20/g, " ");
    return /^\d+$/.test(text) ? Number(text) : (parseDuration(text) ?? super.timeoutMs);
  }

  override afterBody(step: () => void): void {
    this.unlessLate(this.api.node, step);
  }

  /**
   * Runs `question`, a call to the node. If that fails, the error is sent as the response; otherwise `answer` receives
   * the result.
   */
  ask<T>(question: (reply: Reply<T>) => void, answer: (value: T) => void): void {
    this.asking();
    question((outcome) => {
      if (outcome.ok) this.run(() => answer(outcome.value));
      else this.fail(outcome.failure);
    });
  }

  /** Waits for `result`, and passes its value to `answer`. If it rejects, the client gets an error response. */
  awaits<T>(result: Promise<T>, answer: (value: T) => void): void {
    this.asking();
    result.then(
      (value) => this.run(() => answer(value)),
      (error: unknown) => (error instanceof NodeFailure ? this.fail(error.problem) : this.caught(error)),
    );
  }

  /**
   * Requires a permission that the route does not declare, because it depends on the request's parameters or on the
   * table that it names. `path` is the route's path, for the log of denials.
   * @throws ProblemError if the caller lacks the permission
   */
  needs(needs: Needs, bucket: string, path: string, keys?: Keys): void {
    const why = refusalOf(this.caller, needs, bucket, keys);
    if (why === undefined) return;
    const { method, socket } = this.request;
    this.api.access.denied({ door: "http", by: this.caller.name, from: socket.remoteAddress, method, path, why });
    throw new ProblemError(why, refusalText(why, needs, this.caller));
  }

  /** Responds with a JSON document. Caches must not store it, because its content may change at any time. */
  json(status: number, value: unknown): void {
    this.sendPieces(status, jsonPieces(value));
  }

  sendPieces(
    status: number,
    pieces: Pieces,
    headers: OutgoingHttpHeaders = { "Content-Type": "application/json", "Cache-Control": "no-store" },
  ): void {
    const bytesMax = Math.max(this.api.limits.httpBytesMax, this.api.limits.httpOverdraftBytesMax);
    const end = (body: Uint8Array | undefined): void => {
      if (body !== undefined) return this.send(status, headers, body);
      const detail = `the response is above ${bytesMax} bytes as JSON; read a key with siblings=newest, or with the client`;
      this.fail({ code: "too-large", detail, effect: "unknown" });
    };
    const steps = joining(pieces, bytesMax);
    const first = steps.next();
    if (first.done === true) return end(first.value);
    if (pausingAnswers === PAUSING_ANSWERS_MAX) return end(withoutPause(steps));
    pausingAnswers++;
    withPauses(steps)
      .finally(() => pausingAnswers--)
      .then(end)
      .catch((error: unknown) => this.caught(error));
  }

  fail(given: Problem, headers: OutgoingHttpHeaders = {}): void {
    const problem = withWeakTagNamed(given, this.request.headers["if-match"]);
    const { subject } = this;
    const isNamed = subject === undefined || problem.detail.startsWith(subject);
    const named = isNamed ? problem : { ...problem, detail: `${subject}: ${problem.detail}` };
    this.api.webClients?.noteRefusal(this.request, problem.detail);
    const takesKey = WITH_IDEMPOTENCY_KEY.includes(this.operation);
    const { status, headers: own, body } = problemAnswer(named, this.request.method, takesKey);
    this.send(status, { ...own, "X-Request-Id": this.id, ...headers }, body, problem.code);
  }

  tooLarge(size: string, bytesMax: number): string {
    if (this.request.url?.startsWith("/v1/queries/") === true)
      return `the limit for a query is ${bytesMax} bytes, and this one has ${size}`;
    return this.operation === "transaction" || this.operation === "batch"
      ? `the limit for a ${this.operation} as JSON is ${bytesMax} bytes, and this one has ${size}`
      : `the limit for a value is ${bytesMax} bytes, and this one has ${size}; store less under one key`;
  }

  protected answers(error: unknown): boolean {
    if (error instanceof ProblemError) this.fail(error.problem);
    return error instanceof ProblemError;
  }
}
