/** `POST /v1/transactions`: operations on keys of consistent buckets, all or nothing. */
import {
  entityTag,
  fail,
  findBucketMeant,
  refusalOfTransaction,
  refusalOfValues,
  workOfTransaction,
} from "@kvorum/core";
import type { Steps, Operation, OperationResult, Reply, Transacted } from "@kvorum/core";
import type { z } from "zod";
import { NO_ROOM_TO_READ, type Turn } from "../../../network/http/reading.js";
import { matchOf, withWeakTagNamed } from "../keys/conditions.js";
import { valueDocument } from "../../../values/value-document.js";
import type { Exchange } from "../exchange.js";
import { checkDocument, readInSteps } from "../json-body.js";
import { refuseSave } from "../keys/document-writes.js";
import { operationsIn, refuseHeadersOfOneKey, valueIn } from "../keys/operation-body.js";
import { secondsOf } from "../lifetimes.js";
import { oneOf, timeoutOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Target } from "../target.js";
import { inTurn } from "../user-share.js";
import { transactionOperation } from "./schemas.js";
import { attemptOf, idempotencyKeyOf, writerOf } from "../keys/write-headers.js";

const PATH = "/v1/transactions";

export function transact(exchange: Exchange, { query }: Target): void {
  const { caller, api, request } = exchange;
  const timeoutMs = timeoutOf(exchange, query);
  const reservation = query.has("reserve") ? oneOf(query, "reserve", ["make", "use", "remake"], "make") : undefined;
  const idempotencyKey = idempotencyKeyOf(request.headers["idempotency-key"], api.limits);
  const maybeRetry = attemptOf(request.headers["kvorum-attempt"]) !== 1;
  const writer = writerOf(exchange);
  refuseHeadersOfOneKey(request.headers);
  const read = (body: Uint8Array): Steps<SentOperation[]> => transactionIn(body, api.limits.transactionKeysMax);
  // The body may be twice as large as a transaction's frame in the peer protocol, because base64 and JSON's escapes
  // make values longer.
  readInSteps(exchange, 2 * api.limits.clientFrameBytesMax, read, (operations) => {
    authorize(exchange, operations);
    const tooLarge = refusalOfValues(caller, operations);
    if (tooLarge?.ok === false) return exchange.fail(tooLarge.failure);
    const command = api.node.names.transaction(caller.name, {
      kind: "transact",
      operations,
      idempotencyKey,
      writer,
      reservation,
    });
    const run = (leftMs: number, reply: Reply<Transacted>): void =>
      api.node.transact(command, { via: "http", timeoutMs: leftMs, maybeRetry }, (outcome) => {
        if (outcome.ok || outcome.failure.code !== "kind-fixed") reply(outcome);
        else refuseKind(exchange, operations, outcome.failure.detail, leftMs, reply);
      });
    exchange.ask<Transacted>(
      (reply) =>
        inTurn(exchange, workOfTransaction(operations), timeoutMs, reply, (leftMs, done) =>
          withMemory(exchange, operations, leftMs, run, done),
        ),
      (transacted) => answer(exchange, operations, transacted),
    );
  });
}

/**
 * Runs a transaction once memory is reserved for the values that its `get` operations may return. It fails if that
 * memory does not become free in time.
 */
function withMemory(
  exchange: Exchange,
  operations: readonly Operation[],
  timeoutMs: number,
  run: (leftMs: number, reply: Reply<Transacted>) => void,
  reply: Reply<Transacted>,
): void {
  const gets = operations.filter(({ op }) => op === "get");
  if (gets.length === 0) return run(timeoutMs, reply);
  const { clock, limits } = exchange.api;
  const deadlineAtMs = clock.monotonicMs() + timeoutMs;
  const reading = exchange.reading({
    source: `${gets.length} of ${gets[0]?.bucket.slice(0, 256)}`,
    count: 1,
    eachBytesMax: Math.min(gets.length * limits.valueBytesMax, limits.transactionBytesMax),
    answerBytesMax: Infinity,
    deadlineAtMs,
  });
  const ended: Reply<Transacted> = (outcome) => {
    if (outcome.ok && outcome.value.failed.length === 0)
      reading.got(outcome.value.results.reduce((sum, { value }) => sum + (value?.length ?? 0), 0));
    reply(outcome);
  };
  const begin = (turn: Turn): void => {
    if (turn === "go") run(Math.max(1, Math.ceil(deadlineAtMs - clock.monotonicMs())), ended);
    else reply({ ok: false, failure: NO_ROOM_TO_READ });
  };
  reading
    .turn()
    .then(begin)
    .catch((error: unknown) => exchange.caught(error));
}

