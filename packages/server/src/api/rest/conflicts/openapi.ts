/** The routes for listing and resolving conflicts, and for a key's replaced values, as OpenAPI describes them. */
import { conflictOrders } from "@kvorum/core";
import { inboxStates } from "../../../conflicts/inbox.js";
import { json, jsonContent, problems, read, write, type OperationDescription } from "../openapi/responses.js";
import * as parameters from "../openapi/parameters.js";
import type { Parameter } from "../openapi/parameters.js";
import type { ProblemName } from "../problem.js";
import type { DocumentName } from "./schemas.js";

const KEY = "/v1/conflicts/{bucket}/{key}";
const tags = ["conflicts"];
const keyInPath = [parameters.bucketInPath, parameters.keyInPath, parameters.sort];

function inQuery(name: string, description: string, schema: Parameter["schema"]): Parameter {
  return { name, in: "query", description, schema };
}

const filters: readonly Parameter[] = [
  inQuery("age", "Return only conflicts that are at least this many seconds old", { type: "integer", minimum: 0 }),
  inQuery("deletes", "Also return keys whose only value was written concurrently with a delete", { type: "boolean" }),
  inQuery("merges", "false: only keys with conflicts to resolve. true: only keys that merge automatically", {
    type: "boolean",
  }),
  inQuery("questions", "Merge each key on the page, and count its conflicts", { type: "boolean" }),
  inQuery("order", "Sort by name, or by when the conflict began", { type: "string", enum: conflictOrders }),
  inQuery("state", "Adds `postponed` and `assigned` to each conflict; open omits postponed conflicts", {
    type: "string",
    enum: inboxStates,
  }),
];

export const conflictOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/kv/{bucket}/{key}/history",
    operationId: "getHistory",
    tags: ["keys"],
    summary:
      "List the discarded conflicting values, or the overwritten values in a last-write-wins bucket, that are " +
      "still kept (--lww-history)",
    parameters: [...keyInPath, parameters.timeout],
    responses: { "200": json("ValueHistory", "The versions"), ...problems(...read) },
  },
  {
    method: "post",
    path: "/v1/kv/{bucket}/{key}/restore",
    operationId: "restoreValue",
    tags: ["keys"],
    summary:
      "Restore a version from the history. An overwritten value replaces the one that was shown, or else the " +
      "current one; a discarded conflicting value returns to its path. This can be undone",
    parameters: [...keyInPath, ...parameters.writer, parameters.timeout],
    requestBody: { required: true, content: jsonContent("RestoreOrder") },
    responses: { "200": json("Restored", "The version was restored"), ...problems(...write, "too-large", "not-found") },
  },
  {
    method: "get",
    path: "/v1/conflicts",
    operationId: "listConflicts",
    tags,
    summary: "List the keys that have concurrent versions (siblings)",
    parameters: [parameters.bucketInQuery, ...filters, parameters.limit, parameters.cursor, parameters.timeout],
    responses: { "200": json("ConflictPage", "A page of keys"), ...problems(...read) },
  },
  {
    method: "get",
    path: KEY,
    operationId: "getConflict",
    tags,
    summary: "Compare a key's versions, with their merge, the cause of the conflict and earlier resolutions",
    parameters: [
      ...keyInPath,
      inQuery("reading", "Also return the value that applications read", { type: "boolean" }),
      parameters.timeout,
    ],
    responses: { "200": json("Conflict", "The versions"), ...problems(...read) },
  },
  {
    method: "get",
    path: `${KEY}/export`,
    operationId: "exportSiblings",
    tags,
    summary: "Get a key's values with their merge metadata, as a request body for storing them under another key",
    parameters: [...keyInPath, parameters.timeout],
    responses: { "200": json("SiblingsExport", "The versions"), ...problems(...read) },
  },
  {
    method: "put",
    path: KEY,
    operationId: "putSiblings",
    tags,
    summary: "Store several versions atomically as siblings of each other, as an import does",
    parameters: [
      ...keyInPath,
      ...parameters.writeHeaders.filter(({ name }) => name !== "Kvorum-Context"),
      parameters.timeout,
    ],
    requestBody: { required: true, content: jsonContent("SiblingsOrder") },
    responses: {
      "200": json("SiblingsStored", "Stored on the disks of w replicas"),
      ...problems(...write, "too-large"),
    },
  },
  order("post", `${KEY}/resolve`, {
    id: "resolveConflict",
    summary: "Resolve a conflict: replace the versions that were shown with one value; later writes are kept",
    takes: "ResolveOrder",
    gives: json("Resolved", "The conflict was resolved"),
    refusals: ["siblings"],
  }),
  order("post", `${KEY}/undo`, {
    id: "undoResolution",
    summary: "Undo a resolution and restore the versions it replaced, provided that the key has not changed since",
    takes: "UndoOrder",
    gives: json("Undone", "The versions were restored"),
  }),
  order("put", `${KEY}/note`, {
    id: "noteConflict",
    summary: "Postpone a conflict, or assign it to a person",
    takes: "NoteChange",
    gives: json("Note", "The conflict's postponement and assignment"),
  }),
  {
    method: "get",
    path: "/v1/resolutions",
    operationId: "listResolutions",
    tags,
    summary: "List the last 500 resolutions and who made them, newest first",
    parameters: [parameters.bucketInQuery, parameters.limit, parameters.timeout],
    responses: { "200": json("Resolutions", "The resolutions"), ...problems(...read) },
  },
  order("post", "/v1/resolutions", {
    id: "applyRule",
    summary: "Resolve a page of conflicts with a rule, or preview what the rule would write",
    takes: "BulkOrder",
    gives: json("BulkResult", "The result for each key"),
  }),
  order("post", "/v1/resolutions/{id}/undo", {
    id: "undoRule",
    summary:
      "Undo the resolutions made by a rule, one page of keys at a time; keys that have changed since are skipped",
    takes: "BulkUndoOrder",
    gives: json("BulkUndone", "The number of keys restored"),
  }),
];

interface OrderDescription {
  readonly id: string;
  readonly summary: string;
  readonly takes: DocumentName;
  readonly gives: OperationDescription["responses"][string];
  readonly refusals?: readonly ProblemName[];
}

function order(
  method: "post" | "put",
  path: string,
  { id, summary, takes, gives, refusals = [] }: OrderDescription,
): OperationDescription {
  const isUndo = path.endsWith("/undo");
  const isOfKey = path.startsWith(KEY);
  const inPath = isOfKey
    ? keyInPath
    : isUndo
      ? [{ ...parameters.memberInPath, name: "id", description: "The rule's `batch`" }]
      : [];
  return {
    method,
    path,
    operationId: id,
    tags,
    summary,
    parameters: [...inPath, ...parameters.writer, parameters.timeout],
    requestBody: { required: true, content: jsonContent(takes) },
    responses: {
      "200": gives,
      ...problems(
        ...write,
        "too-large",
        ...(isUndo ? (["not-found", "changed-since"] as const) : (["context-used"] as const)),
        ...refusals,
      ),
    },
  };
}
