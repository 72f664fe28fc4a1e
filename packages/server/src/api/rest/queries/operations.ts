/** The operations that select items by their values. */
import * as parameters from "../openapi/parameters.js";
import { json, jsonContent, problems, read, referenceTo } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import { handlerOf, queried } from "./handlers.js";

const { query } = parameters;
const text = { type: "string" } as const;

const scope = [
  parameters.bucketInPath,
  query("key", "Look only among the items of this key. Without it, the query requires the list permission", text),
  query("prefix", "Look only among the keys, or with key the sort keys, that begin with this prefix", text),
  parameters.r,
  parameters.timeout,
];
const failures = [...read, "needs-index", "not-found", "kind-fixed", "too-large"] as const;

const reading = {
  method: "POST",
  needs: "read",
  reach: queried,
  metric: "find",
  tags: ["keys"],
  parameters: scope,
  requestBody: { required: false, content: jsonContent("Query") },
} as const;

const changing = {
  method: "POST",
  needs: ["read", "write"],
  reach: queried,
  metric: "batch",
  tags: ["keys"],
  parameters: [
    ...scope,
    ...parameters.quorumParameters.filter(({ name }) => name === "w"),
    parameters.siblingsOfItems,
    ...parameters.writeHeaders.filter(({ name }) => name === "Idempotency-Key" || name === "Kvorum-Writer"),
  ],
  requestBody: { required: true, content: jsonContent("BulkChange") },
  responses: {
    "200": json("BulkStep", "The counts of this step. Send the request again with the cursor, until that is null"),
    ...problems(...failures, "idempotency-mismatch", "storage-full"),
  },
} as const;

export const queryOperations: readonly HttpOperation[] = [
  {
    ...reading,
    path: "/v1/queries/:bucket",
    handle: handlerOf("find"),
    operationId: "query",
    summary: "List the documents that match a filter or a search",
    parameters: [...scope, parameters.cursors, parameters.siblingsOfItems],
    responses: {
      "200": {
        description: "A page, which may be empty although more follow; the last page has no cursor",
        // An empty page fits both schemas.
        content: { "application/json": { schema: { anyOf: [referenceTo("EntryPage"), referenceTo("FieldsPage")] } } },
      },
      ...problems(...failures),
    },
  },
  {
    ...reading,
    path: "/v1/queries/:bucket/count",
    handle: handlerOf("count"),
    operationId: "countMatches",
    summary: "Count the documents that match, or count and sum them by group",
    responses: {
      "200": json("QueryCount", "The count so far. If there is a cursor, add the count from there"),
      ...problems(...failures),
    },
  },
  {
    ...reading,
    path: "/v1/queries/:bucket/explain",
    handle: handlerOf("explain"),
    operationId: "explainQuery",
    summary: "Show how a query would be run",
    responses: { "200": json("QueryPlan", "The plan"), ...problems(...failures) },
  },
  {
    ...changing,
    path: "/v1/queries/:bucket/patch",
    handle: handlerOf("patch"),
    operationId: "patchWhere",
    summary: "Patch the documents that match: one step",
  },
  {
    ...changing,
    path: "/v1/queries/:bucket/delete",
    handle: handlerOf("delete"),
    operationId: "deleteWhere",
    summary: "Delete the items that match: one step",
  },
];
