/** `POST /v1/transactions`: operations on keys of consistent buckets, all or nothing. */
import { fail, refusalOfTransaction, refusalTexts } from "@kvorum/core";
import type { Operation, OperationResult, Outcome, Transacted } from "@kvorum/core";
import { z } from "zod";
import { readBody } from "../../../http/body.js";
import { entityTag, versionIn } from "../keys/conditions.js";
import { ownKey } from "../credentials.js";
import { valueDocument } from "../keys/envelope.js";
import type { Exchange } from "../exchange.js";
import { checkDocument, readDocument } from "../json-body.js";
import { timeoutOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Route } from "../routes.js";
import { parseQuery, type Target } from "../target.js";
import { transactionOperation } from "./schemas.js";
import { guessedType, idempotencyKeyOf, isContentType, writerOf } from "../keys/write-headers.js";

const PATH = "/v1/transactions";
const EXAMPLE = '{"operations":[{"op":"get","bucket":"accounts","key":"ada"}]}';
/** The operations are checked one by one, so that an error names the first wrong one. */
const transactionBody = z.strictObject({ operations: z.array(z.unknown()) });
/** A condition in a header would be ignored, so it is refused. */
const CONDITION_HEADERS = ["if-match", "if-none-match"] as const;

export const transactionRoutes: readonly Route[] = [
  // The rights on the buckets are checked when the body has named them.
  { method: "POST", path: PATH, needs: "credential", operation: "transaction", handle: transact },
];

function transact(exchange: Exchange, target: Target): void {
  const { door, request } = exchange;
  const timeoutMs = timeoutOf(door, parseQuery(target.query, ["timeout"]));
  const key = idempotencyKeyOf(request.headers["idempotency-key"], door.limits);
  const idempotencyKey = key && ownKey(exchange, key);
  const writer = writerOf(request.headers["kvorum-writer"]);
  const header = CONDITION_HEADERS.find((name) => request.headers[name] !== undefined);
  if (header !== undefined)
    throw new ProblemError("bad-parameter", `${header} is for one key; give each operation its ifMatch or ifAbsent`);
  // Base64 and JSON's escapes make values longer.
  readBody(exchange, 2 * door.limits.clientFrameBytesMax, (body) => {
    const operations = operationsIn(body, door.limits.transactionKeysMax);
    authorize(exchange, operations);
    const command = { kind: "transact", operations, idempotencyKey, writer } as const;
    exchange.ask<Transacted>(
      (reply) => door.node.transact(command, { door: "http", timeoutMs }, (outcome) => reply(forHttp(outcome))),
      (transacted) => answer(exchange, transacted),
    );
  });
}

function operationsIn(body: Uint8Array, most: number): Operation[] {
  const { operations } = readDocument(transactionBody, body, EXAMPLE);
  if (operations.length > most)
    throw new ProblemError("bad-parameter", `a transaction has 1-${most} operations, not ${operations.length}`);
  return operations.map((document, index) => {
    try {
      return operationOf(checkDocument(transactionOperation, document));
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error;
      throw new ProblemError(error.problem.code, `operation ${index}: ${error.message}`);
    }
  });
}

function operationOf(document: z.infer<typeof transactionOperation>): Operation {
  const { op, bucket, key, ifMatch, ifAbsent, ttl: ttlSeconds } = document;
  const value = document.value === undefined ? undefined : bytesOf(document.value, document.encoding);
  const contentType = document.contentType ?? (value && guessedType(value));
  if (contentType !== undefined && !isContentType(contentType))
    throw new ProblemError("bad-parameter", "contentType consists of printable ASCII characters");
  const ifVersion = ifMatch === undefined ? undefined : versionIn(ifMatch);
  return { op, bucket, key, ifVersion, ifAbsent, value, contentType, ttlSeconds };
}

/** Node skips or replaces what it cannot convert. So the text is valid only if the bytes give it again. */
function bytesOf(text: string, encoding: "utf8" | "base64" = "utf8"): Uint8Array {
  const bytes = Buffer.from(text, encoding);
  if (bytes.toString(encoding) === text) return bytes;
  const expected = encoding === "utf8" ? "well-formed Unicode; send its bytes in base64" : "base64 with padding";
  throw new ProblemError("bad-parameter", `the value is not ${expected}`);
}

function authorize({ caller, door, request }: Exchange, operations: readonly Operation[]): void {
  const why = refusalOfTransaction(caller, operations);
  if (why === undefined) return;
  const from = request.socket.remoteAddress;
  door.access.denied({ door: "http", by: caller.name, from, method: request.method, path: PATH, why });
  throw new ProblemError(why, refusalTexts[why]);
}

/** An available bucket is a mistake in the request, as it is for `If-Match`. A 409 would invite a retry. */
function forHttp(outcome: Outcome<Transacted>): Outcome<Transacted> {
  return !outcome.ok && outcome.failure.code === "kind-fixed" ? fail("bad-parameter", outcome.failure.detail) : outcome;
}

function answer(exchange: Exchange, { failed, results }: Transacted): void {
  if (failed.length === 0) return exchange.json(200, { results: results.map(resultDocument) });
  const which = failed.length === 1 ? "condition of operation" : "conditions of operations";
  const detail = `the ${which} ${failed.join(", ")} failed, so nothing was written`;
  exchange.fail({ code: "condition-failed", detail, effect: "none", failed });
}

function resultDocument({ version, value }: OperationResult): object {
  return { ...(version !== undefined && { etag: entityTag(version) }), ...(value && valueDocument(value)) };
}
