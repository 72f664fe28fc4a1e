/**
 * Zod schemas of all JSON documents of the HTTP API. They check requests, and describe requests and answers in the
 * OpenAPI document.
 */
import {
  changesSettings,
  faultKinds,
  limits,
  mergeRuleNames,
  TTL_WORDS,
  tracedAnswers,
  tracedQuestions,
  verdictLevels,
} from "@kvorum/core";
import type {
  BucketConfig,
  ChangeView,
  ClusterView,
  DigestsView,
  Explanation,
  KeyPage,
  PlaceView,
  RemovalView,
  RepairView,
  QuorumArg,
  RingView,
  RiskView,
  Trace,
} from "@kvorum/core";
import { z } from "zod";
import { LIFETIME } from "../../config/duration.js";
import type { EnvelopeDocument } from "./envelope.js";

const count = z.int().nonnegative();
const name = z.string();
const cursor = z.string().nullable().meta({ description: "Give it back for the next page; null after the last one" });
const timestamp = count.meta({ description: "Milliseconds since the epoch" });
const dot = z.string().meta({ description: "One write: `actor:n`" });
const status = z.enum(["up", "suspect", "down", "joining", "leaving"]);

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
  [z.enum(mergeRuleNames), z.strictObject({ by: z.string().min(1) })],
  `expected one of ${mergeRuleNames.join(", ")}, or {"by":"FIELD"} for a list`,
);

const merge = z.record(z.string(), mergeRule).meta({
  description:
    "What decides if several versions changed a path, or by which field a list's elements are matched. Paths are JSON Pointers; * stands for every element or member",
});

export const bucketConfig = z.strictObject({
  n: count.meta({ description: "Replicas of a key: the cluster's, fixed when it was founded" }),
  r: quorumArg,
  w: quorumArg,
  conflicts,
  ttl: ttl
    .optional()
    .meta({ description: "Seconds after which a value expires, unless its PUT says otherwise; left out: never" }),
  merge: merge.optional(),
  changes: z
    .enum(changesSettings)
    .optional()
    .meta({ description: `What a version keeps of the values that it replaced; left out: ${changesSettings[0]}` }),
}) satisfies z.ZodType<BucketConfig>;

export const bucketChange = bucketConfig
  .extend({
    ttl: z.union(
      [z.int().min(0).max(limits.ttlSecondsMax), z.string().regex(LIFETIME), z.null()],
      `expected ${TTL_WORDS}, or a duration such as "30m"`,
    ),
    merge: merge.nullable(),
  })
  .partial()
  .meta({
    description:
      'What is left out stays. n may only be what it is; with a ttl of 0, null or "none", values do not expire by default. merge replaces all rules, and null removes them',
  });

export const emptyOrder = z.strictObject({ cursor: cursor.optional() });
export const emptied = z.object({
  deleted: count,
  failed: count.meta({ description: "Keys that stay, because too few replicas answered" }),
  cursor,
});

export const backupOrder = z.strictObject({
  have: z
    .array(z.string().regex(/^[0-9a-f]{16}$/))
    .meta({ description: "The ids of the files that the client has from an earlier backup of this member" }),
});

export const bucketList = z.object({
  buckets: z.array(
    z.object({
      name,
      keys: count.meta({ description: "Live keys of the member that has most of them" }),
      total: count.meta({ description: "Live keys in the whole cluster" }),
      estimated: z.boolean().meta({ description: "Members did not answer or data is moving, so total is an estimate" }),
    }),
  ),
});

export const keyPage = z.object({ keys: z.array(z.string()), cursor }) satisfies z.ZodType<KeyPage>;

const quorum = z.object({ needed: count, received: count, fallbacks: count });
const milliseconds = z.number().nonnegative();

const trace = z.object({
  coordinator: name,
  passedOnBy: name
    .optional()
    .meta({ description: "The node that took the request and passed it on to the coordinator" }),
  partition: count,
  preferenceList: z.array(name),
  answeredMs: milliseconds.meta({
    description: "When the quorum was complete. Without explain=true the request is answered at this moment",
  }),
  replicas: z.array(
    z.object({
      node: name,
      role: z.enum(["primary", "fallback"]),
      for: name.optional().meta({ description: "The owner that a fallback keeps the write for" }),
      asked: z.enum(tracedQuestions),
      askedMs: milliseconds.meta({ description: "Milliseconds since the asking node took the request" }),
      answeredMs: milliseconds.nullable().meta({ description: "Null when no answer came" }),
      gaveUpMs: milliseconds.optional().meta({ description: "How long an answer was waited for that did not come" }),
      answer: z.enum(tracedAnswers),
      counted: z.boolean().meta({ description: "It was among the replies that the quorum was made of" }),
    }),
  ),
  repaired: z.array(name).meta({ description: "Members that were given what they lacked, after the answer" }),
  hints: z.array(z.object({ for: name, on: name })).meta({
    description: "Owners that lack the write, each with the member that keeps it for them",
  }),
}) satisfies z.ZodType<Trace>;

