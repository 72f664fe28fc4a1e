/** Zod schemas of the requests and responses about tokens. */
import { limits, rights, TOKEN_BUCKETS_MAX } from "@kvorum/core";
import { z } from "zod";
import { lifetime } from "../lifetimes.js";

const name = z.string().regex(/^[A-Za-z0-9._-]{1,64}$/, "a name is 1-64 of A-Z a-z 0-9 . _ -");
const ttl = lifetime(z.int().min(1).max(limits.ttlSecondsMax));
const time = z.int().nonnegative();

export const tokenOrder = z.strictObject({
  name,
  rights: z.array(z.enum(rights)).min(1).meta({
    description:
      "read, list, write and configure are for buckets; observe, operate, administer and backup for the cluster",
  }),
  buckets: z.array(z.string()).min(1).max(TOKEN_BUCKETS_MAX).optional().meta({
    description:
      "The buckets that the permissions apply to; a name that ends in * is a prefix. Defaults to all buckets",
  }),
  ttl: ttl.optional().meta({ description: "Seconds, or a duration such as 7d, until it expires; left out: never" }),
  dynamodb: z
    .boolean()
    .optional()
    .meta({ description: "Also create an access key for the DynamoDB API, where `buckets` names tables" }),
  grants: z
    .boolean()
    .optional()
    .meta({ description: "Also create a grant key, which an application uses to sign grants" }),
});

export const joinTokenOrder = z.strictObject({
  name: name.meta({ description: "The name of the member that may join with it, once" }),
  ttl: ttl.optional().meta({ description: "Seconds, or a duration such as 7d, until it expires; left out: an hour" }),
});

const token = z.object({
  id: z.string(),
  kind: z.enum(["access", "join"]),
  name: z.string(),
  rights: z.array(z.enum(rights)),
  buckets: z.array(z.string()).nullable().meta({ description: "Null: all" }),
  grants: z.literal(true).optional().meta({ description: "It has a grant key" }),
  created: time.meta({ description: "Milliseconds since the epoch" }),
  expires: time.nullable().meta({ description: "Milliseconds since the epoch; null: never" }),
});

const newToken = token.extend({
  token: z.string().meta({ description: "Shown this once: members store only its hash" }),
  grantKey: z.string().optional().meta({ description: "Present if the request set grants; shown only once" }),
  accessKeyId: z.string().optional().meta({ description: "Present if the request set dynamodb" }),
  secretAccessKey: z.string().optional().meta({ description: "Shown this once" }),
});

export const tokenDocuments = {
  JoinTokenOrder: joinTokenOrder,
  NewToken: newToken,
  RevokedTokens: z.object({
    revoked: time.meta({ description: "How many" }),
    link: z.string().optional().meta({ description: "A link of the same name, whose token is still valid" }),
  }),
  Caller: z.object({ name: z.string().nullable().meta({ description: "Null if the cluster asks for no tokens" }) }),
  TokenList: z.object({
    required: z.boolean().meta({ description: "Whether this cluster requires authentication" }),
    tokens: z.array(token),
    links: z
      .array(z.object({ name: z.string(), buckets: z.array(z.string()) }))
      .meta({ description: "The links to which this site has invited. Each has a token, until the link is removed" }),
    partial: z.literal(true).optional().meta({ description: "Too few members responded, so there may be more" }),
  }),
  TokenOrder: tokenOrder,
} as const;
