/** The operations on the process that answers, as OpenAPI describes them: health, backups, metrics and the console. */
import { BACKUP_TYPE } from "../backups/routes.js";
import * as parameters from "../openapi/parameters.js";
import {
  bytesContent,
  json,
  jsonContent,
  plain,
  problems,
  type OperationDescription,
  type Response,
} from "../openapi/responses.js";
import type { ProblemName } from "../problem.js";
import { OFFSET_HEADER, SNAPSHOT_HEADER } from "../backups/snapshots.js";

const randomName = { type: "string", pattern: "^[A-Za-z0-9_-]{16,64}$" } as const;
const pauseName: parameters.Parameter = {
  name: "name",
  in: "path",
  required: true,
  description: "A random name for the pause",
  schema: randomName,
};
const resuming: readonly parameters.Parameter[] = [
  {
    name: SNAPSHOT_HEADER,
    in: "header",
    description: "A random name for the snapshot: the node keeps it for a while, so that a download can go on",
    schema: randomName,
  },
  {
    name: OFFSET_HEADER,
    in: "header",
    description: "Send the named snapshot from this byte on. Asking for its end deletes it",
    schema: { type: "integer", minimum: 0 },
  },
];

export const nodeOperations: readonly OperationDescription[] = [
  nodeOperation("/health/live", "isLive", "Whether the process answers", json("Health", "It does")),
  nodeOperation("/health/ready", "isReady", "Whether the node takes requests", json("Health", "It does"), "not-ready"),
  {
    ...nodeOperation(
      "/v1/backup",
      "getBackup",
      "A snapshot of this node's data folder as one stream; kvorum backup --node makes a folder of it",
      { description: "The snapshot (docs/formats/backup.md)", content: bytesContent(BACKUP_TYPE) },
      ...(["bad-parameter", "not-found", "not-supported", "overloaded", "storage-failed", "stopping"] as const),
    ),
    parameters: resuming,
  },
  {
    ...nodeOperation(
      "/v1/backup",
      "getChangedBackup",
      "The same without the bytes that the client has: closed files never change, and open ones grow",
      { description: "The snapshot (docs/formats/backup.md)", content: bytesContent(BACKUP_TYPE) },
      ...([
        "bad-parameter",
        "not-found",
        "too-large",
        "not-supported",
        "overloaded",
        "storage-failed",
        "stopping",
      ] as const),
    ),
    method: "post",
    parameters: resuming,
    requestBody: { required: true, content: jsonContent("BackupOrder") },
  },
  {
    ...nodeOperation(
      "/v1/backup/cuts",
      "cutForBackup",
      "Lets all running members take snapshots of one moment, and keep them for two minutes",
      { description: "The cut", content: jsonContent("BackupCut") },
      ...(["bad-parameter", "not-supported", "overloaded", "stopping"] as const),
    ),
    method: "post",
  },
  {
    method: "put",
    path: "/v1/backup/pauses/{name}",
    operationId: "pauseForBackup",
    tags: ["node"],
    summary:
      "Holds back this node's commits, streams and changes of tables for up to 3 s, while all members take their snapshots",
    parameters: [pauseName],
    responses: { "204": { description: "The pause has begun" }, ...problems("bad-parameter", "stopping") },
  },
  {
    method: "delete",
    path: "/v1/backup/pauses/{name}",
    operationId: "resumeAfterBackup",
    tags: ["node"],
    summary: "Ends the pause",
    parameters: [pauseName],
    responses: { "204": { description: "It has lasted until now" }, ...problems("bad-parameter", "not-found") },
  },
  nodeOperation("/metrics", "getMetrics", "The node's numbers for Prometheus", plain("text/plain", "Prometheus text")),
  nodeOperation("/v1/openapi.json", "getDescription", "This document", plain("application/json", "OpenAPI 3.1")),
  nodeOperation("/", "getPage", "The web console", plain("text/html", "Its page")),
  {
    ...nodeOperation(
      "/assets/{file}",
      "getAsset",
      "A file of the console",
      { description: "The file", content: bytesContent("*/*") },
      "not-found",
    ),
    parameters: [parameters.fileInPath],
  },
  nodeOperation(
    "/v1/events",
    "getEvents",
    "Live data as server-sent events: each is sent when it has changed, at most once a second",
    plain("text/event-stream", "`cluster`, `ring`, `counts`: what each is called, with a JSON document as its data"),
    "overloaded",
    "stopping",
  ),
];

function nodeOperation(
  path: string,
  operationId: string,
  summary: string,
  good: Response,
  ...names: readonly ProblemName[]
): OperationDescription {
  return {
    method: "get",
    path,
    operationId,
    tags: ["node"],
    summary,
    responses: { "200": good, ...problems(...names) },
  };
}
