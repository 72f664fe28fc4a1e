/** The operations of the API in the OpenAPI document. A test compares this list with the actual routes. */
import { KVORUM_PATCH_TYPE, MERGE_PATCH_TYPE } from "@kvorum/core";
import { BACKUP_TYPE } from "./backup-routes.js";
import { ENVELOPE_TYPE } from "./envelope.js";
import * as parameters from "./openapi-parameters.js";
import type { Header, Parameter } from "./openapi-parameters.js";
import { PROBLEM_TYPE, problemKinds } from "./problem.js";
import type { ProblemName } from "./problem.js";
import type { DocumentName } from "./conflict-schemas.js";
import { OFFSET_HEADER, SNAPSHOT_HEADER } from "./snapshots.js";

const resuming: readonly parameters.Parameter[] = [
  {
    name: SNAPSHOT_HEADER,
    in: "header",
    description: "A random name for the snapshot: the node keeps it for a while, so that a download can go on",
    schema: { type: "string", pattern: "^[A-Za-z0-9_-]{16,64}$" },
  },
  {
    name: OFFSET_HEADER,
    in: "header",
    description: "Send the named snapshot from this byte on. Asking for its end deletes it",
    schema: { type: "integer", minimum: 0 },
  },
];

interface Response {
  readonly description: string;
  readonly headers?: Readonly<Record<string, Header>>;
  readonly content?: Readonly<Record<string, { readonly schema: Readonly<Record<string, unknown>> }>>;
}

export interface OperationDescription {
  readonly method: "get" | "head" | "post" | "put" | "patch" | "delete";
  readonly path: string;
  readonly operationId: string;
  readonly tags: readonly string[];
  readonly summary: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: Readonly<Record<string, unknown>>;
  readonly responses: Readonly<Record<string, Response>>;
}

const KEY = "/v1/kv/{bucket}/{key}";
const anyBytes = { "*/*": { schema: {} } };
const keyInPath = [parameters.bucketInPath, parameters.keyInPath, parameters.sentPath];
const causal = { "Kvorum-Context": parameters.contextHeader, "Kvorum-Fallbacks": parameters.fallbacksHeader };
const written = { ...causal, "Kvorum-Siblings": parameters.writtenSiblingsHeader };
const found = {
  ...causal,
  "Kvorum-Siblings": parameters.siblingsHeader,
  "Kvorum-Expires": parameters.expiresHeader,
};

export const read: ProblemName[] = ["bad-parameter", "overloaded", "quorum-not-met", "stopping", "storage-failed"];
export const write: ProblemName[] = [
  ...read,
  "bad-context",
  "too-many-siblings",
  "idempotency-mismatch",
  "clock-skew",
  "storage-full",
];

