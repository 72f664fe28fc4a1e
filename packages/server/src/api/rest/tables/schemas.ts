/**
 * Zod schemas of the REST routes for DynamoDB tables. An item may be anything here, because the DynamoDB API's own
 * rules check it later.
 */
import { limits } from "@kvorum/core";
import { z } from "zod";
import { tableDefinition } from "../../../dynamodb/model/tables/definition.js";
import { count } from "../openapi/schema-parts.js";

const item = z.unknown().meta({ description: 'An item in DynamoDB\'s JSON, such as {"id":{"S":"a"}}' });
const items = z.array(item);
const attributes = z.record(z.string(), z.unknown());
const write = z.union(
  [
    z.strictObject({
      versions: z
        .array(z.strictObject({ item: attributes, history: z.base64().optional() }))
        .min(1)
        .meta({ description: "The oldest first. Only an available table takes several, as siblings" }),
    }),
    z.strictObject({ delete: attributes.meta({ description: "The key of an item" }) }),
  ],
  'expected {"versions":[{"item":…}]} or {"delete":KEY}',
);

export const tableDocuments = {
  TableNames: z.object({
    name: z.string(),
    bucket: z.string().meta({ description: "The bucket of its items" }),
    key: z.string().optional().meta({ description: "The key in that bucket, if one was asked for" }),
    sort: z.string().optional().meta({ description: "The sort key there; empty if the table has none" }),
  }),
  TableItems: z.strictObject({ items: items.max(limits.batchOperationsMax) }),
  TablePage: z.object({ items, cursor: z.string().nullable().meta({ description: "Null after the last page" }) }),
  TableDefinition: tableDefinition,
  TableDefined: z.object({ bucket: z.string().meta({ description: "The bucket of its items" }) }),
  TableDescribed: z.object({
    bucket: z.string(),
    definition: tableDefinition,
    building: z.array(z.string()).meta({ description: "The global indexes that can't be queried yet" }),
  }),
  TableDeleted: z.object({ deleted: z.literal(true) }),
  TableWrites: z.strictObject({
    writes: z.array(write).max(limits.batchOperationsMax).meta({ description: "They run in any order" }),
    ifAbsent: z.boolean().optional().meta({ description: "Items that the table has already are not replaced" }),
  }),
  TableItemsPut: z.object({
    refused: z.array(z.object({ index: count, reason: z.string() })).meta({ description: "All others are stored" }),
  }),
} as const;
