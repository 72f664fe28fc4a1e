/** The operations on the node that serves the request: health, backups, metrics and the console. */
import * as backups from "../backups/handlers.js";
import * as webConsole from "../console/handlers.js";
import * as parameters from "../openapi/parameters.js";
import { bytesContent, json, jsonContent, plain, problems } from "../openapi/responses.js";
import * as handlers from "./handlers.js";
import { OFFSET_HEADER, SNAPSHOT_HEADER } from "../backups/headers.js";
import type { HttpOperation } from "../operation.js";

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

const tags = ["node"];
const snapshot = { description: "The snapshot (design/formats/backup.md)", content: bytesContent(backups.BACKUP_TYPE) };

export const nodeOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/health/live",
    needs: "nothing",
    ignoresQuery: true,
    handle: handlers.live,
    operationId: "isLive",
    tags,
    summary: "Liveness check: whether the process responds",
    responses: { "200": json("Health", "The process is running"), ...problems() },
  },
  {
    method: "GET",
    path: "/health/ready",
    needs: "nothing",
    ignoresQuery: true,
    handle: handlers.ready,
    operationId: "isReady",
    tags,
    summary: "Readiness check: whether the node accepts requests",
    responses: { "200": json("Health", "The node accepts requests"), ...problems("not-ready") },
  },
  {
    method: "GET",
    path: "/v1/backup",
    needs: "backup",
    handle: backups.whole,
    operationId: "getBackup",
    tags,
    summary: "Stream a snapshot of this node's data directory; kvorum backup --node turns it into a directory",
    parameters: resuming,
    responses: {
      "200": snapshot,
      ...problems("bad-parameter", "not-found", "not-supported", "overloaded", "storage-failed", "stopping"),
    },
  },
  {
    method: "POST",
    path: "/v1/backup",
    needs: "backup",
    handle: backups.changed,
    operationId: "getChangedBackup",
    tags,
    summary:
      "Stream a snapshot without the bytes that the client already has; closed files never change, and open files only grow",
    parameters: resuming,
    requestBody: { required: true, content: jsonContent("BackupOrder") },
    responses: {
      "200": snapshot,
      ...problems(
        "bad-parameter",
        "not-found",
        "too-large",
        "not-supported",
        "overloaded",
        "storage-failed",
        "stopping",
      ),
    },
  },
  {
    method: "POST",
    path: "/v1/backup/cuts",
    needs: "backup",
    handle: backups.takeCut,
    operationId: "cutForBackup",
    tags,
    summary: "Make all running nodes take a snapshot of the same moment (a cut), and keep it for two minutes",
    responses: {
      "200": json("BackupCut", "The cut"),
      ...problems("bad-parameter", "not-supported", "overloaded", "stopping"),
    },
  },
  {
    method: "GET",
    path: "/metrics",
    needs: "observe",
    ignoresQuery: true,
    handle: handlers.metrics,
    operationId: "getMetrics",
    tags,
    summary: "Get the node's Prometheus metrics",
    responses: { "200": plain("text/plain", "Prometheus text"), ...problems() },
  },
  {
    method: "GET",
    path: "/v1/openapi.json",
    needs: "token",
    ignoresQuery: true,
    handle: handlers.openApi,
    operationId: "getDescription",
    tags,
    summary: "This document",
    responses: { "200": plain("application/json", "OpenAPI 3.1"), ...problems() },
  },
  {
    method: "GET",
    path: "/",
    needs: "nothing",
    ignoresQuery: true,
    handle: webConsole.page,
    operationId: "getPage",
    tags,
    summary: "The web console",
    responses: { "200": plain("text/html", "The console's HTML page"), ...problems() },
  },
  {
    method: "GET",
    path: "/assets/:file",
    needs: "nothing",
    ignoresQuery: true,
    handle: webConsole.asset,
    operationId: "getAsset",
    tags,
    summary: "Get a static file of the console",
    parameters: [parameters.fileInPath],
    responses: { "200": { description: "The file", content: bytesContent("*/*") }, ...problems("not-found") },
  },
  {
    method: "GET",
    path: "/v1/events",
    needs: "observe",
    handle: webConsole.events,
    operationId: "getEvents",
    tags,
    summary:
      "Stream live cluster data as server-sent events; each event is sent when its data changes, at most once per second",
    responses: {
      "200": plain(
        "text/event-stream",
        "Events named `cluster`, `ring` and `counts`, each with a JSON document as its data",
      ),
      ...problems("overloaded", "stopping"),
    },
  },
];
