/** Zod schemas of the requests and responses about subscriptions. */
import { subscriptionLimits } from "@kvorum/core";
import { z } from "zod";
import { count, timestamp } from "../openapi/schema-parts.js";

const key = z.string().meta({ description: "Follow only this key; in an ordered bucket, all of its items" });
const prefix = z.string().meta({ description: "Follow only keys that begin with this; with a key, its sort keys" });
const tickets = (description: string) => z.array(z.string()).default([]).meta({ description });

export const subscriptionOrder = z.strictObject({
  from: z
    .enum(["start", "now"])
    .default("start")
    .meta({ description: "Whether a new subscription begins with all keys that exist, or with the next change" }),
  keep: z.union([z.number(), z.string()], "expected seconds, or a duration such as 7d").optional().meta({
    description: "It ends when no worker has run it for this long: seconds, or a duration. A new one gets 7d",
  }),
  key: key.default(""),
  prefix: prefix.default(""),
});

export const workReport = z.strictObject({
  done: tickets("The tickets of the changes that are handled"),
  failed: z
    .array(z.strictObject({ ticket: z.string(), error: z.string().default("") }))
    .default([])
    .meta({ description: "These changes come again later. Operators see the error" }),
  working: tickets(`These stay with this worker for another ${subscriptionLimits.leaseMs / 1_000} s`),
  returned: tickets("These were not begun, and go to the next worker"),
  limit: z
    .int()
    .min(0)
    .max(subscriptionLimits.changesMax)
    .default(1)
    .meta({ description: "The most changes to return. With 0, the request only reports" }),
});

const subscriptionStatus = z.object({
  bucket: z.string(),
  name: z.string(),
  key: key.optional(),
  prefix: prefix.optional(),
  state: z.enum(["running", "idle", "ended"]),
  backlog: count.meta({ description: "How many keys have a change that no handler has finished" }),
  estimated: z.boolean().meta({ description: "Whether the backlog and its age are estimates, as for a long backlog" }),
  ageSeconds: z.number().meta({ description: "How long the oldest of those changes has waited" }),
  failing: count.meta({ description: "How many keys have failed, and are being retried" }),
  failingKeys: z
    .array(z.object({ key: z.string(), sort: z.string().optional(), failures: count, problem: z.string() }))
    .meta({ description: "The first few. Empty without the permission list on the bucket" }),
  keepSeconds: z.number(),
  lastRunAt: timestamp,
  endsAt: timestamp.meta({ description: "When it ends if no worker comes, or when it has ended" }),
});
export type SubscriptionStatus = z.infer<typeof subscriptionStatus>;

const subscriptionList = z.object({
  subscriptions: z.array(subscriptionStatus),
  unreached: z
    .array(z.string())
    .meta({ description: "Members that have not responded. A backlog may then be too low" }),
});
export type SubscriptionList = z.infer<typeof subscriptionList>;

export const subscriptionDocuments = {
  SubscriptionOrder: subscriptionOrder,
  SubscriptionList: subscriptionList,
  WorkReport: workReport,
  Work: z.object({
    changes: z
      .array(z.looseObject({ ticket: z.string(), key: z.string(), sort: z.string().optional(), deleted: z.boolean() }))
      .meta({ description: "Each has its ticket, and the fields of a watch's change event" }),
    restart: z.object({ ticket: z.string(), reason: z.string() }).optional().meta({
      description: "The bucket may have lost data. When this ticket is done, all keys come again",
    }),
  }),
};
