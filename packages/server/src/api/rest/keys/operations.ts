/** The operations on one key. */
import { KVORUM_PATCH_TYPE, MERGE_PATCH_TYPE } from "@kvorum/core";
import { DECISION_TYPE } from "./document-writes.js";
import { SAVE_TYPE } from "./save-body.js";
import { ENVELOPE_TYPE } from "./envelope.js";
import * as parameters from "../openapi/parameters.js";
import {
  bytesContent,
  json,
  jsonContent,
  oneOf,
  problems,
  read,
  referenceTo,
  withoutContent,
  write,
} from "../openapi/responses.js";
import { PROBLEM_TYPE } from "../problem.js";
import * as cluster from "../cluster/handlers.js";
import type { Description, HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";
import * as lists from "./list-handlers.js";

const KEY = "/v1/kv/:bucket/:key";
const keyInPath = [parameters.bucketInPath, parameters.keyInPath, parameters.sort, parameters.sentPath];
const causal = {
  "Kvorum-Context": parameters.contextHeader,
  "Kvorum-Fallbacks": parameters.fallbacksHeader,
  "Kvorum-Questions": parameters.questionsHeader,
};
const tagged = { ...causal, ETag: parameters.entityTagHeader };
const written = {
  ...tagged,
  "Kvorum-Siblings": parameters.writtenSiblingsHeader,
};
const found = {
  ...tagged,
  "Kvorum-Siblings": parameters.siblingsHeader,
  "Kvorum-Expires": parameters.expiresHeader,
};

const asEnvelope = {
  ...parameters.accept,
  description: `With siblings=document, ${ENVELOPE_TYPE} returns the envelope of the key after the write`,
};
const envelope = jsonContent("Envelope", ENVELOPE_TYPE);
/**
 * Describes a response whose body is either the envelope (the JSON with all siblings of a key) or JSON with the schema
 * `name`. The two have different media types, but generated clients parse every response as the first type that is
 * listed. So the first type allows both schemas.
 */
const orEnvelope = (name: "ExplainedWrite" | "Problem", type = "application/json") => ({
  [type]: { schema: { anyOf: [referenceTo("Envelope"), referenceTo(name)] } },
  ...envelope,
});
const decisionContext: parameters.Parameter = {
  name: "Kvorum-Context",
  in: "header",
  description: "Only when resolving conflicts, or for a write-back with touch=true: the causal context of the read",
  schema: { type: "string" },
};

const conditional = ["exists", "condition-failed", "outcome-unknown"] as const;

export const keyOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: KEY,
    needs: "read",
    metric: "get",
    handle: handlers.get,
    ...reading("get"),
    head: reading("head"),
  },
  {
    method: "PUT",
    path: KEY,
    needs: "write",
    metric: "put",
    handle: handlers.put,
    operationId: "putValue",
    tags: ["keys"],
    summary:
      "Write a value. It replaces only the versions that the causal context covers; in a strongly consistent " +
      "bucket, it replaces the current value",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      ...parameters.writeHeaders,
      parameters.ttl,
      parameters.expires,
      parameters.changes,
      parameters.siblingsOfWrite,
      parameters.rebase,
      parameters.lostFor,
      parameters.only,
      parameters.restore,
      asEnvelope,
      ...parameters.conditions,
    ],
    requestBody: {
      description:
        "The value: any bytes, stored with their Content-Type, which is not limited to those listed here. With " +
        "siblings=document, a Save has the new document and the one that was edited",
      required: true,
      content: { ...jsonContent("JsonValue"), ...jsonContent("Save", SAVE_TYPE), ...bytesContent() },
    },
    responses: {
      "200": {
        description:
          "Stored on the disks of w replicas. The body is the trace if explain=true, or the envelope of a document",
        content: orEnvelope("ExplainedWrite"),
      },
      "204": { description: "On w disks", headers: written },
      ...problems(...write, ...conditional, "context-used", "too-large"),
    },
  },
  {
    method: "PATCH",
    path: KEY,
    // A patch responds with the new value, so it also needs the permission to read.
    needs: ["read", "write"],
    metric: "patch",
    handle: handlers.patch,
    operationId: "patchValue",
    tags: ["keys"],
    summary:
      "Update part of a JSON value: the node reads it, merges its siblings, applies the patch and writes the result",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      ...parameters.patchHeaders,
      parameters.only,
      parameters.touch,
      parameters.siblingsOfWrite,
      decisionContext,
      asEnvelope,
      parameters.expires,
      ...parameters.conditions,
    ],
    requestBody: {
      description:
        "A JSON Merge Patch (RFC 7396), or operations on counters and sets. A missing key is treated as {}. " +
        "With siblings=document, the body can also resolve conflicts: send an object with a value for each " +
        "path, or a list of [path, value] pairs, in which [path] alone removes the field",
      required: true,
      content: {
        ...jsonContent("MergePatch", MERGE_PATCH_TYPE),
        ...jsonContent("KvorumPatch", KVORUM_PATCH_TYPE),
        ...jsonContent("PathDecision", DECISION_TYPE),
      },
    },
    responses: {
      "200": {
        description:
          "Stored on the disks of w replicas. The body is the new value, the current value for a retry, or an " +
          "ExplainedWrite if explain=true",
        headers: { ...written, "Kvorum-Expires": parameters.expiresHeader },
        content: { "application/json": { schema: {} }, ...envelope },
      },
      "204": {
        description: "The caller has declined the new value, or the resolution deleted the document",
        headers: written,
      },
      ...problems(
        ...read,
        ...conditional,
        ...(["siblings", "unpatchable", "idempotency-mismatch", "unsupported-media-type"] as const),
        ...(["too-large", "clock-skew", "storage-full", "bad-context", "not-found"] as const),
      ),
    },
  },
  {
    method: "DELETE",
    path: KEY,
    needs: "write",
    metric: "delete",
    handle: handlers.remove,
    operationId: "deleteValue",
    tags: ["keys"],
    summary: "Delete the versions that the causal context covers; a concurrently written value is kept",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      ...parameters.writeHeaders,
      parameters.siblingsOfWrite,
      parameters.purge,
      ...parameters.conditions,
    ],
    responses: {
      "200": json(
        "ExplainedWrite",
        "The key was deleted or had no value. The body is the trace that explain=true requests",
      ),
      "204": { description: "The key was deleted or had no value", headers: written },
      ...problems(...write, ...conditional),
    },
  },
  {
    method: "GET",
    path: "/v1/ranges/:bucket/:key",
    needs: "read",
    metric: "range",
    handle: lists.range,
    operationId: "readRange",
    tags: ["keys"],
    summary: "List the items of a key in an ordered bucket, sorted by the UTF-8 bytes of their sort keys",
    parameters: [
      ...keyInPath.filter((each) => each !== parameters.sort),
      ...parameters.bounds,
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
        description: "A page of items, or their count; the last page has no cursor",
        content: oneOf("RangePage", "Count"),
      },
      ...problems(...read),
    },
  },
  {
    method: "GET",
    path: `${KEY}/explain`,
    needs: ["observe", "read"],
    metric: "explain",
    handle: cluster.explain,
    operationId: "explainKey",
    tags: ["cluster"],
    summary: "Show a key's replicas and what each one stores, without triggering read repair",
    parameters: [...keyInPath, parameters.timeout],
    responses: { "200": json("Explanation", "Each replica's copy"), ...problems(...read) },
  },
];

