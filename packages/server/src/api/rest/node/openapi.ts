/**
 * The operations on the node that serves the request, as OpenAPI describes them: health, backups, metrics and the
 * console.
 */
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
import { OFFSET_HEADER, SNAPSHOT_HEADER } from "../backups/headers.js";

const randomName = { type: "string", pattern: "^[A-Za-z0-9_-]{16,64}$" } as const;
const resuming: readonly parameters.Parameter[] = [
  {
    name: SNAPSHOT_HEADER,
    in: "header",
    description:
      "A random name for the snapshot. The node keeps a named snapshot for a while, so that a download can be " +
      "resumed",
    schema: randomName,
  },
  {
    name: OFFSET_HEADER,
    in: "header",
    description: "Send the named snapshot starting at this byte offset. Requesting its end deletes it",
    schema: { type: "integer", minimum: 0 },
  },
];

export const nodeOperations: readonly OperationDescription[] = [
  nodeOperation(
    "/health/live",
    "isLive",
    "Liveness check: whether the process responds",
    json("Health", "The process is running"),
  ),
  nodeOperation(
    "/health/ready",
    "isReady",
    "Readiness check: whether the node accepts requests",
    json("Health", "The node accepts requests"),
    "not-ready",
  ),
  {
    ...nodeOperation(
      "/v1/backup",
      "getBackup",
      "Stream a snapshot of this node's data directory; kvorum backup --node turns it into a directory",
      { description: "The snapshot (design/formats/backup.md)", content: bytesContent(BACKUP_TYPE) },
      ...(["bad-parameter", "not-found", "not-supported", "overloaded", "storage-failed", "stopping"] as const),
    ),
    parameters: resuming,
  },
  {
    ...nodeOperation(
      "/v1/backup",
      "getChangedBackup",
      "Stream a snapshot without the bytes that the client already has; closed files never change, and open " +
        "files only grow",
      { description: "The snapshot (design/formats/backup.md)", content: bytesContent(BACKUP_TYPE) },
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
      "Make all running nodes take a snapshot of the same moment (a cut), and keep it for two minutes",
      { description: "The cut", content: jsonContent("BackupCut") },
      ...(["bad-parameter", "not-supported", "overloaded", "stopping"] as const),
    ),
    method: "post",
  },
  nodeOperation("/metrics", "getMetrics", "Get the node's Prometheus metrics", plain("text/plain", "Prometheus text")),
  nodeOperation("/v1/openapi.json", "getDescription", "This document", plain("application/json", "OpenAPI 3.1")),
  nodeOperation("/", "getPage", "The web console", plain("text/html", "The console's HTML page")),
  {
    ...nodeOperation(
      "/assets/{file}",
      "getAsset",
      "Get a static file of the console",
      { description: "The file", content: bytesContent("*/*") },
      "not-found",
    ),
    parameters: [parameters.fileInPath],
  },
  nodeOperation(
    "/v1/events",
    "getEvents",
    "Stream live cluster data as server-sent events; each event is sent when its data changes, at most once " +
      "per second",
    plain("text/event-stream", "Events named `cluster`, `ring` and `counts`, each with a JSON document as its data"),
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
