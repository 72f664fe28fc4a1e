/** Zod schemas of the responses about clients' traffic. They also validate the reports that other members send. */
import { z } from "zod";
import { sampleFields } from "../../../observability/traffic/samples.js";
import { explainedWrite } from "../keys/schemas.js";
import { table, timestamp } from "../openapi/schema-parts.js";

const rate = z.number().nonnegative().meta({ description: "In a second" });
const unreached = z.array(z.string()).meta({ description: "Members that did not respond" });
const node = { node: z.string() };

const column = z.array(z.number().nonnegative().nullable());
const columns = Object.fromEntries(sampleFields.map((field) => [field, column])) as Record<
  (typeof sampleFields)[number],
  typeof column
>;

/** One member's part of the response to `GET /v1/traffic`: its request rates and latencies over time. */
export const memberTraffic = z.object({
  everyMs: z.int().positive(),
  since: timestamp.meta({ description: "When the first sample began, in milliseconds since the epoch" }),
  ...columns,
});

export const memberHotKeys = z.object({
  requests: rate,
  keys: z
    .array(
      z.object({
        bucket: z.string(),
        key: z.string(),
        sort: z.string().optional(),
        table,
        reads: rate,
        writes: rate,
        share: z.number().min(0).max(1).meta({ description: "Of this member's reads and writes" }),
      }),
    )
    .meta({ description: "The hottest first; keys with a very small share are left out" }),
});

export const memberSlowRequests = z.array(
  z.object({
    id: z.string(),
    at: timestamp,
    operation: z.enum(["get", "put", "patch", "delete"]),
    bucket: z.string(),
    key: z.string(),
    sort: z.string().optional(),
    table,
    door: z.string().meta({ description: "How it came: http, client, embedded, member" }),
    result: z.string().meta({ description: "ok, or the problem's name" }),
    trace: explainedWrite.shape.trace,
  }),
);

export const traffic = z
  .object({ members: z.array(memberTraffic.extend(node)), unreached })
  .meta({ description: "Rates are per second, times in milliseconds; a time is null if there was no such request" });

export const hotKeys = z.object({ members: z.array(memberHotKeys.extend(node)), unreached });

export const slowRequests = z.object({
  requests: z.array(memberSlowRequests.element.extend(node)).meta({ description: "The newest first" }),
  unreached,
});

/** The schemas of the responses about clients' traffic, by their names in the OpenAPI document. */
export const trafficDocuments = { HotKeys: hotKeys, SlowRequests: slowRequests, Traffic: traffic } as const;