export const operations: readonly OperationDescription[] = [
  readOperation("get"),
  readOperation("head"),
  {
    method: "put",
    path: KEY,
    operationId: "putValue",
    tags: ["keys"],
    summary: "Write a value, in place of what the context covers and of nothing else",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      ...parameters.writeHeaders,
      parameters.ttl,
      parameters.expires,
      parameters.changes,
      parameters.ifNoneMatch,
    ],
    requestBody: {
      description: "The value: any bytes, kept with their Content-Type",
      required: true,
      content: anyBytes,
    },
    responses: {
      "200": json("ExplainedWrite", "On w disks; the answer with explain=true"),
      "204": { description: "On w disks", headers: written },
      ...problems(...write, "exists", "too-large"),
    },
  },
  {
    method: "patch",
    path: KEY,
    operationId: "patchValue",
    tags: ["keys"],
    summary: "Change a part of a JSON value: the node reads it, merges its siblings, applies the patch and writes",
    parameters: [...keyInPath, ...parameters.quorumParameters, ...parameters.patchHeaders, parameters.expires],
    requestBody: {
      description: "A JSON Merge Patch (RFC 7396), or changes of counters and sets. A missing key counts as {}",
      required: true,
      content: { [MERGE_PATCH_TYPE]: { schema: {} }, ...jsonContent("KvorumPatch", KVORUM_PATCH_TYPE) },
    },
    responses: {
      "200": {
        description: "On w disks: the new value, or for a retry the value now. With explain=true an ExplainedWrite",
        headers: { ...written, "Kvorum-Expires": parameters.expiresHeader },
        content: { "application/json": { schema: {} } },
      },
      ...problems(
        ...read,
        ...(["siblings", "unpatchable", "idempotency-mismatch", "unsupported-media-type"] as const),
        ...(["too-large", "clock-skew", "storage-full"] as const),
      ),
    },
  },
  {
    method: "delete",
    path: KEY,
    operationId: "deleteValue",
    tags: ["keys"],
    summary: "Remove what the context covers; a value written concurrently survives",
    parameters: [...keyInPath, ...parameters.quorumParameters, ...parameters.writeHeaders],
    responses: {
      "200": json("ExplainedWrite", "Removed, or nothing was there; the answer with explain=true"),
      "204": { description: "Removed, or nothing was there", headers: written },
      ...problems(...write),
    },
  },
  {
    method: "get",
    path: `${KEY}/explain`,
    operationId: "explainKey",
    tags: ["cluster"],
    summary: "Where a key lives and what each replica holds; nothing is repaired by asking",
    parameters: [...keyInPath, parameters.timeout],
    responses: { "200": json("Explanation", "The copy of each replica"), ...problems(...read) },
  },
  {
    method: "get",
    path: "/v1/kv/{bucket}",
    operationId: "listKeys",
    tags: ["buckets"],
    summary: "The keys of a bucket over the whole cluster, in no promised order",
    parameters: [
      parameters.bucketInPath,
      parameters.prefix,
      parameters.limit,
      parameters.cursor,
      parameters.within,
      parameters.timeout,
    ],
    responses: { "200": json("KeyPage", "A page of keys"), ...problems(...read) },
  },
  {
    method: "get",
    path: "/v1/buckets",
    operationId: "listBuckets",
    tags: ["buckets"],
    summary: "All buckets that are configured or hold a key",
    parameters: [parameters.timeout],
    responses: { "200": json("BucketList", "The buckets"), ...problems(...read) },
  },
  {
    method: "get",
    path: "/v1/buckets/{bucket}",
    operationId: "getBucket",
    tags: ["buckets"],
    summary: "How a bucket is read and written",
    parameters: [parameters.bucketInPath],
    responses: { "200": json("BucketConfig", "Its configuration"), ...problems("bad-parameter") },
  },
  {
    method: "put",
    path: "/v1/buckets/{bucket}",
    operationId: "setBucket",
    tags: ["buckets"],
    summary: "Change how a bucket is read and written; settings that are left out stay as they are",
    parameters: [parameters.bucketInPath],
    requestBody: { required: true, content: jsonContent("BucketChange") },
    responses: {
      "200": json(
        "BucketConfig",
        "Its configuration now, on the disks of a majority and in force on all members that are up",
      ),
      ...problems(
        "bad-parameter",
        "n-fixed",
        "too-large",
        "quorum-not-met",
        "overloaded",
        "stopping",
        "storage-failed",
      ),
    },
  },
  {
    method: "delete",
    path: "/v1/buckets/{bucket}",
    operationId: "deleteBucket",
    tags: ["buckets"],
    summary: "Delete a bucket with its keys and its settings, for good",
    parameters: [parameters.bucketInPath],
    responses: {
      "204": { description: "It is gone, or there was none; the name has the default settings" },
      ...problems("bad-parameter", "quorum-not-met", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "post",
    path: "/v1/buckets/{bucket}/empty",
    operationId: "emptyBucket",
    tags: ["buckets"],
    summary: "Delete all keys of a bucket, a page at a time: send the cursor back until it is null",
    parameters: [parameters.bucketInPath, ...parameters.writer, parameters.timeout],
    requestBody: { required: true, content: jsonContent("EmptyOrder") },
    responses: { "200": json("Emptied", "So many keys are gone"), ...problems(...write, "too-large") },
  },
  {
    method: "post",
    path: "/v1/buckets/{bucket}/previews",
    operationId: "previewKeys",
    tags: ["buckets"],
    summary: "For each of some keys the beginning of its value, its size, age and expiry; nothing is changed",
    parameters: [parameters.bucketInPath, parameters.timeout],
    requestBody: { required: true, content: jsonContent("PreviewOrder") },
    responses: { "200": json("Previews", "A preview of each key"), ...problems(...read, "too-large") },
  },
  {
    method: "get",
    path: "/v1/cluster",
    operationId: "getCluster",
    tags: ["cluster"],
    summary: "The members, as this node sees them",
    responses: { "200": json("Cluster", "The cluster"), ...problems("bad-parameter") },
  },
  {
    method: "get",
    path: "/v1/ring",
    operationId: "getRing",
    tags: ["cluster"],
    summary: "The owners of every partition; with a bucket and a key, the place of that key",
    parameters: [parameters.bucketInQuery, parameters.keyInQuery],
    responses: {
      "200": { description: "The ring, or a place", content: oneOf("Ring", "Place") },
      ...problems("bad-parameter"),
    },
  },
  {
    method: "get",
    path: "/v1/cluster/plan",
    operationId: "planChange",
    tags: ["cluster"],
    summary: "What a change of the membership would move; nothing is changed",
    parameters: [parameters.change, parameters.memberInQuery, parameters.zone, parameters.weight],
    responses: {
      "200": json("Change", "What would move"),
      ...problems("bad-parameter", "not-found", "stopping", "storage-failed"),
    },
  },
  {
    method: "post",
    path: "/v1/cluster/members/{name}/leave",
    operationId: "leave",
    tags: ["cluster"],
    summary: "Let a member leave: what it holds is moved first, then its process ends",
    parameters: [parameters.memberInPath],
    responses: {
      "202": json("Change", "It is leaving"),
      ...problems("bad-parameter", "not-found", "quorum-not-met", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "delete",
    path: "/v1/cluster/members/{name}",
    operationId: "removeMember",
    tags: ["cluster"],
    summary: "Remove a member that is down; what it held is copied from the other replicas",
    parameters: [parameters.memberInPath, parameters.force],
    responses: {
      "202": json("Removal", "It is no member any more"),
      ...problems(
        "bad-parameter",
        "not-found",
        "member-alive",
        "quorum-not-met",
        "overloaded",
        "stopping",
        "storage-failed",
      ),
    },
  },
  {
    method: "get",
    path: "/v1/digests",
    operationId: "getDigests",
    tags: ["cluster"],
    summary: "The root of this node's hash tree for each partition that it holds",
    responses: { "200": json("Digests", "The roots"), ...problems("bad-parameter") },
  },
  {
    method: "get",
    path: "/v1/risk",
    operationId: "getRisk",
    tags: ["cluster"],
    summary: "What could be lost right now, as far as the members that can be reached say",
    parameters: [parameters.timeout],
    responses: {
      "200": json("Risk", "One line when all is well"),
      ...problems("bad-parameter", "overloaded", "stopping", "storage-failed"),
    },
  },
  {
    method: "get",
    path: "/v1/repair",
    operationId: "getRepair",
    tags: ["cluster"],
    summary: "How far anti-entropy is, over all members that can be reached",
    responses: { "200": json("Repair", "Its counts"), ...problems("bad-parameter", "stopping", "storage-failed") },
  },
  {
    method: "post",
    path: "/v1/repair",
    operationId: "startRepair",
    tags: ["cluster"],
    summary: "Let every member compare its replicas with the others' now, and mend what differs",
    responses: {
      "202": json("Repair", "All members that can be reached have begun"),
      ...problems("bad-parameter", "overloaded", "stopping", "storage-failed"),
    },
  },
  nodeOperation("/health/live", "isLive", "Whether the process answers", json("Health", "It does")),
  nodeOperation("/health/ready", "isReady", "Whether the node takes requests", json("Health", "It does"), "not-ready"),
  {
    ...nodeOperation(
      "/v1/backup",
      "getBackup",
      "A snapshot of this node's data folder as one stream; kvorum backup --node makes a folder of it",
      { description: "The snapshot (docs/formats/backup.md)", content: { [BACKUP_TYPE]: { schema: {} } } },
      ...(["bad-parameter", "not-found", "not-supported", "overloaded", "storage-failed", "stopping"] as const),
    ),
    parameters: resuming,
  },
  {
    ...nodeOperation(
      "/v1/backup",
      "getChangedBackup",
      "The same without the contents of files that the client has: closed ones never change",
      { description: "The snapshot (docs/formats/backup.md)", content: { [BACKUP_TYPE]: { schema: {} } } },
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
  nodeOperation("/metrics", "getMetrics", "The node's numbers for Prometheus", plain("text/plain", "Prometheus text")),
  nodeOperation("/v1/openapi.json", "getDescription", "This document", plain("application/json", "OpenAPI 3.1")),
  nodeOperation("/", "getPage", "The web console", plain("text/html", "Its page")),
  {
    ...nodeOperation("/assets/{file}", "getAsset", "A file of the console", plain("*/*", "The file"), "not-found"),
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

function readOperation(method: "get" | "head"): OperationDescription {
  const isGet = method === "get";
  const body = <T>(content: T): { content?: T } => (isGet ? { content } : {});
  return {
    method,
    path: KEY,
    operationId: isGet ? "getValue" : "headValue",
    tags: ["keys"],
    summary: isGet
      ? "Read a key: its value, or its siblings when there are several"
      : "What GET would say, without its body",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      parameters.local,
      parameters.siblings,
      parameters.accept,
    ],
    responses: {
      "200": {
        description:
          "The key has one value, or its siblings were merged: the bytes with their Content-Type, or the envelope if asked for",
        headers: found,
        ...body({ ...jsonContent("Envelope", ENVELOPE_TYPE), ...anyBytes }),
      },
      "300": { description: "Siblings stand", headers: found, ...body(jsonContent("Envelope", ENVELOPE_TYPE)) },
      "404": {
        description: "The key has no value. With a Kvorum-Context: it had one",
        headers: causal,
        ...body({ ...jsonContent("Problem", PROBLEM_TYPE), ...jsonContent("Envelope", ENVELOPE_TYPE) }),
      },
      ...(isGet ? problems(...read, "siblings") : withoutContent(problems(...read, "siblings"))),
    },
  };
}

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

/** The error answers, one for each status. Several problems may have the same status. */
export function problems(...names: readonly ProblemName[]): Record<string, Response> {
  const responses: Record<string, Response> = {};
  for (const name of [...names, "unauthorized", "forbidden"] as const) {
    const { status, title } = problemKinds[name];
    const earlier = responses[status]?.description;
    const description = `\`urn:kvorum:${name}\` ${title}`;
    responses[status] = {
      description: earlier === undefined ? description : `${earlier}. ${description}`,
      ...(status === 503 && { headers: { "Retry-After": parameters.retryAfterHeader } }),
      content: jsonContent("Problem", PROBLEM_TYPE),
    };
  }
  return responses;
}

function withoutContent(responses: Readonly<Record<string, Response>>): Record<string, Response> {
  return Object.fromEntries(Object.entries(responses).map(([status, { content: _none, ...rest }]) => [status, rest]));
}

export function json(name: DocumentName, description: string): Response {
  return { description, content: jsonContent(name) };
}

function plain(type: string, description: string): Response {
  return {
    description,
    content: { [type]: { schema: type.endsWith("json") ? { type: "object" } : { type: "string" } } },
  };
}

export function jsonContent(name: DocumentName, type = "application/json"): NonNullable<Response["content"]> {
  return { [type]: { schema: { $ref: `#/components/schemas/${name}` } } };
}

function oneOf(...names: readonly DocumentName[]): NonNullable<Response["content"]> {
  const schema = { oneOf: names.map((name) => ({ $ref: `#/components/schemas/${name}` })) };
  return { "application/json": { schema } };
}
