/** Zod schemas of the requests and responses with which the console's conflict inbox lists and resolves conflicts. */
import { conflictReasons, contentKinds, limits, writerProblem } from "@kvorum/core";
import { partStates } from "@kvorum/core/checks";
import { z } from "zod";
import { rules } from "../../../conflicts/history.js";
import type { batchDocuments } from "../batches/schemas.js";
import type { tableDocuments } from "../tables/schemas.js";
import { envelope } from "../keys/schemas.js";
import type { linkDocuments } from "../links/schemas.js";
import type { subscriptionDocuments } from "../subscriptions/schemas.js";
import type { SchemaName } from "../openapi/schemas.js";
import type { overviewDocuments } from "../console/overview-schemas.js";
import type { transactionDocuments } from "../transactions/schemas.js";
import type { tokenDocuments } from "../tokens/schemas.js";
import type { trafficDocuments } from "../traffic/schemas.js";
import { count, cursor, table, timestamp } from "../openapi/schema-parts.js";

const person = z.string().refine((name) => writerProblem(name) === undefined, "expected 1-64 printable characters");
const words = (most: number): z.ZodString => z.string().max(most);
const rule = z.enum(rules).meta({
  description:
    "merge: the three-way merge, if it has no conflicts. union: also joins conflicting lists. higher: also " +
    "takes the larger of conflicting numbers. newest: the version that was saved last",
});
const kind = z.enum(contentKinds).meta({ description: "mixed: the versions are of different kinds" });
const reason = z.enum(conflictReasons).meta({
  description:
    "What each writer had seen, as far as the vector clocks show. delete: one deleted the key while another " +
    "changed it. no-read: one wrote without reading. stand-in: a fallback accepted a write because it could " +
    "reach no primary replica. same-version: all changed the same version. old-version: one changed an old " +
    "version. crossed: each had seen a change that another had not",
});

const assigned = z.object({ to: person, note: words(500) });
const noted = {
  postponed: timestamp.nullable().meta({ description: "Until then it is not among the open conflicts" }),
  assigned: assigned.extend({ by: z.string().nullable(), at: timestamp }).nullable(),
};

const sort = z.string().optional().meta({ description: "In an ordered bucket: the item's sort key" });

export const conflictPage = z.object({
  conflicts: z.array(
    z.object({
      bucket: z.string(),
      key: z.string(),
      sort,
      table,
      siblings: count.meta({ description: "Versions with a value" }),
      deleted: z.boolean().meta({ description: "One more version is a delete" }),
      since: timestamp,
      kind,
      writers: z.array(z.string()).meta({
        description: "Up to four of the writers who set the conflicting values. If the versions merge, their writers",
      }),
      reason,
      postponed: noted.postponed.optional(),
      assigned: noted.assigned.optional(),
      questions: count
        .nullable()
        .optional()
        .meta({
          description:
            "With `questions=true`: the number of conflicts in its merge. Null if the versions cannot be merged, " +
            "are larger than 64 KiB, or were not read",
        }),
    }),
  ),
  cursor,
  total: count,
  others: count.optional().meta({ description: "With `merges`: the keys that it has left out" }),
  unchecked: count.optional().meta({
    description: "With `merges`: the number of further keys that their replicas have not merged yet; try again later",
  }),
  partial: z.literal(true).optional().meta({ description: "Too few members responded, so there may be more" }),
  postponed: count.optional().meta({ description: "With `state`: how many of them are put off" }),
});

const resolution = z.object({
  id: z.string(),
  at: timestamp,
  by: z.string().nullable(),
  bucket: z.string().nullable(),
  key: z.string().nullable().meta({ description: "Null for a rule that was applied to many keys" }),
  sort,
  table,
  how: z.string(),
  rule: rule.nullable(),
  batch: z.string().nullable().meta({ description: "The id of the rule's own entry" }),
  versions: count,
  count: count.meta({ description: "Keys that were resolved" }),
  undone: z.object({ at: timestamp, by: z.string().nullable() }).nullable(),
  undoable: z.boolean().meta({
    description:
      "True if it has not been undone, is not too old, was not concurrent with another write, and no later " +
      "resolution of the key is listed",
  }),
});

