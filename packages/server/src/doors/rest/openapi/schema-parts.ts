/** The small schemas of which the documents of the HTTP API consist. */
import { z } from "zod";

export const count = z.int().nonnegative();
export const name = z.string();
export const cursor = z
  .string()
  .nullable()
  .meta({ description: "Give it back for the next page; null after the last one" });
export const timestamp = count.meta({ description: "Milliseconds since the epoch" });
export const dot = z.string().meta({ description: "One write: `actor:n`" });
export const status = z.enum(["up", "suspect", "down", "joining", "leaving"]);

export const table = z
  .object({ name: z.string(), key: z.string(), sort: z.string().optional() })
  .optional()
  .meta({ description: "For an item of a DynamoDB table: the table's name, and the values of its key attributes" });
