/** Zod schemas of a batch and its response. */
import { limits } from "@kvorum/core";
import { z } from "zod";
import { item } from "../keys/schemas.js";
import { count } from "../openapi/schema-parts.js";
import { problem } from "../openapi/schemas.js";
import { transactionOperation } from "../transactions/schemas.js";

export const batchOperation = transactionOperation.extend({
  op: z.enum(["get", "put", "delete"]),
  bucket: z.string(),
  key: z.string().meta({ description: "Operations on one key run in their order" }),
  context: z.string().nullable().optional().meta({ description: "As the header Kvorum-Context; also `current`" }),
});

const result = z.object({
  ...problem.partial().shape,
  ...item.partial().shape,
  status: z.int().meta({ description: "As for a request of its own. An error other than 404 has a problem's fields" }),
  siblingCount: count.optional().meta({ description: "After a write: how many values the key has" }),
  questions: count.optional().meta({ description: "After a put of a document: as the header Kvorum-Questions" }),
});

export const batchDocuments = {
  Batch: z.strictObject({ operations: z.array(batchOperation).max(limits.batchOperationsMax) }),
  BatchResults: z.object({ results: z.array(result).meta({ description: "In the order of the operations" }) }),
} as const;