export const resolutions = z.object({ resolutions: z.array(resolution) });

const sibling = envelope.shape.siblings.element.extend({
  deleted: z.boolean(),
  kind,
  bytes: count,
  base: z.int().meta({ description: "Its index in `bases`" }),
  setBy: z
    .array(z.string())
    .optional()
    .meta({ description: "The writers who set its conflicting values. `origin.writer` may only have passed them on" }),
  edits: z
    .array(z.object({ path: z.string(), value: z.string().nullable(), before: z.string().nullish() }))
    .optional()
    .meta({
      description:
        "Beside a delete: what this version has changed that the delete had not seen. Values are JSON, and null " +
        "where nothing stands. `before` is left out if it is not known",
    }),
});

const partValue = z.string().nullable().meta({ description: "JSON, or lines of a text; null: it is not there" });
const placed = {
  id: z.string().meta({ description: "Unique in the merge. In JSON it is the path" }),
  name: z.string(),
  identity: z.string().optional().meta({ description: "Of an element of a list, as JSON" }),
  label: z.string().optional().meta({ description: "Of an element: its title, name or text" }),
};

const mergePart = z.object({
  ...placed,
  state: z.enum(partStates).meta({
    description:
      "same: all versions agree. merged: changed without a conflict. ruled: a conflict that a merge rule " +
      "resolved. conflict: changed in different ways. unknown: the versions do not record who changed it. The " +
      "last two need to be resolved",
  }),
  ancestor: partValue.optional().meta({ description: "Before the versions parted; left out if that is not known" }),
  values: z.array(partValue).meta({ description: "In the order of `siblings`; empty for `same`" }),
  changedBy: z.array(count).meta({ description: "Indexes into `siblings`" }),
  result: partValue.optional().meta({ description: "Omitted for an unresolved conflict" }),
  rule: z.string().optional(),
  isOrder: z.literal(true).optional().meta({ description: "Its values are lists of identities" }),
  labels: z.record(z.string(), z.string()).optional().meta({ description: "For an order: labels by identity" }),
  newest: count.optional().meta({ description: "For a conflict: the index of the value that a document shows" }),
  setAt: z
    .array(timestamp.nullable())
    .optional()
    .meta({ description: "For a conflict: when each conflicting value was set" }),
  writers: z.array(z.string().nullable()).optional().meta({ description: "By which client, if that gave a name" }),
  sites: z.array(z.string().nullable()).optional().meta({ description: "In a linked bucket: at which site" }),
  rulePath: z
    .string()
    .optional()
    .meta({ description: "For a conflict between timestamps: the path for the rule `newest`" }),
  joined: z.string().optional().meta({ description: "For a conflict between lists: the union of their elements" }),
});

const mergeGroup = z.object({
  ...placed,
  of: z.enum(["object", "list", "text"]),
  get parts(): z.ZodType {
    return z.array(z.union([mergePart, mergeGroup]));
  },
  order: mergePart.optional().meta({ description: "Of a list whose versions disagree about it" }),
});

const merge = z.object({
  kind: z.enum(["json", "text"]),
  ancestor: z.string().nullable().meta({ description: "The value before the versions parted, if it is known" }),
  root: z.union([mergePart, mergeGroup]),
  questions: count,
  like: count.meta({ description: "The index of the version whose formatting and line endings the result uses" }),
  woven: z
    .literal(true)
    .optional()
    .meta({ description: "The conflicting values also include the non-conflicting changes of the other versions" }),
});

