/** The operations on one key, as OpenAPI describes them. */
import { KVORUM_PATCH_TYPE, MERGE_PATCH_TYPE } from "@kvorum/core";
import { DECISION_TYPE } from "./document-writes.js";
import { ENVELOPE_TYPE } from "./envelope.js";
import * as parameters from "../openapi/parameters.js";
import {
  bytesContent,
  json,
  jsonContent,
  problems,
  read,
  referenceTo,
  withoutContent,
  write,
  type OperationDescription,
} from "../openapi/responses.js";
import { PROBLEM_TYPE } from "../problem.js";

const KEY = "/v1/kv/{bucket}/{key}";
const keyInPath = [parameters.bucketInPath, parameters.keyInPath, parameters.sort, parameters.sentPath];
const causal = {
  "Kvorum-Context": parameters.contextHeader,
  "Kvorum-Fallbacks": parameters.fallbacksHeader,
  "Kvorum-Questions": parameters.questionsHeader,
};
const tagged = { ...causal, ETag: parameters.entityTagHeader };
const written = { ...tagged, "Kvorum-Siblings": parameters.writtenSiblingsHeader };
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
/** Generators read a response as its first type, so that one has both schemas. */
const orEnvelope = (name: "ExplainedWrite" | "Problem", type = "application/json") => ({
  [type]: { schema: { anyOf: [referenceTo("Envelope"), referenceTo(name)] } },
  ...envelope,
});
const decisionContext: parameters.Parameter = {
  name: "Kvorum-Context",
  in: "header",
  description: "Only for a decision: the context of the read that showed the questions",
  schema: { type: "string" },
};

const conditional = ["exists", "condition-failed", "outcome-unknown"] as const;

export const keyOperations: readonly OperationDescription[] = [
  readOperation("get"),
  readOperation("head"),
  {
    method: "put",
    path: KEY,
    operationId: "putValue",
    tags: ["keys"],
    summary:
      "Write a value, in place of what the context covers and of nothing else; in a consistent bucket, in place of the value",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      ...parameters.writeHeaders,
      parameters.ttl,
      parameters.expires,
      parameters.changes,
      parameters.siblingsOfWrite,
      parameters.rebase,
      asEnvelope,
      ...parameters.conditions,
    ],
    requestBody: {
      description: "The value: any bytes, kept with their Content-Type, which may also be another than these",
      required: true,
      content: { ...jsonContent("JsonValue"), ...bytesContent() },
    },
    responses: {
      "200": {
        description: "On w disks; the answer with explain=true, or the envelope of a document",
        content: orEnvelope("ExplainedWrite"),
      },
      "204": { description: "On w disks", headers: written },
      ...problems(...write, ...conditional, "too-large"),
    },
  },
  {
    method: "patch",
    path: KEY,
    operationId: "patchValue",
    tags: ["keys"],
    summary: "Change a part of a JSON value: the node reads it, merges its siblings, applies the patch and writes",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      ...parameters.patchHeaders,
      parameters.siblingsOfWrite,
      decisionContext,
      asEnvelope,
      parameters.expires,
      ...parameters.conditions,
    ],
    requestBody: {
      description:
        "A JSON Merge Patch (RFC 7396), or changes of counters and sets. A missing key counts as {}. With siblings=document also a decision: an object with a value for each path, or a list of [path, value], in which [path] removes",
      required: true,
      content: {
        ...jsonContent("MergePatch", MERGE_PATCH_TYPE),
        ...jsonContent("KvorumPatch", KVORUM_PATCH_TYPE),
        ...jsonContent("PathDecision", DECISION_TYPE),
      },
    },
    responses: {
      "200": {
        description: "On w disks: the new value, or for a retry the value now. With explain=true an ExplainedWrite",
        headers: { ...written, "Kvorum-Expires": parameters.expiresHeader },
        content: { "application/json": { schema: {} }, ...envelope },
      },
      "204": { description: "The decision has deleted the document", headers: written },
      ...problems(
        ...read,
        ...conditional,
        ...(["siblings", "unpatchable", "idempotency-mismatch", "unsupported-media-type"] as const),
        ...(["too-large", "clock-skew", "storage-full", "bad-context", "not-found"] as const),
      ),
    },
  },
  {
    method: "delete",
    path: KEY,
    operationId: "deleteValue",
    tags: ["keys"],
    summary: "Remove what the context covers; a value written concurrently survives",
    parameters: [
      ...keyInPath,
      ...parameters.quorumParameters,
      ...parameters.writeHeaders,
      parameters.siblingsOfWrite,
      ...parameters.conditions,
    ],
    responses: {
      "200": json("ExplainedWrite", "Removed, or nothing was there; the answer with explain=true"),
      "204": { description: "Removed, or nothing was there", headers: written },
      ...problems(...write, ...conditional),
    },
  },
  {
    method: "get",
    path: "/v1/ranges/{bucket}/{key}",
    operationId: "readRange",
    tags: ["keys"],
    summary: "The items of a key in an ordered bucket, by the UTF-8 bytes of their sort keys",
    parameters: [
      ...keyInPath.filter((each) => each !== parameters.sort),
      ...parameters.bounds,
      parameters.limit,
      parameters.cursor,
      parameters.siblingsOfItems,
      parameters.r,
      parameters.timeout,
    ],
    responses: { "200": json("RangePage", "A page of items; the last one has no cursor"), ...problems(...read) },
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
];

function readOperation(method: "get" | "head"): OperationDescription {
  const isGet = method === "get";
  const refusals = problems(...read, "siblings", "condition-failed");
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
      ...parameters.conditions,
    ],
    responses: {
      "200": {
        description:
          "The key has one value, or its siblings were merged: the bytes with their Content-Type, or the envelope if asked for",
        headers: found,
        ...body({ ...bytesContent("*/*"), ...envelope }),
      },
      "300": { description: "Siblings stand", headers: found, ...body(envelope) },
      "304": { description: "If-None-Match names the value that the key has", headers: found },
      "404": {
        description: "The key has no value. With a Kvorum-Context: it had one",
        headers: causal,
        ...body(orEnvelope("Problem", PROBLEM_TYPE)),
      },
      ...(isGet ? refusals : withoutContent(refusals)),
    },
  };
}
