/**
 * `POST /v1/batch`: many reads and writes in one request. They share its timeout and quorums, but each succeeds or
 * fails on its own, and gets its own result.
 */
import { ok } from "@kvorum/core";
import { eachOf } from "../../../conflicts/at-once.js";
import { paced } from "../../../base/pacing.js";
import type { Exchange } from "../exchange.js";
import { readInSteps } from "../json-body.js";
import { operationsIn, refuseHeadersOfOneKey } from "../keys/operation-body.js";
import { writeHeadersOf } from "../keys/write-headers.js";
import { quorumsOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Target } from "../target.js";
import { Batch } from "./batch.js";

export function batch(exchange: Exchange, { query }: Target): void {
  const { api, request } = exchange;
  const { batchOperationsMax, batchBytesMax, batchOperationsAtOnce } = api.limits;
  const quorum = quorumsOf(exchange, query, "");
  refuseHeadersOfOneKey(request.headers);
  const headers = writeHeadersOf(exchange);
  readInSteps(exchange, batchBytesMax, operationsIn, (operations) => {
    if (operations.length > batchOperationsMax) {
      const detail = `a batch has at most ${batchOperationsMax} operations, not ${operations.length}`;
      throw new ProblemError("bad-parameter", detail);
    }
    const running = new Batch(exchange, query, quorum, headers, operations);
    running.whenKindsAreKnown(() =>
      exchange.ask<object[]>(
        (reply) =>
          void eachOf(
            [...operations.entries()],
            ([at, each]) => paced(() => running.run(each, at)),
            batchOperationsAtOnce,
          ).then(
            (results) => reply(ok(results)),
            (error: unknown) =>
              exchange.run(() => {
                throw error;
              }),
          ),
        (results) => exchange.json(200, { results }),
      ),
    );
  });
}