const held = z.object({ value: z.unknown().optional().meta({ description: "Left out if nothing stands there" }) });

const openPath = z.object({
  path: z.string().meta({ description: "Such as /lines/sku=pen/qty; empty for the whole value" }),
  kind: z.enum(["conflict", "unknown"]).meta({
    description: "conflict: several versions changed it. unknown: they differ, and it is not known which changed it",
  }),
  ancestor: held.optional().meta({ description: "What the writers had read there; left out if it is not known" }),
  candidates: z.array(held.extend({ siblings: z.array(count).meta({ description: "Their indexes, from 0" }) })),
});

export const envelope = z.object({
  bucket: name,
  key: z.string(),
  context: z.string().max(limits.contextCharsMax).nullable().meta({
    description:
      "Send it back as Kvorum-Context with the write that follows this read; null when the key was never seen",
  }),
  siblings: z.array(
    z.object({
      value: z.string(),
      encoding: z.enum(["utf8", "base64"]).meta({ description: "How `value` holds the bytes" }),
      contentType: z.string(),
      dot,
      timestamp,
      expires: timestamp.optional().meta({
        description: "Milliseconds since the epoch from which on no read shows it; left out for a value that stays",
      }),
      clock: z.record(z.string(), count).meta({
        description:
          "The version vector that the write was made with, its own dot included: by it any two versions can be compared",
      }),
      origin: z.object({
        node: name.meta({ description: "Where the write was coordinated" }),
        fallback: z.boolean().meta({ description: "Whether that node wrote it as a fallback" }),
        context: z.boolean().meta({ description: "Whether the write followed a read; false for a blind one" }),
        writer: z
          .string()
          .max(2 * limits.writerCharsMax)
          .optional()
          .meta({
            description: "Who wrote, as the writer said: a program's or a person's name",
          }),
      }),
      changed: z
        .array(z.string())
        .optional()
        .meta({ description: "With siblings=merge: the paths that this version is known to have changed" }),
    }),
  ),
  merged: z.unknown().optional().meta({
    description: "With siblings=merge: the merged value without its open paths; null if the whole value is open",
  }),
  paths: z.array(openPath).optional().meta({ description: "With siblings=merge: what the merge could not decide" }),
  ancestor: held.optional().meta({ description: "With siblings=merge: what all writers had read, if it is known" }),
  quorum,
  trace: trace.optional(),
}) satisfies z.ZodType<EnvelopeDocument>;

/** The answer to an explained PUT, PATCH or DELETE. */
export const explainedWrite = z.object({
  value: z.string().optional().meta({ description: "After a PATCH: the new value" }),
  context: z.string().nullable(),
  quorum,
  trace,
});

const elements = z.record(z.string(), z.array(z.unknown()));

/** Only for the OpenAPI document: the node reads patches itself, so that numbers keep their digits. */
const kvorumPatch = z.strictObject({
  increment: z.record(z.string(), z.number()).optional().meta({ description: "By path; each needs the rule sum" }),
  add: elements.optional().meta({ description: "By path, the elements to add; each path needs the rule set" }),
  remove: elements.optional().meta({ description: "By path, the elements to remove; each path needs the rule set" }),
});

