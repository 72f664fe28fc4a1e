/**
 * Collects the zod schemas for keys, buckets and the cluster by name, and defines a few that have no file of their own,
 * such as that of errors. They describe requests and responses in the OpenAPI document, and many also validate
 * requests.
 */
import { z } from "zod";
import {
  bucketChange,
  bucketConfig,
  bucketList,
  bucketPatch,
  emptied,
  emptyOrder,
  countPage,
  keyPage,
  schemaTrial,
  schemaTried,
} from "../buckets/schemas.js";
import {
  change,
  cluster,
  digests,
  explanation,
  jobs,
  nodes,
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
import { queryDocuments } from "../queries/schemas.js";
import { count } from "./schema-parts.js";

export const backupOrder = z.strictObject({
  have: z
    .array(z.string().regex(/^[0-9a-f]{16}$/))
    .meta({ description: "The IDs of the files that the client already has from an earlier backup of this node" }),
  pieces: z
    .array(z.strictObject({ name: z.string(), bytes: z.int().positive(), sha256: z.string().regex(/^[0-9a-f]{64}$/) }))
    .optional()
    .meta({
      description: "The pieces of other files that the client already has, in order from the start of each file",
    }),
  cut: z
    .int()
    .nonnegative()
    .optional()
    .meta({ description: "Send the snapshot of the cut with this ID; it can be fetched only once" }),
});

const backupCut = z.object({
  id: z.int(),
  members: z.array(z.string()).meta({ description: "The members that have taken their snapshots" }),
  missing: z.array(z.string()).meta({ description: "All other members" }),
  consistent: z
    .boolean()
    .meta({ description: "False if the snapshots may contain half of a transaction; in that case, take another cut" }),
});

export const health = z.object({ status: z.enum(["live", "ready"]) });

export const problem = z.object({
  type: z.string().meta({ description: "urn:kvorum:<name>: stable" }),
  title: z.string(),
  status: z.int(),
  detail: z.string().meta({ description: "What went wrong and what to do" }),
  effect: z.enum(["none", "unknown"]).optional().meta({
    description:
      "Present in every error from a write. none: nothing was written. unknown: the write may still take effect",
  }),
  issues: z
    .array(z.object({ path: z.string(), message: z.string() }))
    .optional()
    .meta({ description: "For bad-value: what is wrong with the value, by JSON Pointer" }),
  failed: z
    .array(count)
    .optional()
    .meta({ description: "The positions of the transaction's operations whose conditions failed" }),
  merged: envelope.shape.merged.meta({
    description:
      "If a document write was based on an outdated version: the current document. Omitted if the key has no value",
  }),
  unmerged: envelope.shape.unmerged,
  paths: z
    .array(openPath.partial({ candidates: true }))
    .optional()
    .meta({ description: "The paths at which the merge has conflicts" }),
  needed: count.optional().meta({ description: "The number of responses that the quorum required" }),
  received: count.optional().meta({ description: "The number of responses that arrived in time" }),
  members: count.optional().meta({
    description:
      "The number of members, if the quorum requires more than the cluster has; retrying does not help until " +
      "you add nodes",
  }),
  trace: trace.optional(),
});

/**
 * The schemas for keys, buckets, the cluster, backups and errors, by their names in OpenAPI. Generated clients use
 * these names for their types. Other features, such as tokens and links, have their own lists.
 */
export const documents = {
  ...jsonBodies,
  BackupCut: backupCut,
  BackupOrder: backupOrder,
  BucketChange: bucketChange,
  BucketPatch: bucketPatch,
  BucketConfig: bucketConfig,
  BucketList: bucketList,
  Change: change,
  Cluster: cluster,
  Emptied: emptied,
  SchemaTrial: schemaTrial,
  SchemaTried: schemaTried,
  EmptyOrder: emptyOrder,
  EntryPage: entryPage,
  Envelope: envelope,
  ExplainedWrite: explainedWrite,
  Explanation: explanation,
  Health: health,
  IndexList: indexList,
  ...queryDocuments,
  Jobs: jobs,
  KeyPage: keyPage,
  Count: countPage,
  KvorumPatch: kvorumPatch,
  Digests: digests,
  Nodes: nodes,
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
