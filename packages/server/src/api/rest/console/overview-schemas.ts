/** Zod schemas of the console's overviews: the members' use of resources, and previews of keys. */
import { contentKinds, limits } from "@kvorum/core";
import { z } from "zod";
import type { Usage } from "../../../observability/metrics/usage.js";
import { ownResources } from "../cluster/resource-schemas.js";
import { count, timestamp } from "../openapi/schema-parts.js";

const usage = z.object({
  upMs: count.meta({ description: "Milliseconds since its start" }),
  storedBytes: count.nullable().meta({ description: "What its store takes on the disk" }),
  disk: z
    .object({ size: z.number().nonnegative(), free: z.number().nonnegative() })
    .nullable()
    .meta({ description: "The size in bytes of the file system of its data directory" }),
  processor: z
    .number()
    .nonnegative()
    .nullable()
    .meta({ description: "CPU usage in the last few seconds; 1 is one full core" }),
}) satisfies z.ZodType<Usage>;

export const USAGE_TOPIC = "usage";
/**
 * The schema of a member's report on its uptime, CPU, disk, memory and number of keys. The member that serves
 * `GET /v1/usage` collects this report from all members.
 */
export const memberUsage = usage.extend({
  ...ownResources,
  keys: count.meta({ description: "Live keys that it stores as a primary replica" }),
});

export const clusterUsage = z.object({
  members: z.array(memberUsage.extend({ node: z.string() })),
  unreached: z
    .array(z.string())
    .meta({ description: "Members that did not respond, or whose release does not report this" }),
});

export const previewOrder = z.strictObject({
  keys: z.array(z.string()).max(limits.previewKeysMax),
  sorts: z.array(z.string()).optional().meta({ description: "In an ordered bucket: the sort key for each key" }),
});

const newest = z.object({
  kind: z.enum(contentKinds),
  contentType: z.string(),
  text: z.string().meta({ description: "The beginning of JSON or text, on one line; empty for other values" }),
  bytes: count,
  timestamp,
  expires: timestamp.optional(),
});

const preview = z.object({
  key: z.string(),
  sort: z.string().optional(),
  siblings: count.meta({ description: "Versions with a value; 0 if the key has none, or could not be read" }),
  newest: newest.optional().meta({ description: "The version that was written last" }),
  merged: newest.optional().meta({
    description: "If there are several versions: the value that applications read, if that is a single value",
  }),
  questions: count.optional().meta({ description: "Of several versions: what their merge leaves open" }),
  problem: z.string().optional().meta({ description: "Why the key could not be read" }),
});
export type Preview = z.infer<typeof preview>;

export const previews = z.object({ previews: z.array(preview).meta({ description: "In the order of the keys" }) });

/** The schemas for the console's previews of keys and for the members' use of resources, by their names in OpenAPI. */
export const overviewDocuments = { PreviewOrder: previewOrder, Previews: previews, Usage: clusterUsage } as const;
