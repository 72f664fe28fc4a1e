/** Zod schemas of the JSON bodies about buckets: their settings, and lists of buckets and keys. */
import { changesSettings, consistencies, limits, mergeRuleNames, TTL_WORDS, type EverySetting } from "@kvorum/core";
import type { BucketConfig, KeyPage, QuorumArg } from "@kvorum/core";
import { z } from "zod";
import { LIFETIME } from "../../../config/duration.js";
import { indexPatch, indexSettings } from "../indexes/schemas.js";
import { count, cursor, name } from "../openapi/schema-parts.js";

export const quorumArg = z
  .union(
    [z.int().min(1).max(99), z.enum(["one", "quorum", "all"])],
    'expected a number from 1 to n, or "one", "quorum", "all"',
  )
  .meta({ description: "Replies needed: a number up to n, or a word" }) satisfies z.ZodType<QuorumArg>;

const conflicts = z.enum(["siblings", "lww"]).meta({
  description:
    "siblings keeps concurrent writes for the reader to resolve; lww keeps the newest by timestamp and loses the others",
});

const ttl = z.int().min(1).max(limits.ttlSecondsMax);

const mergeRule = z.union(
  [z.enum(mergeRuleNames), z.strictObject({ by: z.string().min(1) }), z.strictObject({ whole: z.literal("newest") })],
  `expected one of ${mergeRuleNames.join(", ")}, {"whole":"newest"}, or {"by":"FIELD"} for a list`,
);

const merge = z.record(z.string(), mergeRule).meta({
  description:
    "How to merge a path that several versions changed, or which field identifies the elements of a list. " +
    "Paths are JSON Pointers; * matches every element or member",
});

const schema = z.record(z.string(), z.unknown(), "expected a JSON Schema, which is an object").meta({
  description: "The JSON Schema that the nodes enforce on every write. A change replaces it as a whole",
});

const settings = z.strictObject({
  n: count.meta({ description: "The number of replicas of each key, fixed when the cluster was created" }),
  consistency: z.enum(consistencies).meta({
    description:
      "available: every write is taken, and concurrent ones are kept. consistent: reads and writes are linearizable, and need a majority. Only an empty bucket becomes consistent, and it stays so",
  }),
  ordered: z
    .boolean()
    .optional()
    .meta({
      description:
        "Whether each key holds items sorted by sort key. Only an empty bucket can become ordered, and this is " +
        "permanent. Defaults to false",
    }),
  r: quorumArg,
  w: quorumArg,
  conflicts,
  ttl: ttl
    .optional()
    .meta({ description: "The default TTL in seconds, which a PUT can override. If omitted, values never expire" }),
  merge: merge.optional(),
  indexes: indexSettings.optional(),
  schema: schema.optional(),
  changes: z
    .enum(changesSettings)
    .optional()
    .meta({ description: `What a version keeps of the values that it replaced; left out: ${changesSettings[0]}` }),
} satisfies EverySetting & { n: unknown }) satisfies z.ZodType<BucketConfig>;

export const bucketConfig = settings.extend({
  table: z
    .looseObject({ name: z.string() })
    .optional()
    .meta({
      description:
        "For the console: the definition of the DynamoDB table whose items the bucket holds. Applications should " +
        "use DescribeTable",
    }),
});

export const bucketChange = settings
  .extend({
    ttl: z.union(
      [z.int().min(0).max(limits.ttlSecondsMax), z.string().regex(LIFETIME), z.null()],
      `expected ${TTL_WORDS}, or a duration such as "30m"`,
    ),
    merge: merge.nullable(),
    indexes: indexSettings.nullable(),
    schema: schema.nullable(),
  })
  .partial()
  .meta({
    description:
      'What is left out stays. n may only be what it is; with a ttl of 0, null or "none", values do not expire by default. merge replaces all rules, and indexes all indexes; null removes them',
  });

const { shape } = bucketChange;

export const bucketPatch = z
  .strictObject({
    n: shape.n.nullable(),
    consistency: shape.consistency.nullable(),
    ordered: shape.ordered.nullable(),
    r: shape.r.nullable(),
    w: shape.w.nullable(),
    conflicts: shape.conflicts.nullable(),
    ttl: shape.ttl,
    changes: shape.changes.nullable(),
    schema: shape.schema,
    merge: z.record(z.string(), z.union([z.string(), z.looseObject({}), z.null()])).nullable(),
    indexes: z.record(z.string(), indexPatch.nullable()).nullable(),
  })
  .partial()
  .meta({
    description:
      "A JSON Merge Patch of the settings. What is left out stays, also within merge and indexes. null removes a rule or an index, and resets any other setting",
  });

export const emptyOrder = z.strictObject({ cursor: cursor.optional() });
export const emptied = z.object({
  deleted: count,
  failed: count.meta({ description: "Keys that were not deleted, because too few replicas responded" }),
  cursor,
});

export const schemaTrial = z.strictObject({ schema, cursor: cursor.optional() });
export const schemaTried = z.object({
  checked: count,
  mismatches: z
    .array(
      z.object({
        key: z.string(),
        sort: z.string().optional(),
        issues: z.array(z.object({ path: z.string(), message: z.string() })).meta({ description: "The first three" }),
      }),
    )
    .meta({ description: "The keys of this page whose values the schema would refuse" }),
  cursor,
});

export const bucketList = z.object({
  partial: z.literal(true).optional().meta({ description: "Too few members responded, so there may be more" }),
  buckets: z.array(
    z.object({
      name,
      keys: count.meta({ description: "The number of live keys on the member that has the most" }),
      total: count.meta({ description: "Live keys in the whole cluster" }),
      estimated: z.boolean().meta({
        description:
          "The total is an estimate, because members did not respond or are still counting, or data is moving",
      }),
      consistency: z.literal("consistent").optional().meta({ description: "Left out for an available bucket" }),
      ordered: z.literal(true).optional().meta({ description: "Left out for a bucket without sort keys" }),
      table: z.string().optional().meta({ description: "The name of the DynamoDB table whose items it holds" }),
    }),
  ),
});

export const countPage = z.strictObject({ count: z.int().nonnegative(), cursor });

export const keyPage = z.object({
  keys: z.array(z.string()),
  sorts: z
    .array(z.string())
    .optional()
    .meta({ description: "With items=true, in an ordered bucket: the sort key of each entry in keys" }),
  sizes: z
    .array(z.int())
    .optional()
    .meta({ description: "With sizes=true: the bytes that one replica stores of each" }),
  cursor,
}) satisfies z.ZodType<KeyPage>;
