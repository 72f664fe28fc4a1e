/** Small zod schemas that many requests and responses of the HTTP API share. */
import { z } from "zod";

export const count = z.int().nonnegative();
export const name = z.string();
export const cursor = z
  .string()
  .nullable()
  .meta({ description: "The cursor to send for the next page; null on the last page" });
export const timestamp = count.meta({ description: "Milliseconds since the epoch" });
export const dot = z.string().meta({ description: "The ID of one write (a dot), as `actor:n`" });
export const status = z.enum(["up", "suspect", "down", "joining", "leaving"]);

export const table = z
  .object({ name: z.string(), key: z.string(), sort: z.string().optional() })
  .optional()
  .meta({ description: "For an item of a DynamoDB table: the table's name, and the values of its key attributes" });