export const conflict = z.object({
  bucket: z.string(),
  key: z.string(),
  sort,
  table,
  context: z
    .string()
    .nullable()
    .meta({ description: "Send it back with the resolution; null for a key that was never written" }),
  siblings: z.array(sibling).meta({ description: "The oldest first" }),
  since: timestamp.nullable(),
  kind,
  reason: z.object({ code: reason, summary: z.string(), detail: z.string() }),
  bases: z
    .array(z.object({ versions: z.array(count), after: z.array(count), blind: z.boolean() }))
    .meta({ description: "What the writers had seen. `after`: the bases that this one contains" }),
  merge: merge.nullable().meta({ description: "Null if only whole versions can be chosen" }),
  carried: z.boolean().meta({
    description:
      "Later writes have carried the conflicting values into these versions, with their own times and writers",
  }),
  state: z.string().optional().meta({ description: "Opaque. Send it back when you resolve the conflict" }),
  reading: z
    .object({
      value: z.string().optional().meta({ description: "Omitted if applications do not get a single value" }),
      encoding: z.enum(["utf8", "base64"]).optional(),
      contentType: z.string(),
      isDocument: z.boolean(),
      questions: count,
    })
    .optional()
    .meta({
      description:
        "With `reading=true`, if there are several versions: the value that applications read. Also present if " +
        "a delete is concurrent with several values",
    }),
  mayConfigure: z.boolean().meta({ description: "Whether the caller may set the bucket's rules" }),
  restored: z
    .boolean()
    .meta({ description: "An undo put the versions back; they are shown as they were first written" }),
  ...noted,
  history: z.array(resolution),
});

const shownContext = z
  .string()
  .min(1)
  .max(limits.contextCharsMax)
  .nullable()
  .meta({ description: "Of what was shown; null for a key that was never written" });

export const STATE_CHARS_MAX = 4 * Math.ceil(limits.shownStateBytesMax / 3);

export const resolveOrder = z.strictObject({
  context: shownContext,
  state: words(STATE_CHARS_MAX).optional().meta({
    description:
      "The state that came with the context. If you send it, the resolution merges with everything written since",
  }),
  document: z.boolean().optional().meta({
    description: "The value is an edit of the document: conflicts at paths that it does not change stay unresolved",
  }),
  value: z.string().optional(),
  encoding: z.enum(["utf8", "base64"]).optional(),
  contentType: words(limits.contentTypeBytesMax).optional().meta({ description: "Left out: that of the versions" }),
  delete: z.boolean().optional().meta({ description: "Instead of a value" }),
  merge: z
    .enum(["exact", "prefer-newest"])
    .optional()
    .meta({
      description:
        "Instead of a value: store the three-way merge of the shown versions. Conflicts fail with 409, or take " +
        "the latest change with prefer-newest",
    }),
  expires: timestamp.min(1).max(limits.expiresAtMsMax).nullable().optional().meta({
    description:
      "When the value expires; null: never. Left out: with the version that has this value, or else with the last of those shown; if none was shown, by the TTL of the bucket",
  }),
  how: words(200).optional().meta({ description: "For the history" }),
});

export const resolved = z.object({
  resolution,
  context: z.string(),
  siblings: count,
  questions: count.optional().meta({ description: "What the key still asks; 0 if its versions merge" }),
  newer: count.meta({ description: "Versions that were written in the meantime. They are kept" }),
  overwritten: count.meta({
    description:
      "Versions that were written meanwhile in a last-write-wins bucket. They were replaced, and undo restores them",
  }),
});

const discarded = z
  .object({
    path: z.string().meta({ description: "The path of its conflict" }),
    absent: z.boolean().meta({ description: "The conflicting change removed the field, so `value` is empty" }),
    at: timestamp.meta({ description: "When it was discarded" }),
    by: z.string().optional().meta({ description: "The writer that discarded it" }),
  })
  .meta({
    description: "Set for a conflicting value that a write has discarded. `value` is then the JSON at its path",
  });

export const valueHistory = z.object({
  bucket: z.string(),
  key: z.string(),
  sort,
  versions: z
    .array(envelope.shape.siblings.element.extend({ bytes: count, discarded: discarded.optional() }))
    .meta({ description: "Newest first, without the current value" }),
});

const givenVersion = z.strictObject({
  value: z.string(),
  encoding: z.enum(["utf8", "base64"]).optional(),
  contentType: z.string().optional(),
  expires: z.int().min(1).nullish().meta({ description: "In ms since the epoch; null: never. Default: by the bucket" }),
  history: z.string().optional().meta({ description: "From an export: the merge metadata that goes with the value" }),
});

