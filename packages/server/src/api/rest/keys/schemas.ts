/** Zod schemas of the JSON about one key: the envelope with all its siblings, patches, and the trace of a request. */
import { limits, tracedAnswers, tracedQuestions, type Trace } from "@kvorum/core";
import { z } from "zod";
import type { EnvelopeDocument, ItemDocument } from "./envelope.js";
import { count, cursor, dot, name, timestamp } from "../openapi/schema-parts.js";

const version = z.string().optional().meta({ description: "In a consistent bucket: the ETag without its quotes" });
const quorum = z.object({ needed: count, received: count, fallbacks: count });
const milliseconds = z.number().nonnegative();

export const trace = z.object({
  coordinator: name,
  passedOnBy: name
    .optional()
    .meta({ description: "The node that took the request and passed it on to the coordinator" }),
  partition: count,
  preferenceList: z.array(name),
  answeredMs: milliseconds.meta({
    description: "When the quorum was reached. Without explain=true, the response is sent at this moment",
  }),
  replicas: z.array(
    z.object({
      node: name,
      role: z.enum(["primary", "fallback"]),
      for: name.optional().meta({ description: "The primary replica for which a fallback keeps the write" }),
      asked: z.enum(tracedQuestions),
      askedMs: milliseconds.meta({ description: "Milliseconds since the asking node took the request" }),
      answeredMs: milliseconds.nullable().meta({ description: "Null if there was no response" }),
      gaveUpMs: milliseconds
        .optional()
        .meta({ description: "How long the coordinator waited for a response that never came" }),
      answer: z.enum(tracedAnswers),
      counted: z.boolean().meta({ description: "It was among the replies that the quorum was made of" }),
    }),
  ),
  repaired: z.array(name).meta({ description: "Members that read repair updated after the response" }),
  hints: z.array(z.object({ for: name, on: name })).meta({
    description: "Replicas that missed the write, each with the member that keeps a hint for it",
  }),
}) satisfies z.ZodType<Trace>;

const held = z.object({ value: z.unknown().optional().meta({ description: "Omitted if the path has no value" }) });

export const openPath = z.object({
  path: z.string().meta({ description: "Such as /lines/sku=pen/qty; empty for the whole value" }),
  kind: z.enum(["conflict", "unknown"]).meta({
    description: "conflict: several versions changed it. unknown: they differ, and it is not known which changed it",
  }),
  ancestor: held.optional().meta({ description: "What the writers had read there; left out if it is not known" }),
  candidates: z.array(
    held.extend({
      siblings: z.array(count).meta({ description: "Their indexes, from 0; none for a delete of the document" }),
      timestamp: timestamp.meta({ description: "When the value was set, in milliseconds since the epoch" }),
      writer: z.string().optional().meta({ description: "The name of the client that set it, if that gave one" }),
      site: z.string().optional().meta({ description: "In a linked bucket: the site at which the value was set" }),
    }),
  ),
});

const sibling = z.object({
  value: z.string(),
  encoding: z.enum(["utf8", "base64"]).meta({ description: "How `value` holds the bytes" }),
  contentType: z.string(),
  dot,
  timestamp,
  expires: timestamp.optional().meta({
    description: "Milliseconds since the epoch from which on no read shows it; left out for a value that stays",
  }),
  clock: z.record(z.string(), count).meta({
    description:
      "The version vector that the write was made with, its own dot included: by it any two versions can be compared. Only that dot, if it has more than 65,536 actors",
  }),
  origin: z.object({
    node: name.meta({ description: "Where the write was coordinated" }),
    site: z
      .string()
      .optional()
      .meta({ description: "That node's site, if a key of a linked bucket has several versions" }),
    fallback: z.boolean().meta({ description: "Whether that node wrote it as a fallback" }),
    context: z.boolean().meta({ description: "Whether the write followed a read; false for a blind one" }),
    writer: z
      .string()
      .max(2 * limits.writerCharsMax)
      .optional()
      .meta({
        description: "The name of the application or person that wrote it, as given by the writer",
      }),
  }),
  changed: z
    .array(z.string())
    .optional()
    .meta({ description: "With siblings=merge: the paths that this version is known to have changed" }),
});

const sort = z.string().optional().meta({ description: "In an ordered bucket" });