function* transactionIn(body: Uint8Array, most: number): Steps<SentOperation[]> {
  const operations = yield* operationsIn(body);
  if (operations.length > most)
    throw new ProblemError("bad-parameter", `a transaction has 1-${most} operations, not ${operations.length}`);
  const checked: SentOperation[] = [];
  for (const [index, document] of operations.entries()) {
    yield;
    try {
      checked.push(operationOf(checkDocument(transactionOperation, document)));
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error;
      throw new ProblemError(error.problem.code, `operation ${index}: ${error.message}`);
    }
  }
  return checked;
}

/**
 * An operation of a transaction, with its condition `ifMatch` as the client sent it, which an error message may have to
 * quote.
 */
type SentOperation = Operation & { readonly ifMatch: string | undefined };

function operationOf(document: z.infer<typeof transactionOperation>): SentOperation {
  const { op, bucket, key, sort, ifMatch, ifAbsent, expires: expiresAtMs } = document;
  const ttlSeconds = secondsOf(document.ttl);
  const { value, contentType } = valueIn(document);
  refuseSave(contentType);
  const ifVersion = ifMatch === undefined ? undefined : versionIn(ifMatch);
  return { op, bucket, key, sort, ifMatch, ifVersion, ifAbsent, value, contentType, ttlSeconds, expiresAtMs };
}

function versionIn(ifMatch: string): string {
  const versions = matchOf("ifMatch", ifMatch);
  if (versions === "any") return "*";
  if (versions.length > 1) throw new ProblemError("bad-parameter", "in a transaction, ifMatch is * or one entity tag");
  // A weak tag (`W/"…"`), which `matchOf` has dropped, and the quoted tag "*", which is not the wildcard, must match no
  // value. They become the empty version, which no value has, so that the condition fails.
  return versions.find((version) => version !== "*") ?? "";
}

function authorize({ caller, api, request }: Exchange, operations: readonly Operation[]): void {
  const refused = refusalOfTransaction(caller, operations);
  if (refused === undefined) return;
  const { code: why, detail } = refused;
  const from = request.socket.remoteAddress;
  api.access.denied({ door: "http", by: caller.name, from, method: request.method, path: PATH, why });
  throw new ProblemError(why, detail);
}

/**
 * Fails a transaction that names a bucket which is not strongly consistent. That is a mistake in the request, so it
 * gets 400, as `If-Match` does in such a bucket. The node's own error, `kind-fixed`, would give 409, which invites a
 * retry.
 *
 * The node's `detail` advises making the bucket consistent. If the name is a DynamoDB table's, that would only create
 * an empty bucket of the same name, so the error then points to the DynamoDB API's transactions instead.
 */
function refuseKind(
  { api }: Exchange,
  operations: readonly Operation[],
  detail: string,
  timeoutMs: number,
  reply: Reply<never>,
): void {
  const index = operations.findIndex(({ bucket }) => api.node.bucketConfig(bucket).consistency !== "consistent");
  const bucket = operations[index]?.bucket;
  const tableBucket = bucket && api.tables?.catalog.find(bucket)?.bucket;
  findBucketMeant(api.node, { bucket, tableBucket }, timeoutMs, (meant) => {
    const ofTable =
      `operation ${index}: ${bucket} is a table, not a bucket: use TransactWriteItems or TransactGetItems in the ` +
      "DynamoDB API";
    reply(fail("bad-parameter", meant.ok && meant.value !== bucket ? ofTable : detail));
  });
}

function answer(exchange: Exchange, operations: readonly SentOperation[], { failed, results }: Transacted): void {
  if (failed.length === 0) return exchange.json(200, { results: results.map(resultDocument) });
  const which = failed.length === 1 ? "condition of operation" : "conditions of operations";
  const detail = `the ${which} ${failed.join(", ")} failed, so nothing was written`;
  const weak = failed.map((at) => operations[at]?.ifMatch).find((tag) => tag?.includes("W/"));
  exchange.fail(withWeakTagNamed({ code: "condition-failed", detail, effect: "none", failed }, weak));
}

function resultDocument({ version, expiresAtMs: expires, value }: OperationResult): object {
  return { etag: version && entityTag(version), expires, ...(value && valueDocument(value)) };
}
