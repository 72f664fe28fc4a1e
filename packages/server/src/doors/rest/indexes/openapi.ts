/** The operations on indexes, as OpenAPI describes them. */
import * as parameters from "../openapi/parameters.js";
import { json, problems, read, type OperationDescription } from "../openapi/responses.js";

const { query } = parameters;
const text = { type: "string" } as const;

export const indexOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/indexes/{bucket}",
    operationId: "listIndexes",
    tags: ["buckets"],
    summary: "The indexes in a bucket's settings, and whether each is ready",
    parameters: [
      parameters.bucketInPath,
      query("progress", "Also tell how much of each index the members have built", { type: "boolean", default: false }),
      parameters.timeout,
    ],
    responses: { "200": json("IndexList", "The indexes"), ...problems(...read) },
  },
  {
    method: "get",
    path: "/v1/indexes/{bucket}/{index}",
    operationId: "find",
    tags: ["keys"],
    summary: "The documents whose merged value matches in an index, in its order",
    parameters: [
      parameters.bucketInPath,
      { name: "index", in: "path", required: true, description: "The index's name", schema: text },
      query(
        "key",
        "The key whose items a local index lists. Other indexes refuse it, and need the right to list",
        text,
      ),
      query("equal", 'A JSON array with the values of the index\'s first paths, such as ["open",3]', text),
      query("prefix", "At the next path: only strings that begin with this text", text),
      query("start", "At the next path: the least value as JSON, which is included. Only its type matches", text),
      query("end", "At the next path: all values are less than this JSON value, and of its type", text),
      query("reverse", "The greatest value comes first", { type: "boolean", default: false }),
      parameters.limit,
      parameters.cursor,
      parameters.siblingsOfItems,
      parameters.r,
      parameters.timeout,
    ],
    responses: {
      "200": json("EntryPage", "A page of documents; the last one has no cursor"),
      ...problems(...read, "not-found"),
    },
  },
];
