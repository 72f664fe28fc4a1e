/** The operations of the conflict inbox, as OpenAPI describes them. */
import { conflictOrders } from "@kvorum/core";
import { inboxStates } from "../../../inbox/inbox.js";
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
  inQuery("age", "Only conflicts that are at least so many seconds old", { type: "integer", minimum: 0 }),
  inQuery("deletes", "Also keys with one value that raced a delete", { type: "boolean" }),
  inQuery("merges", "false: only keys that wait for a decision. true: only those that merge by themselves", {
    type: "boolean",
  }),
  inQuery("questions", "Merges each conflict of the page, and counts its questions", { type: "boolean" }),
  inQuery("order", "By name, or by when the conflict began", { type: "string", enum: conflictOrders }),
  inQuery("state", "With it each conflict has `postponed` and `assigned`; open leaves out what is put off", {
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
      "The discarded candidates, or in a last-write-wins bucket the overwritten values, that are still kept (--lww-history)",
    parameters: [...keyInPath, parameters.timeout],
    responses: { "200": json("ValueHistory", "The versions"), ...problems(...read) },
  },
  {
    method: "post",
    path: "/v1/kv/{bucket}/{key}/restore",
    operationId: "restoreValue",
    tags: ["keys"],
    summary:
      "Write an overwritten version in the place of what was shown or stands now, or a discarded candidate at its path; it can be undone",
    parameters: [...keyInPath, ...parameters.writer, parameters.timeout],
    requestBody: { required: true, content: jsonContent("RestoreOrder") },
    responses: { "200": json("Restored", "It is written"), ...problems(...write, "too-large", "not-found") },
  },
  {
    method: "get",
    path: "/v1/conflicts",
    operationId: "listConflicts",
    tags,
    summary: "The keys with several siblings",
    parameters: [parameters.bucketInQuery, ...filters, parameters.limit, parameters.cursor, parameters.timeout],
    responses: { "200": json("ConflictPage", "A page of keys"), ...problems(...read) },
  },
  {
    method: "get",
    path: KEY,
    operationId: "getConflict",
    tags,
    summary: "The versions of a key side by side, their merge, why there are several, and what was decided before",
    parameters: [...keyInPath, inQuery("reading", "Adds what programs read", { type: "boolean" }), parameters.timeout],
    responses: { "200": json("Conflict", "The versions"), ...problems(...read) },
  },
  {
    method: "get",
    path: `${KEY}/export`,
    operationId: "exportSiblings",
    tags,
    summary: "A key's values with what their merge needs, as the body for storing them under another key",
    parameters: [...keyInPath, parameters.timeout],
    responses: { "200": json("SiblingsExport", "The versions"), ...problems(...read) },
  },
  {
    method: "put",
    path: KEY,
    operationId: "putSiblings",
    tags,
    summary: "Store several versions as siblings of each other, all or none, as an import does",
    parameters: [
      ...keyInPath,
      ...parameters.writeHeaders.filter(({ name }) => name !== "Kvorum-Context"),
      parameters.timeout,
    ],
    requestBody: { required: true, content: jsonContent("SiblingsOrder") },
    responses: { "200": json("SiblingsStored", "On w disks"), ...problems(...write, "too-large") },
  },
  order("post", `${KEY}/resolve`, {
    id: "resolveConflict",
    summary: "Write one value in place of the versions that were shown; what was written since stays",
    takes: "ResolveOrder",
    gives: json("Resolved", "It is written"),
    refusals: ["siblings"],
  }),
  order("post", `${KEY}/undo`, {
    id: "undoResolution",
    summary: "Put the versions back that a decision replaced, while the key is unchanged",
    takes: "UndoOrder",
    gives: json("Undone", "The versions stand again"),
  }),
  order("put", `${KEY}/note`, {
    id: "noteConflict",
    summary: "Postpone a conflict, or assign it to a person",
    takes: "NoteChange",
    gives: json("Note", "What is noted now"),
  }),
  {
    method: "get",
    path: "/v1/resolutions",
    operationId: "listResolutions",
    tags,
    summary: "Who resolved what: the last 500 decisions, the newest first",
    parameters: [parameters.bucketInQuery, parameters.limit, parameters.timeout],
    responses: { "200": json("Resolutions", "The decisions"), ...problems(...read) },
  },
  order("post", "/v1/resolutions", {
    id: "applyRule",
    summary: "Decide a page of conflicts by a rule, or show what the rule would write",
    takes: "BulkOrder",
    gives: json("BulkResult", "What became of each key"),
  }),
  order("post", "/v1/resolutions/{id}/undo", {
    id: "undoRule",
    summary: "Put back what a rule replaced, a page of keys at a time; keys that have changed since stay",
    takes: "BulkUndoOrder",
    gives: json("BulkUndone", "How many keys are as they were"),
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
      ...problems(...write, "too-large", ...(isUndo ? (["not-found", "changed-since"] as const) : []), ...refusals),
    },
  };
}
