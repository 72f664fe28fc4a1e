/** The REST routes for the definitions and items of DynamoDB tables. */
import { cursor, query, type Parameter } from "../openapi/parameters.js";
import { json, jsonContent, problems, read } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

const name: Parameter = {
  name: "name",
  in: "path",
  required: true,
  description: "The name of a table in the DynamoDB API",
  schema: { type: "string" },
};
const keyValue = (parameter: string, role: string): Parameter =>
  query(parameter, `The value of a ${role}: a string, a number, or bytes in base64`, { type: "string" });
const tags = ["buckets"];

export const tableOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/v1/tables/:name",
    needs: "token",
    handle: handlers.find,
    tags,
    operationId: "findTable",
    summary: "Get the internal names under which a table and an item are stored; any permission on the table is enough",
    parameters: [name, keyValue("key", "partition key"), keyValue("sort", "sort key")],
    responses: { "200": json("TableNames", "The table exists"), ...problems(...read, "not-found") },
  },
  {
    method: "GET",
    path: "/v1/tables/:name/items",
    needs: "token",
    metric: "list",
    handle: handlers.listItems,
    tags,
    operationId: "listTableItems",
    summary: "Read a page of a table's items, like Scan but always from a quorum",
    parameters: [name, cursor],
    responses: { "200": json("TablePage", "Up to 1 MB of items"), ...problems(...read, "not-found") },
  },
  {
    method: "POST",
    path: "/v1/tables/:name/items",
    needs: "token",
    metric: "batch",
    handle: handlers.putItems,
    tags,
    operationId: "putTableItems",
    summary: "Store items in a table, as PutItem would",
    parameters: [name],
    requestBody: { required: true, content: jsonContent("TableItems") },
    responses: {
      "200": json("TableItemsPut", "The items that PutItem would reject"),
      ...problems(...read, "not-found", "too-large", "storage-full"),
    },
  },
  {
    method: "GET",
    path: "/v1/tables/:name/definition",
    needs: "token",
    metric: "get-bucket",
    handle: handlers.getDefinition,
    tags,
    operationId: "getTableDefinition",
    summary: "For kvorum restore: get a table's definition and tags",
    parameters: [name],
    responses: { "200": json("TableDescribed", "The table exists"), ...problems(...read, "not-found") },
  },
  {
    method: "PUT",
    path: "/v1/tables/:name/definition",
    needs: "token",
    metric: "set-bucket",
    handle: handlers.putDefinition,
    tags,
    operationId: "putTableDefinition",
    summary: "For kvorum restore: create a table, or change one that has the same key, local indexes and kind",
    parameters: [name],
    requestBody: { required: true, content: jsonContent("TableDefinition") },
    responses: {
      "200": json("TableDefined", "The table has this definition"),
      ...problems(...read, "kind-fixed", "too-large", "storage-full"),
    },
  },
  {
    method: "DELETE",
    path: "/v1/tables/:name",
    needs: "token",
    metric: "set-bucket",
    handle: handlers.drop,
    tags,
    operationId: "deleteTable",
    summary: "Delete a table, as DeleteTable does",
    parameters: [name],
    responses: {
      "200": json("TableDeleted", "The table was deleted"),
      ...problems(...read, "not-found", "storage-full"),
    },
  },
  {
    method: "POST",
    path: "/v1/tables/:name/restore",
    needs: "token",
    metric: "batch",
    handle: handlers.restoreItems,
    tags,
    operationId: "restoreTableItems",
    summary: "For kvorum restore: delete items, and store items with their siblings, even if they do not fit an index",
    parameters: [name],
    requestBody: { required: true, content: jsonContent("TableWrites") },
    responses: {
      "200": json("TableItemsPut", "The writes that were rejected"),
      ...problems(...read, "not-found", "too-large", "storage-full"),
    },
  },
];
