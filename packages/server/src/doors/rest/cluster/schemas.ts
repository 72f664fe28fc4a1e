/** The JSON documents about the cluster: members, the ring, risk, repair, and what replicas hold. */
import { faultKinds, verdictLevels } from "@kvorum/core";
import type {
  ChangeView,
  ClusterView,
  DigestsView,
  Explanation,
  JobsView,
  PlaceView,
  RemovalView,
  RepairView,
  RingView,
  RiskView,
  StayView,
} from "@kvorum/core";
import { z } from "zod";
import { linkStatus } from "../links/schemas.js";
import { count, dot, name, status, timestamp } from "../openapi/schema-parts.js";
import { ownResources } from "./resource-schemas.js";

const waitingFor = z
  .array(name)
  .optional()
  .meta({ description: "Members that are down, while partitions cannot get their new owners without them" });

export const cluster = z.object({
  cluster: z.string().meta({ description: "The cluster's id: 16 hex digits" }),
  node: name.meta({ description: "The node that answers" }),
  partitions: count,
  replicas: count,
  settled: z.boolean().meta({
    description: "All members that can be reached agree on the ring, and no phase or transfer is open",
  }),
  waitingFor,
  waiting: z.string().optional().meta({ description: "The same for people, with what to do" }),
  links: z.array(linkStatus).optional().meta({ description: "Left out if the cluster has no links" }),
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
      .object({ bucket: name, key: z.string(), sort: z.string().optional(), since: timestamp, why: z.string() })
      .nullable()
      .meta({ description: "Of those that it is to reap, with what it waits for" }),
  }),
  ...ownResources,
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
const oldestTombstone = z.object({
  bucket: name,
  key: z.string(),
  sort: z.string().optional(),
  since: timestamp,
  why: z.string(),
});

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
  membersCatchingUp: z.array(name).optional().meta({
    description:
      "Members that are up, but still copy partitions, build indexes, or wait for others to confirm their start",
  }),
  waitingFor,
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
  undecided: count.optional().meta({ description: "Of up to 500 conflicts: those that do not merge by themselves" }),
  collections: z
    .array(z.object({ bucket: name, key: z.string(), items: count }))
    .optional()
    .meta({
      description: "The keys of ordered buckets with the most items, the largest first. Large numbers are estimates",
    }),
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
  linksAtRisk: z.array(z.string()).optional().meta({ description: "Links that lag or have stopped, if there are any" }),
  okWithoutLinks: z.boolean().optional().meta({ description: "With linksAtRisk: whether nothing else is at risk" }),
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

const job = z.object({
  name: z.string().meta({ description: "For people; names and texts may change with a release" }),
  waitsFor: z.string().nullable().meta({ description: "Its oldest wait; null if the job is idle" }),
  since: timestamp.nullable(),
  tasks: count.meta({ description: "How many of its tasks wait" }),
  lastFailure: z
    .object({ reason: z.string(), at: timestamp })
    .nullable()
    .meta({ description: "The last one since the member started, even if the job has succeeded since" }),
});

export const jobs = z.object({
  members: z.array(
    z.object({
      node: name,
      state: z.enum(["reported", "unreachable", "unsupported"]).meta({
        description: "`unsupported`: the member runs a release before 0.4. Unless it is `reported`, `jobs` is empty",
      }),
      jobs: z.array(job),
    }),
  ),
}) satisfies z.ZodType<JobsView>;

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
  fewestReplicas: count.meta({
    description: "The fewest members that answer and hold some partition until it is complete",
  }),
  fewestAfter: count.meta({ description: "The fewest that hold some partition from then on" }),
  expectedMs: count.meta({ description: "As long as clients leave the time for it" }),
  unreached: z.array(name).meta({ description: "Members that did not say how much they hold" }),
  warnings: z
    .array(z.string())
    .optional()
    .meta({ description: "What to know before making the change, such as that fewer copies remain" }),
  losesWrites: z.boolean().optional().meta({ description: "True for a removal that needs loseWrites" }),
  waitingFor,
}) satisfies z.ZodType<ChangeView>;

export const stay = z.object({
  name,
  wasLeaving: z.boolean().meta({ description: "False if it was not leaving, and nothing has changed" }),
}) satisfies z.ZodType<StayView>;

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
      register: z
        .object({
          version: z.string().meta({ description: "The ETag of the value, without its quotes" }),
          ballot: z.string().meta({ description: "Of two states, the one with the greater ballot is kept" }),
          voted: z.boolean().meta({ description: "False for a copy that repair has brought" }),
          intent: z.boolean().meta({ description: "Whether a transaction claims the key" }),
        })
        .optional()
        .meta({ description: "Only in a consistent bucket" }),
    }),
  ),
  agree: z.boolean(),
}) satisfies z.ZodType<Explanation>;
