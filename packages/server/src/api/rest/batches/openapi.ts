/** Batches, as OpenAPI describes them. */
import { quorumParameters, siblingsOfItems, writeHeaders } from "../openapi/parameters.js";
import { json, jsonContent, problems, type OperationDescription } from "../openapi/responses.js";

export const batchOperations: readonly OperationDescription[] = [
  {
    method: "post",
    path: "/v1/batch",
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
