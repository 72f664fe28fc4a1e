/** One request of DynamoDB's API and its response, in Amazon's JSON protocol. */
import { crc32, gzip } from "node:zlib";
import type { Failure } from "@kvorum/core";
import { DynamoError, type ErrorType } from "../model/errors.js";
import { HttpExchange } from "../../network/http/exchange.js";
import type { Answer, HttpProblem } from "../../network/http/refusal.js";
import { NodeFailure } from "../../base/node-failure.js";

type Problem = HttpProblem | Failure;

/**
 * Amazon's error type for some of Kvorum's error codes; all other codes become `InternalServerError` (500). The choice
 * decides whether SDKs retry, as they do after a status of 500 or 503, and after `ThrottlingException`. So if a write
 * may have taken effect, {@link errorOf} replaces a type that they do not retry by `ServiceUnavailable`.
 */
const ERROR_TYPES: Partial<Record<Problem["code"], ErrorType>> = {
  "bad-parameter": "ValidationException",
  "too-large": "ValidationException",
  "headers-too-large": "ValidationException",
  "malformed-request": "SerializationException",
  "idempotency-mismatch": "IdempotentParameterMismatchException",
  "transaction-conflict": "TransactionConflictException",
  unauthorized: "UnrecognizedClientException",
  forbidden: "AccessDeniedException",
  overloaded: "ThrottlingException",
  "quorum-not-met": "ServiceUnavailable",
  "not-owner": "ServiceUnavailable",
  "clock-skew": "ServiceUnavailable",
  stopping: "ServiceUnavailable",
};

/**
 * A response of at least this size is sent with gzip, if the client accepts that. Smaller ones are not compressed,
 * because that would take longer than sending them within a data centre.
 */
const GZIP_FROM_BYTES = 64 * 1024;
const ACCEPTS_GZIP = /(?:^|,)\s*gzip\s*(?:$|,|;\s*q=(?!0(?:\.0*)?\s*(?:$|,)))/i;

export class Exchange extends HttpExchange {
  /** Sends an operation's result, which is an object or its finished JSON. */
  succeed(answer: object | Uint8Array): void {
    const body = answer instanceof Uint8Array ? answer : Buffer.from(JSON.stringify(answer));
    if (body.length < GZIP_FROM_BYTES || !ACCEPTS_GZIP.test(this.request.headers["accept-encoding"] ?? ""))
      return this.#send(answerOf(200, body), "ok");
    gzip(body, { level: 1 }, (error, packed) => {
      if (error !== null) return this.caught(error);
      const whole = answerOf(200, packed);
      whole.headers["Content-Encoding"] = "gzip";
      this.#send(whole, "ok");
    });
  }

  /**
   * Sends an error. The metrics count it under Kvorum's error code, as in the other APIs, so that the same alerts
   * apply.
   */
  fail(problem: Problem): void {
    this.#send(answerTo(problem), problem.code);
  }

  tooLarge(size: string, bytesMax: number): string {
    return `the limit for a request is ${bytesMax} bytes, and this one has ${size}`;
  }

  protected answers(error: unknown): boolean {
    if (error instanceof DynamoError) this.#send(errorAnswer(error), error.type);
    else if (error instanceof NodeFailure) this.#send(errorAnswer(errorOf(error.problem)), error.problem.code);
    else return false;
    return true;
  }

  #send({ status, headers, body }: Answer, result: string): void {
    headers["x-amzn-RequestId"] = this.id;
    this.send(status, headers, body, result);
  }
}

/**
 * Builds the HTTP response, in DynamoDB's error format, for one of Kvorum's errors. The HTTP server also uses this for
 * the errors that it finds itself, such as a malformed request.
 */
export function answerTo(problem: Problem): Answer {
  const answer = errorAnswer(errorOf(problem));
  return problem.code === "too-large" ? { ...answer, status: 413 } : answer;
}

function errorOf(problem: Problem): DynamoError {
  const { code, detail, effect } = problem;
  const error = new DynamoError(ERROR_TYPES[code] ?? "InternalServerError", detail);
  // An error that SDKs do not retry tells the application that nothing was written. So if the write may have taken
  // effect, the error becomes one that they retry.
  const isRetried = error.status >= 500 || error.type === "ThrottlingException";
  return isRetried || effect === "none" ? error : new DynamoError("ServiceUnavailable", detail);
}

function errorAnswer(error: DynamoError): Answer {
  return answerOf(error.status, Buffer.from(JSON.stringify(error.body())));
}

function answerOf(status: number, body: Uint8Array): Answer {
  return { status, body, headers: { "Content-Type": "application/x-amz-json-1.0", "x-amz-crc32": crc32(body) } };
}
