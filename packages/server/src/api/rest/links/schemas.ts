/** Zod schemas of the requests and responses about links to other clusters. */
import { linkStates } from "@kvorum/core";
import { z } from "zod";
import { count, timestamp } from "../openapi/schema-parts.js";

export const linkInvitation = z.strictObject({
  buckets: z.array(z.string()).meta({ description: "Available buckets, plain or ordered" }),
  prefix: z.string().optional().meta({
    description: "Replicate only keys that begin with this prefix. It must end in / or :, and cannot be changed",
  }),
  readOnly: z
    .boolean()
    .optional()
    .meta({ description: "Replicate only from this site to the other. It never changes" }),
  keepDeletes: z.union([z.number(), z.string()], "expected seconds, or a duration such as 7d").optional().meta({
    description:
      "How long a tombstone stays after the other site has it: seconds, or a duration such as 7d. At least ten minutes; left out: two days, or what the link has",
  }),
});

const merge = z.boolean().optional().meta({
  description: "Keep the data of both sites. A deleted key returns if one site has garbage-collected its tombstone",
});

export const linkOrder = z.strictObject({
  to: z.string().meta({ description: "The URL of the inviting site, or several with commas between them" }),
  token: z.string().meta({ description: "That of the invitation" }),
  ca: z.string().optional().meta({ description: "The CA certificate of the other site, in PEM format" }),
  insecure: z.boolean().optional().meta({ description: "Allow http:// beyond loopback" }),
  merge,
});

export const resyncOrder = z.strictObject({ merge });

export const linkStatus = z.object({
  name: z.string(),
  to: z.string().nullable().meta({ description: "Null at the inviting site" }),
  buckets: z.array(z.string()),
  prefix: z.string().nullable().meta({ description: "Only keys that begin with it are replicated. Null for all keys" }),
  readOnly: z.boolean().meta({ description: "Whether changes go only from the inviting site to the calling one" }),
  state: z.enum(linkStates),
  reason: z.string().nullable().meta({ description: "A human-readable reason why the link is not live" }),
  via: z.string().nullable().meta({ description: "The member that holds the connection" }),
  lastContactAt: timestamp.nullable(),
  syncedAt: timestamp
    .nullable()
    .meta({ description: "Writes that either site has acknowledged before this time are on both" }),
  lagSeconds: z.number().meta({ description: "Since syncedAt, or since the link got its token" }),
  failedKeys: z
    .array(z.object({ bucket: z.string(), key: z.string(), sort: z.string().optional(), reason: z.string() }))
    .meta({ description: "The first keys that fail to replicate. Seeing their names requires the list permission" }),
  failedCount: count,
  keysSent: count.meta({ description: "On the present connection" }),
  keysReceived: count.meta({ description: "On the present connection" }),
  keysLeft: count.meta({
    description: "An estimate of the keys that wait at both sites. Without a connection, this site's unsent keys",
  }),
});

export const linkDocuments = {
  LinkInvitation: linkInvitation,
  LinkList: z.object({
    links: z.array(linkStatus),
    now: timestamp.meta({ description: "The cluster's time, with which syncedAt can be compared" }),
  }),
  LinkOrder: linkOrder,
  LinkStatus: linkStatus,
  NewLink: linkStatus.extend({
    token: z.string().optional().meta({ description: "Of an invitation. Shown this once" }),
  }),
  ResyncOrder: resyncOrder,
} as const;
