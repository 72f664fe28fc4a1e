/**
 * Zod schemas of the JSON responses about the cluster: members, the ring, data at risk, repair, and what replicas hold.
 */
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

const waitingFor = z.array(name).optional().meta({ description: "Members that are down and are blocking rebalancing" });

export const cluster = z.object({
  cluster: z.string().meta({ description: "The cluster's id: 16 hex digits" }),
  node: name.meta({ description: "The node that served this request" }),
  partitions: count,
  replicas: count,
  settled: z.boolean().meta({
    description: "All members that can be reached agree on the ring, and no phase or transfer is open",
  }),
  rebalancing: z
    .object({
      partitions: count.meta({ description: "Partitions that do not have their final owners yet" }),
      members: z.array(z.object({ name, toReceive: count, toHandOver: count, target: count })).meta({
        description: "The members that have partitions to receive or to hand over, and how many each will own",
      }),
    })
    .optional()
    .meta({ description: "What is left of a join or a leave; left out while no partition has to move" }),
  waitingFor,
  waiting: z.string().optional().meta({ description: "The same for people, with what to do" }),
  links: z.array(linkStatus).optional().meta({ description: "Left out if the cluster has no links" }),
  underReplicated: z.boolean().meta({ description: "Fewer members than replicas wanted" }),
  unmetWeights: z
    .string()
    .optional()
    .meta({ description: "Only while the members' shares cannot follow their weights: why, and what to do" }),
  isolated: z.boolean().meta({
    description: "Since this node was started it has reached no other member: give it the address of one as a seed",
  }),
  members: z.array(
    z.object({
      name,
      address: z.string(),
      http: z.string(),
      zone: z.string(),
      weight: count.optional().meta({
        description: "Shares are in proportion to it (`--weight`); left out by releases that do not report it",
      }),
      status,
      slow: z.boolean().optional().meta({
        description:
          "True while it responds much later than the other members, and left out otherwise. `status` stays `up`",
      }),
      ownership: z.number().min(0).max(1).meta({ description: "The member's share of all partition replicas" }),
      hints: count.meta({ description: "Hints that it keeps for others" }),
      exposed: z.boolean().meta({
        description: "Other machines can use it without a token, or read what it sends (`--insecure`)",
      }),
      version: z
        .string()
        .nullable()
        .meta({ description: "The member's Kvorum version; null for releases that do not report it" }),
      phi: z
        .number()
        .nullable()
        .meta({
          description:
            "The failure detector's phi: -log10 of the probability that a live member stays silent this long; null " +
            "for the responding node",
        }),
      heardMsAgo: count.nullable().meta({ description: "Since its last heartbeat; null while none came" }),
      why: z.string().meta({ description: "Why the responding node gives the member this status" }),
    }),
  ),
  hints: z
    .object({ count, bytes: count, oldest: timestamp.nullable() })
    .meta({ description: "The hints that the responding node stores for other nodes, and their age" }),
  transfers: z.array(z.object({ partition: count, from: name, to: name, done: count, total: count })),
  tombstones: z.object({
    count: count.meta({
      description: "Tombstones and expired values that the responding node stores as a primary replica",
    }),
    reaped: count.meta({ description: "Removed by proof since it was started" }),
    oldest: z
      .object({ bucket: name, key: z.string(), sort: z.string().optional(), since: timestamp, why: z.string() })
      .nullable()
      .meta({ description: "The oldest tombstone that the node must garbage-collect, and what it is waiting for" }),
  }),
  ...ownResources,
}) satisfies z.ZodType<ClusterView>;

export const ring = z.object({
  version: z.string(),
  partitions: z.array(z.object({ partition: count, owners: z.array(name) })),
}) satisfies z.ZodType<RingView>;