function reading(method: "get" | "head"): Description {
  const isGet = method === "get";
  const refusals = problems(...read, "siblings", "condition-failed");
  const body = <T>(content: T): { content?: T } => (isGet ? { content } : {});
  return {
    operationId: isGet ? "getValue" : "headValue",
    tags: ["keys"],
    summary: isGet
      ? "Read a key's value, or its concurrent versions (siblings) if it has several"
      : "The same as GET, without the body",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      parameters.local,
      parameters.lostFor,
      parameters.siblings,
      parameters.accept,
      ...parameters.conditions,
    ],
    responses: {
      "200": {
        description:
          "The key has one value, or its siblings were merged. The body is the value with its Content-Type, or " +
          "the envelope if you requested it",
        headers: found,
        ...body({ ...bytesContent("*/*"), ...envelope }),
      },
      "300": { description: "The key has concurrent versions (siblings)", headers: found, ...body(envelope) },
      "304": { description: "If-None-Match matches the key's current version", headers: found },
      "404": {
        description:
          "The key has no value. Send the Kvorum-Context with the PUT that creates it, so that concurrent creations merge",
        headers: causal,
        ...body(orEnvelope("Problem", PROBLEM_TYPE)),
      },
      ...(isGet ? refusals : withoutContent(refusals)),
    },
  };
}
