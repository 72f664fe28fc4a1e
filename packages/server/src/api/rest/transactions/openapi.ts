/** Transactions, as OpenAPI describes them. */
import { reserve, timeout, writeHeaders } from "../openapi/parameters.js";
import { json, jsonContent, problems, read, type OperationDescription } from "../openapi/responses.js";

export const transactionOperations: readonly OperationDescription[] = [
  {
    method: "post",
    path: "/v1/transactions",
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
        "too-large",
        "idempotency-mismatch",
        "storage-full",
      ),
    },
  },
];