export const siblingsOrder = z.strictObject({
  siblings: z.array(givenVersion).min(1).meta({ description: "The oldest first" }),
  restore: z.boolean().optional().meta({ description: "As the parameter `restore` of a PUT" }),
  replace: z.boolean().optional().meta({ description: "They replace what a quorum has now, which otherwise stays" }),
});

export const restoreOrder = z.strictObject({
  dot: z.string().max(200).meta({ description: "Of a version in the key's history" }),
  context: shownContext.optional(),
});
export const restored = resolved.extend({});

export const undoOrder = z.strictObject({ resolution: z.string() });
export const undone = z.object({ siblings: count });

export const noteChange = z.strictObject({ postponed: timestamp.nullable(), assigned: assigned.nullable() });
export const note = z.object(noted);

export const bulkOrder = z.strictObject({
  rule,
  bucket: z.string().optional(),
  age: count.optional().meta({ description: "Seconds: only conflicts at least so old" }),
  merges: z.boolean().optional().meta({ description: "As in the list of conflicts" }),
  dryRun: z.boolean().optional().meta({ description: "Shows what would be written, and writes nothing" }),
  keys: z
    .array(z.strictObject({ bucket: z.string(), key: z.string(), sort, seen: z.string().max(64) }))
    .max(500)
    .optional()
    .meta({ description: "The results of a dry run. Exactly these keys are resolved, unless they have changed since" }),
  limit: z.int().min(1).max(500).optional(),
  cursor: z.string().nullable().optional(),
  batch: z.string().max(64).nullable().optional().meta({ description: "The id that the first page gave" }),
});

export const bulkResult = z.object({
  batch: z.string().nullable(),
  results: z.array(
    z.object({
      bucket: z.string(),
      key: z.string(),
      sort,
      table,
      versions: count,
      outcome: z.enum(["resolved", "skipped", "failed"]),
      why: z.string().optional(),
      seen: z.string().optional().meta({ description: "In a dry run: give it back in `keys`" }),
      omitted: z
        .literal(true)
        .optional()
        .meta({ description: "The value is not shown, because the page has 16 MiB of them" }),
      value: z.string().optional(),
      encoding: z.enum(["utf8", "base64"]).optional(),
      contentType: z.string().optional(),
      expires: timestamp.nullable().optional(),
    }),
  ),
  resolved: count,
  skipped: count,
  failed: count,
  cursor,
});

export const bulkUndoOrder = z.strictObject({
  cursor: z
    .string()
    .regex(/^\d{1,9}$/)
    .nullable()
    .optional(),
});
export const bulkUndone = z.object({
  undone: count,
  changed: count.meta({ description: "Keys that have changed since, and stay as they are" }),
  cursor,
});

/** The schemas of the routes for conflicts and for replaced values, by their names in the OpenAPI document. */
export const conflictDocuments = {
  BulkOrder: bulkOrder,
  BulkResult: bulkResult,
  BulkUndoOrder: bulkUndoOrder,
  BulkUndone: bulkUndone,
  Conflict: conflict,
  ConflictPage: conflictPage,
  MergeGroup: mergeGroup,
  MergePart: mergePart,
  Note: note,
  NoteChange: noteChange,
  ResolveOrder: resolveOrder,
  Resolved: resolved,
  Resolutions: resolutions,
  SiblingsOrder: siblingsOrder,
  SiblingsStored: z.object({
    stored: count,
    historyIgnored: z
      .literal(true)
      .optional()
      .meta({ description: "A history does not match its value, so every difference is a conflict" }),
  }),
  SiblingsExport: z.object({ siblings: z.array(givenVersion).meta({ description: "The oldest first" }) }),
  RestoreOrder: restoreOrder,
  Restored: restored,
  UndoOrder: undoOrder,
  Undone: undone,
  ValueHistory: valueHistory,
} as const;

/** The name of any schema in the OpenAPI document. */
export type DocumentName =
  | SchemaName
  | keyof typeof conflictDocuments
  | keyof typeof overviewDocuments
  | keyof typeof tokenDocuments
  | keyof typeof linkDocuments
  | keyof typeof subscriptionDocuments
  | keyof typeof batchDocuments
  | keyof typeof tableDocuments
  | keyof typeof transactionDocuments
  | keyof typeof trafficDocuments;