export const digests = z.object({
  partitions: z.record(z.string(), z.string()).meta({
    description:
      "The root of each partition's Merkle tree, as 16 hex digits. Replicas with the same data have the same root",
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
  ok: z.boolean().meta({ description: "No data is at risk. Conflicts and slow members do not count" }),
  verdict: z
    .object({
      level: z
        .enum(verdictLevels)
        .meta({ description: "degraded: requests still succeed; failing: some requests fail" }),
      summary: z.string().meta({ description: "Whether reads and writes with the default quorums succeed" }),
      advice: z.string().meta({ description: "What to do; may be empty" }),
    })
    .optional(),
  lines: z.array(z.string()).meta({ description: "One line for each problem, or a single line if there is none" }),
  membersDown: z.array(name).meta({ description: "Members that appear to be down, or did not respond in time" }),
  membersCatchingUp: z.array(name).optional().meta({
    description:
      "Members that are up, but still copy partitions, build indexes, or wait for others to confirm their start",
  }),
  membersSlow: z.array(name).optional().meta({
    description: "Members that respond much later than the others, if there are any. They do not make `ok` false",
  }),
  subscriptionsStuck: z.array(z.string()).optional().meta({
    description:
      "Subscriptions that have failing keys, are abandoned or have ended, as bucket/name. They do not make `ok` false",
  }),
  membersShortOfMemory: z.array(name).optional().meta({
    description: "Members that are close to their memory limit, if there are any. They do not make `ok` false",
  }),
  waitingFor,
  wrongClocks: z
    .array(z.object({ name, aheadMs: z.int() }))
    .meta({ description: "Members whose wall clock most others contradict; below 0 for one that is behind" }),
  underReplicated: z.object({
    partitions: count.meta({ description: "Partitions with fewer than N live and complete replicas" }),
    fewest: count.nullable().meta({ description: "The fewest that one of them has" }),
    partition: count.nullable().meta({ description: "Which one that is" }),
  }),
  hints: z.object({ count, oldestAgeMs: age.nullable(), on: name.nullable() }),
  compared: z.object({
    stale: count.meta({
      description: "Partitions with two live replicas that anti-entropy has not compared for too long",
    }),
    longestAgoMs: age
      .nullable()
      .meta({ description: "The longest time that two live replicas of a partition have gone without being compared" }),
  }),
  tombstones: z.object({
    count: count.meta({ description: "On all replicas together" }),
    oldest: oldestTombstone.extend({ on: name }).nullable(),
  }),
  conflicts: count.nullable().meta({
    description:
      "The number of keys with several values, or with a change concurrent with a delete; null if it could not be determined",
  }),
  undecided: count.optional().meta({ description: "How many of up to 500 conflicts do not merge automatically" }),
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
        on: name,
        kind: z.enum(faultKinds),
        count,
        agoMs: age,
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
        what: z.string().meta({ description: "The certificate that expires at that time" }),
        refused: z
          .string()
          .nullable()
          .meta({ description: "Why the member is not using the files that are now in its TLS directory" }),
      }),
    )
    .optional()
    .meta({ description: "One entry for each responding member with TLS, earliest expiry first" }),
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
      reached: z.boolean().meta({ description: "Whether the member responded; if not, its other fields are empty" }),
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
      state: z.enum(["reported", "unreachable"]).meta({
        description: "Unless it is `reported`, `jobs` is empty",
      }),
      jobs: z.array(job),
    }),
  ),
}) satisfies z.ZodType<JobsView>;

const changeCounts = {
  partitions: count,
  keys: count.meta({ description: "Based on the members that reported how much they store" }),
  bytes: count,
};

export const change = z.object({
  change: z.enum(["join", "leave", "remove"]),
  name,
  ...changeCounts,
  replicas: count.meta({ description: "Copies of partitions to be made" }),
  arrivals: z.array(z.object({ to: name, ...changeCounts })),
  fewestReplicas: count.meta({
    description: "The lowest number of responding replicas that any partition has until the change is complete",
  }),
  fewestAfter: count.meta({ description: "The fewest that hold some partition from then on" }),
  expectedMs: count.meta({ description: "As long as clients leave the time for it" }),
  unreached: z.array(name).meta({ description: "Members that did not report how much they store" }),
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
    description: "Partitions with too few reachable replicas to guarantee that every acknowledged write is kept",
  }),
}) satisfies z.ZodType<RemovalView>;

export const nodes = z.object({
  nodes: z.array(z.object({ name, url: z.string().meta({ description: "Such as https://db1.example:7400" }) })),
});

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
