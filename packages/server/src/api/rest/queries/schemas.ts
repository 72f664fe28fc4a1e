/** Zod schemas of queries and their results. They are only for the OpenAPI document: the node parses queries itself. */
import { z } from "zod";
import { indexSetting } from "../indexes/schemas.js";
import { count, cursor } from "../openapi/schema-parts.js";

const object = z.record(z.string(), z.unknown());
const paths = z.array(z.string());
const names = { key: z.string(), sort: z.string().optional() };
const doubtful = z
  .array(z.string())
  .optional()
  .meta({ description: "With model: stored documents that the client must check against it" });

const selecting = {
  where: object.meta({ description: 'A value or operators for each path, such as {"status":{"$in":["open"]}}' }),
  search: z.string().meta({ description: "Each term must begin a word of the texts that an index names in words" }),
  scan: z.boolean().meta({ description: "Read the whole bucket if no index serves the query" }),
  model: z.strictObject({ defaults: object, unsure: paths, migrates: z.boolean() }).partial().meta({
    description:
      "For clients with a schema: its constant defaults, and the paths at which it may compute a missing value",
  }),
  limit: z.int().min(1).meta({ description: "The most matches of this request" }),
  cursor,
};

const query = z
  .strictObject({
    ...selecting,
    orderBy: paths.meta({ description: "Paths, each with a minus for descending order" }),
    fields: paths.meta({ description: "Return only these parts of each document" }),
    groupBy: paths.meta({ description: "For a count" }),
    sum: paths.meta({ description: "For a count" }),
    index: z.string().meta({ description: "Read this index. Only then do equal, start and end apply to its paths" }),
    equal: z.array(z.unknown()),
    start: z.unknown(),
    end: z.unknown(),
    reverse: z.boolean(),
  })
  .partial();

const bulkChange = z
  .strictObject({
    ...selecting,
    patch: object.meta({ description: "For a patch: a JSON Merge Patch, or operations" }),
    mergePatch: z.boolean().meta({ description: "The patch is a JSON Merge Patch, whatever it looks like" }),
    purge: z.boolean().meta({ description: "For a delete: also erase the history" }),
    all: z.boolean().meta({ description: "Required without where, search or prefix" }),
    dryRun: z.boolean().meta({ description: "Only list the matches, in entries" }),
    idempotencyKey: z.string().meta({ description: "The same as the header Idempotency-Key" }),
    runId: z
      .string()
      .meta({ description: "A random text, by which the retries of one call's first step are recognized" }),
    run: z.string().meta({ description: "With items: the run of the dry run that has listed them" }),
    items: z.array(z.strictObject(names)).meta({ description: "Change only these items, if they match" }),
  })
  .partial();

export const queryDocuments = {
  Query: query,
  BulkChange: bulkChange,
  FieldsPage: z.object({
    entries: z.array(z.object({ ...names, value: object, cursor: z.string() })),
    doubtful,
    cursor,
  }),
  QueryCount: z.object({
    count,
    groups: z.array(z.object({ group: object, count, sum: z.record(z.string(), z.number()).optional() })).optional(),
    doubtful,
    cursor,
  }),
  QueryPlan: z.object({
    index: z.string().nullable(),
    ranges: z.array(z.object({ index: z.string(), where: object })),
    filter: object.nullable().meta({ description: "The conditions that each document in the ranges is read for" }),
    sortsInMemory: z.boolean(),
    suggestedIndex: indexSetting.nullable(),
  }),
  BulkStep: z.object({
    examined: count,
    matched: count,
    changed: count,
    failed: count,
    failures: z
      .array(z.object({ ...names, code: z.string(), detail: z.string() }))
      .meta({ description: "The first 100" }),
    entries: z
      .array(object)
      .optional()
      .meta({ description: "Of a dry run: the matches. For a delete, only their names" }),
    run: z.string().optional().meta({ description: "Of a dry run" }),
    done: count.optional().meta({ description: "With items: how many of them this step has got to" }),
    doubtful,
    cursor,
  }),
};
