/** The operation that commits a transaction. */
import { reserve, timeout, writeHeaders } from "../openapi/parameters.js";
import { json, jsonContent, problems, read } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

export const transactionOperations: readonly HttpOperation[] = [
  {
    method: "POST",
    path: "/v1/transactions",
    // The route itself needs only a valid token or grant. The permissions on the buckets are checked once the body has
    // named them.
    needs: "credential",
    metric: "transaction",
    handle: handlers.transact,
    operationId: "transact",
    tags: ["keys"],
    summary: "Read, check, write and delete keys in strongly consistent buckets atomically",
    parameters: [
      timeout,
      reserve,
      ...writeHeaders.filter(({ name }) => ["Idempotency-Key", "Kvorum-Attempt", "Kvorum-Writer"].includes(name)),
    ],
    requestBody: { required: true, content: jsonContent("Transaction") },
    responses: {
      "200": json("TransactionResults", "The transaction is committed"),
      ...problems(
        ...read,
        "condition-failed",
        "transaction-conflict",
        "not-unique",
        "too-large",
        "idempotency-mismatch",
        "storage-full",
      ),
    },
  },
];
