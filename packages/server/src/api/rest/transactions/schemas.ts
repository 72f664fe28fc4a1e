/** Zod schemas of a transaction and its response. */
import { limits, operationKinds } from "@kvorum/core";
import { z } from "zod";
import { lifetime } from "../lifetimes.js";

const encoding = z.enum(["utf8", "base64"]);

export const transactionOperation = z.strictObject({
  op: z.enum(operationKinds).meta({ description: "A `check` only has a condition" }),
  bucket: z.string().meta({ description: "A consistent bucket" }),
  key: z.string().meta({ description: "Each key may be named once" }),
  sort: z.string().optional().meta({ description: "In an ordered bucket; left out: the empty sort key" }),
  ifMatch: z.string().optional().meta({ description: "The ETag that the key must have, or `*` for any" }),
  ifAbsent: z.boolean().optional().meta({ description: "The key must have no value" }),
  value: z.string().optional().meta({ description: "For a `put`" }),
  encoding: encoding.optional().meta({ description: "Of the value; left out: utf8" }),
  contentType: z.string().optional().meta({ description: "Left out: JSON, text or bytes, as the value suggests" }),
  ttl: lifetime(z.number()).optional().meta({
    description: "Seconds, or a duration such as 30m, until the value expires, 0 for never; left out: the bucket's",
  }),
  expires: z.number().optional().meta({ description: "Instead of ttl: milliseconds since the epoch" }),
});

const result = z.object({
  etag: z.string().optional().meta({ description: "Of the value that was written, read or checked" }),
  expires: z.number().optional().meta({ description: "When that value expires, in milliseconds since the epoch" }),
  value: z.string().optional().meta({ description: "For a `get` of a key that has one" }),
  encoding: encoding.optional(),
});

export const transactionDocuments = {
  Transaction: z.strictObject({ operations: z.array(transactionOperation).min(1).max(limits.transactionKeysMax) }),
  TransactionResults: z.object({ results: z.array(result).meta({ description: "In the order of the operations" }) }),
} as const;
