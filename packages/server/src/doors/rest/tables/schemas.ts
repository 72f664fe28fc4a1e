/** Zod schemas of a table's items. DynamoDB's own rules check each item, so here it may be anything. */
import { limits } from "@kvorum/core";
import { z } from "zod";
import { count } from "../openapi/schema-parts.js";

const items = z.array(z.unknown().meta({ description: 'An item in DynamoDB\'s JSON, such as {"id":{"S":"a"}}' }));

export const tableDocuments = {
  TableNames: z.object({
    name: z.string(),
    bucket: z.string().meta({ description: "The bucket of its items" }),
    key: z.string().optional().meta({ description: "The key in that bucket, if one was asked for" }),
    sort: z.string().optional().meta({ description: "The sort key there; empty if the table has none" }),
  }),
  TableItems: z.strictObject({ items: items.max(limits.batchOperationsMax) }),
  TablePage: z.object({ items, cursor: z.string().nullable().meta({ description: "Null after the last page" }) }),
  TableItemsPut: z.object({
    refused: z.array(z.object({ index: count, reason: z.string() })).meta({ description: "All others are stored" }),
  }),
} as const;