const merge = {
  merged: z
    .unknown()
    .optional()
    .meta({
      description:
        "With siblings=merge: the merged value without its conflicting paths; null if the whole value conflicts. " +
        "With siblings=document, these paths have their newest values",
    }),
  paths: z
    .array(openPath)
    .optional()
    .meta({ description: "With `merged`: the conflicts that the merge could not resolve" }),
  unmerged: z
    .string()
    .optional()
    .meta({ description: "Why `merged` is null and only the siblings are returned: they are binary, or too large" }),
};

export const item = z.object({
  context: z.string().optional().meta({ description: "In an available bucket: for the write that follows" }),
  etag: z.string().optional().meta({ description: "In a consistent bucket: for If-Match" }),
  siblings: z.array(sibling),
  ...merge,
}) satisfies z.ZodType<ItemDocument>;

const listed = item.extend({
  cursor: z.string().optional().meta({ description: "With cursors=true: continues the list after this item" }),
  merged: z.unknown().optional().meta({
    description:
      "As in the envelope. An item of an available table with several versions always has it: what SDKs see, or null if a delete is the newest",
  }),
});

export const entryPage = z.object({ entries: z.array(z.object({ key: z.string(), sort, ...listed.shape })), cursor });
export const rangePage = z.object({ items: z.array(z.object({ sort: z.string(), ...listed.shape })), cursor });

export const envelope = z.object({
  bucket: name,
  key: z.string(),
  sort,
  context: z.string().max(limits.contextCharsMax).nullable().meta({
    description:
      "Send it back as Kvorum-Context with the write that follows this read; null in a consistent bucket, and if a local read finds no trace of the key",
  }),
  version,
  siblings: z.array(sibling),
  ...merge,
  ancestor: held.optional().meta({ description: "With siblings=merge: what all writers had read, if it is known" }),
  quorum,
  trace: trace.optional(),
}) satisfies z.ZodType<EnvelopeDocument>;

/**
 * The response to a PUT, PATCH or DELETE with `explain=true`. A document's write that asks for the envelope (the JSON
 * with all siblings) gets the trace in that instead.
 */
export const explainedWrite = z.object({
  value: z.string().optional().meta({ description: "After a PATCH: the new value" }),
  context: z.string().nullable(),
  version,
  quorum,
  trace,
});

const elements = z.record(z.string(), z.array(z.unknown()));

/**
 * The schema of a patch. It is only for the OpenAPI document: the node parses patches itself, so that numbers keep
 * their digits.
 */
export const kvorumPatch = z.strictObject({
  initial: z
    .unknown()
    .optional()
    .meta({ description: "The value to start from if the key has none. The default is {}" }),
  rename: z
    .record(z.string(), z.string())
    .optional()
    .meta({ description: "By path, the path to move the field to, before all other operations" }),
  set: z.record(z.string(), z.unknown()).optional().meta({
    description: "By path, the value to assign before the other operations. It may be null, and needs no rule",
  }),
  increment: z
    .record(z.string(), z.number())
    .optional()
    .meta({ description: "By path; in an available bucket each needs the rule sum" }),
  add: elements
    .optional()
    .meta({ description: "By path, the elements to add; in an available bucket each path needs the rule set" }),
  remove: elements
    .optional()
    .meta({ description: "By path, the elements to remove; in an available bucket each path needs the rule set" }),
});

/**
 * A schema for a free-form JSON body. Generators of OpenAPI clients make a class for a schema with `allOf`, so its type
 * is wrapped in one. The body needs a class, because generated clients choose the request's Content-Type by it.
 */
const bodyOf = (description: string, type = ["object", "array", "string", "number", "boolean", "null"]) =>
  z.unknown().meta({ description, allOf: [{ type }] });

/** Schemas of request bodies that only the OpenAPI document uses. No request is validated with them. */
export const jsonBodies = {
  JsonValue: bodyOf("Any JSON"),
  Save: z.strictObject({
    base: z.unknown().meta({
      description: "The document that was read with the Kvorum-Context. With the context of a 404, the initial value",
    }),
    shown: z.unknown().optional().meta({
      description: "The base with the defaults and migrations of the writer's model, which then count as no change",
    }),
    value: z.unknown().meta({ description: "The new document. Only its differences from base count" }),
  }),
  MergePatch: bodyOf("A JSON Merge Patch (RFC 7396)"),
  PathDecision: bodyOf("The chosen value for each path", ["object", "array"]),
};
