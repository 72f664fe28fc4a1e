/** The operations on indexes. */
import * as parameters from "../openapi/parameters.js";
import { json, oneOf, problems, read } from "../openapi/responses.js";
import { noKeys, type HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

const { query } = parameters;
const text = { type: "string" } as const;

export const indexOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/v1/indexes/:bucket",
    needs: "read",
    reach: noKeys,
    metric: "get-bucket",
    handle: handlers.list,
    operationId: "listIndexes",
    tags: ["buckets"],
    summary: "List a bucket's secondary indexes, and whether each is ready",
    parameters: [
      parameters.bucketInPath,
      query("progress", "Also report each member's progress, and a sample of the documents", {
        type: "boolean",
        default: false,
      }),
      parameters.timeout,
    ],
    responses: { "200": json("IndexList", "The indexes"), ...problems(...read) },
  },
  {
    method: "GET",
    path: "/v1/indexes/:bucket/:index",
    needs: "read",
    reach: handlers.searched,
    metric: "find",
    handle: handlers.find,
    operationId: "find",
    tags: ["keys"],
    summary: "Query a secondary index: returns the documents whose merged value matches, in index order",
    parameters: [
      parameters.bucketInPath,
      { name: "index", in: "path", required: true, description: "The index's name", schema: text },
      query(
        "key",
        "For a local index, the key whose items to search. Other indexes reject this parameter, and require " +
          "the list permission",
        text,
      ),
      query("equal", 'A JSON array of the values that the index\'s first fields must equal, such as ["open",3]', text),
      query("prefix", "In the next field of the index: match strings that begin with this prefix", text),
      query(
        "start",
        "In the next field of the index: start at this JSON value (inclusive). Only values of the same type match",
        text,
      ),
      query(
        "end",
        "In the next field of the index: stop before this JSON value (exclusive). Only values of the same type match",
        text,
      ),
      query("reverse", "Return the results in descending order", { type: "boolean", default: false }),
      parameters.limit,
      parameters.cursor,
      parameters.cursors,
      parameters.count,
      parameters.siblingsOfItems,
      parameters.r,
      parameters.timeout,
    ],
    responses: {
      "200": {
        description: "A page of documents, or their count; the last page has no cursor",
        content: oneOf("EntryPage", "Count"),
      },
      ...problems(...read, "not-found"),
    },
  },
];
