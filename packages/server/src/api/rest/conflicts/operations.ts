/** The routes for listing and resolving conflicts, and for a key's replaced values. */
import { conflictOrders } from "@kvorum/core";
import { inboxStates } from "../../../conflicts/inbox.js";
import { json, jsonContent, problems, read, write, type Response } from "../openapi/responses.js";
import * as parameters from "../openapi/parameters.js";
import type { Parameter } from "../openapi/parameters.js";
import type { ProblemName } from "../problem.js";
import type { DocumentName } from "./schemas.js";
import * as history from "../keys/history-handlers.js";
import type { HttpOperation, Route } from "../operation.js";
import { exportSiblings } from "./export-siblings.js";
import * as handlers from "./handlers.js";
import { putSiblings } from "./put-siblings.js";

const KEY = "/v1/conflicts/:bucket/:key";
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

export const conflictOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/v1/kv/:bucket/:key/history",
    // The history has values that were removed, which a caller who may only read must not see.
    needs: ["read", "write"],
    metric: "conflicts",
    handle: history.show,
    operationId: "getHistory",
    tags: ["keys"],
    summary:
      "List the discarded conflicting values, or the overwritten values in a last-write-wins bucket, that are " +
      "still kept (--lww-history)",
    parameters: [...keyInPath, parameters.timeout],
    responses: { "200": json("ValueHistory", "The versions"), ...problems(...read) },
  },
  {
    method: "POST",
    path: "/v1/kv/:bucket/:key/restore",
    needs: ["read", "write"],
    metric: "resolve",
    handle: history.restore,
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
    method: "GET",
    path: "/v1/conflicts",
    needs: "list",
    reach: handlers.listed,
    metric: "conflicts",
    handle: handlers.list,
    operationId: "listConflicts",
    tags,
    summary: "List the keys that have concurrent versions (siblings)",
    parameters: [parameters.bucketInQuery, ...filters, parameters.limit, parameters.cursor, parameters.timeout],
    responses: { "200": json("ConflictPage", "A page of keys"), ...problems(...read) },
  },
  {
    method: "GET",
    path: KEY,
    needs: "read",
    metric: "conflicts",
    handle: handlers.show,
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
    method: "GET",
    path: `${KEY}/export`,
    needs: "read",
    metric: "conflicts",
    handle: exportSiblings,
    operationId: "exportSiblings",
    tags,
    summary: "Get a key's values with their merge metadata, as a request body for storing them under another key",
    parameters: [...keyInPath, parameters.timeout],
    responses: { "200": json("SiblingsExport", "The versions"), ...problems(...read) },
  },
  {
    method: "PUT",
    path: KEY,
    needs: "write",
    metric: "put",
    handle: putSiblings,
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
  order({
    method: "POST",
    path: `${KEY}/resolve`,
    needs: ["read", "write"],
    metric: "resolve",
    handle: handlers.decide,
    id: "resolveConflict",
    summary: "Resolve a conflict: replace the versions that were shown with one value; later writes are kept",
    takes: "ResolveOrder",
    gives: json("Resolved", "The conflict was resolved"),
    refusals: ["siblings"],
  }),
  order({
    method: "POST",
    path: `${KEY}/undo`,
    needs: ["read", "write"],
    metric: "resolve",
    handle: handlers.takeBack,
    id: "undoResolution",
    summary: "Undo a resolution and restore the versions it replaced, provided that the key has not changed since",
    takes: "UndoOrder",
    gives: json("Undone", "The versions were restored"),
  }),
  order({
    method: "PUT",
    path: `${KEY}/note`,
    // A note postpones a key's conflict, or assigns it to a person. It needs the permission to write the whole bucket,
    // and not just that key. The limit on notes is shared by all buckets, so a user with a grant for a few keys must not
    // be able to use it up.
    needs: "write",
    reach: () => ({ keys: { prefix: "" } }),
    metric: "resolve",
    handle: handlers.note,
    id: "noteConflict",
    summary: "Postpone a conflict, or assign it to a person",
    takes: "NoteChange",
    gives: json("Note", "The conflict's postponement and assignment"),
  }),
  {
    method: "GET",
    path: "/v1/resolutions",
    needs: "list",
    metric: "conflicts",
    handle: handlers.history,
    operationId: "listResolutions",
    tags,
    summary: "List the last 500 resolutions and who made them, newest first",
    parameters: [parameters.bucketInQuery, parameters.limit, parameters.timeout],
    responses: { "200": json("Resolutions", "The resolutions"), ...problems(...read) },
  },
  order({
    method: "POST",
    path: "/v1/resolutions",
    needs: ["read", "write"],
    metric: "resolve",
    handle: handlers.applyToMany,
    id: "applyRule",
    summary: "Resolve a page of conflicts with a rule, or preview what the rule would write",
    takes: "BulkOrder",
    gives: json("BulkResult", "The result for each key"),
  }),
  order({
    method: "POST",
    path: "/v1/resolutions/:id/undo",
    needs: ["read", "write"],
    metric: "resolve",
    handle: handlers.takeBackMany,
    id: "undoRule",
    summary:
      "Undo the resolutions made by a rule, one page of keys at a time; keys that have changed since are skipped",
    takes: "BulkUndoOrder",
    gives: json("BulkUndone", "The number of keys restored"),
  }),
];

/** An operation that takes a JSON body, and writes on behalf of its caller. */
interface Order extends Route {
  readonly id: string;
  readonly summary: string;
  readonly takes: DocumentName;
  readonly gives: Response;
  readonly refusals?: readonly ProblemName[];
}

function order({ id, summary, takes, gives, refusals = [], ...route }: Order): HttpOperation {
  const { path } = route;
  const isUndo = path.endsWith("/undo");
  const isOfKey = path.startsWith(KEY);
  const inPath = isOfKey
    ? keyInPath
    : isUndo
      ? [{ ...parameters.memberInPath, name: "id", description: "The rule's `batch`" }]
      : [];
  return {
    ...route,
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