export const cluster = z.object({
  cluster: z.string().meta({ description: "The cluster's id: 16 hex digits" }),
  node: name.meta({ description: "The node that answers" }),
  partitions: count,
  replicas: count,
  settled: z.boolean().meta({
    description: "All members that can be reached agree on the ring, and no phase or transfer is open",
  }),
  underReplicated: z.boolean().meta({ description: "Fewer members than replicas wanted" }),
  isolated: z.boolean().meta({
    description: "Since this node was started it has reached no other member: give it the address of one as a seed",
  }),
  members: z.array(
    z.object({
      name,
      address: z.string(),
      http: z.string(),
      zone: z.string(),
      status,
      ownership: z.number().min(0).max(1).meta({ description: "Share of all replica places" }),
      hints: count.meta({ description: "Hints that it keeps for others" }),
      exposed: z.boolean().meta({
        description: "Other machines can use it without a token, or read what it sends (`--insecure`)",
      }),
      version: z.string().nullable().meta({ description: "Of its program; null for versions that do not tell it" }),
      phi: z.number().nullable().meta({
        description: "-log10 of how likely its silence is for a member that lives; null for the answering node",
      }),
      heardMsAgo: count.nullable().meta({ description: "Since its last heartbeat; null while none came" }),
      why: z.string().meta({ description: "Why the answering node takes it for what it says" }),
    }),
  ),
  hints: z
    .object({ count, bytes: count, oldest: timestamp.nullable() })
    .meta({ description: "What the answering node keeps for others, and since when" }),
  transfers: z.array(z.object({ partition: count, from: name, to: name, done: count, total: count })),
  tombstones: z.object({
    count: count.meta({ description: "Tombstones and expired values that the answering node holds as an owner" }),
    reaped: count.meta({ description: "Removed by proof since it was started" }),
    oldest: z
      .object({ bucket: name, key: z.string(), since: timestamp, why: z.string() })
      .nullable()
      .meta({ description: "Of those that it is to reap, with what it waits for" }),
  }),
}) satisfies z.ZodType<ClusterView>;

export const ring = z.object({
  version: z.string(),
  partitions: z.array(z.object({ partition: count, owners: z.array(name) })),
}) satisfies z.ZodType<RingView>;

export const digests = z.object({
  partitions: z.record(z.string(), z.string()).meta({
    description: "By partition, the root of its hash tree: 16 hex digits. Equal on replicas that hold the same",
  }),
}) satisfies z.ZodType<DigestsView>;

const age = count.meta({ description: "Milliseconds" });
const oldestTombstone = z.object({ bucket: name, key: z.string(), since: timestamp, why: z.string() });

export const risk = z.object({
  ok: z.boolean().meta({ description: "Everything below is as it should be" }),
  verdict: z
    .object({
      level: z.enum(verdictLevels).meta({ description: "degraded: requests go on; failing: some fail" }),
      summary: z.string().meta({ description: "Whether reads and writes with the default quorums go on" }),
      advice: z.string().meta({ description: "What to do; may be empty" }),
    })
    .optional(),
  lines: z
    .array(z.string())
    .meta({ description: "A line for each thing that is not; the one that says so when all is well" }),
  membersDown: z.array(name).meta({ description: "Members that seem down, or did not answer in time" }),
  wrongClocks: z
    .array(z.object({ name, aheadMs: z.int() }))
    .meta({ description: "Members whose wall clock most others contradict; below 0 for one that is behind" }),
  underReplicated: z.object({
    partitions: count.meta({ description: "Partitions with fewer than N live and whole replicas" }),
    fewest: count.nullable().meta({ description: "The fewest that one of them has" }),
    partition: count.nullable().meta({ description: "Which one that is" }),
  }),
  hints: z.object({ count, oldestAgeMs: age.nullable(), on: name.nullable() }),
  compared: z.object({
    stale: count.meta({ description: "Partitions of which two live owners were not compared for too long" }),
    longestAgoMs: age
      .nullable()
      .meta({ description: "The longest that two live owners of a partition were not compared" }),
  }),
  tombstones: z.object({
    count: count.meta({ description: "On all replicas together" }),
    oldest: oldestTombstone.extend({ on: name }).nullable(),
  }),
  conflicts: count.nullable().meta({ description: "Keys with several values; null when that could not be told" }),
  damaged: count.meta({ description: "Records that failed their checksum and wait to be healed" }),
  faults: z
    .array(
      z.object({
        ...{ on: name, kind: z.enum(faultKinds), count, agoMs: age },
        id: z.string().meta({ description: "Of the last one, in that member's log" }),
        isLasting: z.boolean().meta({ description: "The cause is still there" }),
      }),
    )
    .meta({ description: "What goes wrong on a member, or did within the last hour" }),
  certificates: z
    .array(
      z.object({
        on: name,
        endsAt: z.number().meta({ description: "The earliest end in its chain, in milliseconds since the epoch" }),
        what: z.string().meta({ description: "The certificate that ends then" }),
        refused: z.string().nullable().meta({ description: "Why it does not use the files that its folder has now" }),
      }),
    )
    .optional()
    .meta({ description: "Of each member with TLS that answered, the earliest end first" }),
}) satisfies z.ZodType<RiskView>;

