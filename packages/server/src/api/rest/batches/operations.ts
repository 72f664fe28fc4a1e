/** The operation that reads and writes many keys in one request. */
import { quorumParameters, siblingsOfItems, writeHeaders } from "../openapi/parameters.js";
import { json, jsonContent, problems } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

export const batchOperations: readonly HttpOperation[] = [
  {
    method: "POST",
    path: "/v1/batch",
    // The route itself needs only a valid token or grant. Each operation's permissions are checked once the body has
    // named its bucket.
    needs: "credential",
    metric: "batch",
    handle: handlers.batch,
    operationId: "batch",
    tags: ["keys"],
    summary: "Read, write and delete many keys across buckets; each operation succeeds or fails independently",
    parameters: [...quorumParameters, siblingsOfItems, ...writeHeaders].filter(
      ({ name }) => name !== "explain" && name !== "Kvorum-Context",
    ),
    requestBody: { required: true, content: jsonContent("Batch") },
    responses: {
      "200": json("BatchResults", "A result for each operation; some may have failed"),
      ...problems("bad-parameter", "too-large", "overloaded", "stopping"),
    },
  },
];
