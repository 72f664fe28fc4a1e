/**
 * The zod schemas of the HTTP API by name, with those that belong to no topic. They check requests, and describe requests and answers in the
 * OpenAPI document.
 */
import { z } from "zod";
import { bucketChange, bucketConfig, bucketList, emptied, emptyOrder, keyPage } from "../buckets/schemas.js";
import {
  change,
  cluster,
  digests,
  explanation,
  jobs,
  place,
  removal,
  repair,
  ring,
  risk,
  stay,
} from "../cluster/schemas.js";
import { indexList } from "../indexes/schemas.js";
import {
  entryPage,
  envelope,
  explainedWrite,
  jsonBodies,
  kvorumPatch,
  openPath,
  rangePage,
  trace,
} from "../keys/schemas.js";
import { count } from "./schema-parts.js";

export const backupOrder = z.strictObject({
  have: z
    .array(z.string().regex(/^[0-9a-f]{16}$/))
    .meta({ description: "The ids of the files that the client has from an earlier backup of this member" }),
  pieces: z
    .array(z.strictObject({ name: z.string(), bytes: z.int().positive(), sha256: z.string().regex(/^[0-9a-f]{64}$/) }))
    .optional()
    .meta({ description: "The pieces that the client has of other files, each file's in order from its start" }),
  cut: z.int().nonnegative().optional().meta({ description: "Send the snapshot of the cut with this id, once" }),
});

const backupCut = z.object({
  id: z.int(),
  members: z.array(z.string()).meta({ description: "The members that have taken their snapshots" }),
  missing: z.array(z.string()).meta({ description: "All other members" }),
  consistent: z.boolean().meta({ description: "False if the snapshots may hold half a transaction: take another cut" }),
});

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
  failed: z
    .array(count)
    .optional()
    .meta({ description: "The indexes of a transaction's operations whose condition has failed" }),
  merged: envelope.shape.merged.meta({
    description: "If a write of a document has missed a version: the document now; left out if the key has no value",
  }),
  unmerged: envelope.shape.unmerged,
  paths: z
    .array(openPath.partial({ candidates: true }))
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
  ...jsonBodies,
  BackupCut: backupCut,
  BackupOrder: backupOrder,
  BucketChange: bucketChange,
  BucketConfig: bucketConfig,
  BucketList: bucketList,
  Change: change,
  Cluster: cluster,
  Emptied: emptied,
  EmptyOrder: emptyOrder,
  EntryPage: entryPage,
  Envelope: envelope,
  ExplainedWrite: explainedWrite,
  Explanation: explanation,
  Health: health,
  IndexList: indexList,
  Jobs: jobs,
  KeyPage: keyPage,
  KvorumPatch: kvorumPatch,
  Digests: digests,
  Place: place,
  Problem: problem,
  RangePage: rangePage,
  Removal: removal,
  Stay: stay,
  Repair: repair,
  Ring: ring,
  Risk: risk,
} as const;

export type SchemaName = keyof typeof documents;