const repairCounts = {
  running: z.boolean().meta({ description: "It was asked for, and not every comparison has ended" }),
  exchanges: count.meta({ description: "Comparisons that came to their end since the start" }),
  keysRepaired: count.meta({ description: "Keys whose state became another one by them" }),
  bytesSent: count,
  finishedAt: count.nullable().meta({
    description: "Milliseconds since the epoch: the end of what was last asked for; null while that runs or was never",
  }),
  done: count.meta({ description: "Members compared with, of `total`, while it runs" }),
  total: count,
};

export const repair = z.object({
  ...repairCounts,
  members: z.array(
    z.object({
      node: name,
      reached: z.boolean().meta({ description: "It answered; if not, its other fields are empty" }),
      ...repairCounts,
    }),
  ),
}) satisfies z.ZodType<RepairView>;

const changeCounts = {
  partitions: count,
  keys: count.meta({ description: "As far as members said how much they hold" }),
  bytes: count,
};

export const change = z.object({
  change: z.enum(["join", "leave", "remove"]),
  name,
  ...changeCounts,
  replicas: count.meta({ description: "Copies of partitions to be made" }),
  arrivals: z.array(z.object({ to: name, ...changeCounts })),
  fewestReplicas: count.meta({ description: "The fewest members that hold some partition until it is complete" }),
  fewestAfter: count.meta({ description: "The fewest that hold some partition from then on" }),
  expectedMs: count.meta({ description: "As long as clients leave the time for it" }),
  unreached: z.array(name).meta({ description: "Members that did not say how much they hold" }),
  warnings: z
    .array(z.string())
    .optional()
    .meta({ description: "What to know before making the change, such as that fewer copies remain" }),
}) satisfies z.ZodType<ChangeView>;

export const removal = change.extend({
  keysBelowN: count.meta({ description: "Keys with fewer than N replicas until they have been copied" }),
  partitionsAtRisk: count.meta({
    description: "Partitions of which too few owners can be reached to be sure of every acknowledged write",
  }),
}) satisfies z.ZodType<RemovalView>;

export const place = z.object({
  partition: count,
  preferenceList: z.array(name),
  fallbacks: z.array(name),
}) satisfies z.ZodType<PlaceView>;

export const explanation = z.object({
  partition: count,
  preferenceList: z.array(name),
  coordinator: name,
  replicas: z.array(
    z.object({
      node: name,
      role: z.enum(["primary", "fallback"]),
      status,
      reply: z.enum(["ok", "not-found", "timeout", "error"]),
      digest: z.string().nullable(),
      siblings: z.array(z.object({ dot, timestamp, deleted: z.boolean() })),
    }),
  ),
  agree: z.boolean(),
}) satisfies z.ZodType<Explanation>;

export const health = z.object({ status: z.enum(["live", "ready"]) });

export const problem = z.object({
  type: z.string().meta({ description: "urn:kvorum:<name>: stable" }),
  title: z.string(),
  status: z.int(),
  detail: z.string().meta({ description: "What was wrong and what to do" }),
  effect: z.enum(["none", "unknown"]).optional().meta({
    description:
      "With every error of a request that changes something. none: nothing was started. unknown: it may still appear",
  }),
  paths: z
    .array(z.object({ path: z.string(), kind: z.enum(["conflict", "unknown"]) }))
    .optional()
    .meta({ description: "The paths that a merge leaves open" }),
  needed: count.optional().meta({ description: "Replies that the quorum needed" }),
  received: count.optional().meta({ description: "Replies that came in time" }),
  members: count.optional().meta({
    description:
      "Members that there are, where more replies are needed than that: no retry helps until members are added",
  }),
  trace: trace.optional(),
});

/** The schemas by name. Generated clients use these names for their types. */
export const documents = {
  BackupOrder: backupOrder,
  BucketChange: bucketChange,
  BucketConfig: bucketConfig,
  BucketList: bucketList,
  Change: change,
  Cluster: cluster,
  Emptied: emptied,
  EmptyOrder: emptyOrder,
  Envelope: envelope,
  ExplainedWrite: explainedWrite,
  Explanation: explanation,
  Health: health,
  KeyPage: keyPage,
  KvorumPatch: kvorumPatch,
  Digests: digests,
  Place: place,
  Problem: problem,
  Removal: removal,
  Repair: repair,
  Ring: ring,
  Risk: risk,
} as const;

export type SchemaName = keyof typeof documents;
