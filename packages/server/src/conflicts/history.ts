/**
 * Who resolved which conflicts: the latest resolutions (*decisions*) in the whole cluster, stored in one document
 * (docs/guide/console.md).
 */
import { limits } from "@kvorum/core";
import { z } from "zod";
import { nameOf, type NodeKeys } from "./node-keys.js";
import { changeDocument, readDocument, type DocumentKind } from "./system-documents.js";

/**
 * The rules for resolving conflicts in bulk that release 0.1 knows. That release discards the whole stored history of
 * resolutions if an entry's field `rule` names any other, so newer rules are stored in the field `laterRule`.
 */
const firstRules = ["newest", "union", "higher"] as const;
export const rules = ["merge", ...firstRules] as const;
/** The name of a rule, such as `newest`, by which the conflicts of many keys can be resolved without a person. */
export type Rule = (typeof rules)[number];

export interface Undone {
  readonly at: number;
  readonly by: string | null;
}

/**
 * One entry in the history of conflict resolutions: the resolution of one key, or one run of a rule (such as `newest`)
 * over many keys.
 */
export interface Resolution {
  readonly id: string;
  /** When the conflict was resolved, in milliseconds since the epoch. */
  readonly at: number;
  readonly by: string | null;
  /** The bucket of the resolved keys; null in the entry for a rule's whole run, if that covered all buckets. */
  readonly bucket: string | null;
  /** The resolved key; null in the entry for a rule's whole run over many keys. */
  readonly key: string | null;
  /** The sort key, if the resolved key is an item of an ordered bucket. */
  readonly sort?: string | undefined;
  /** How the conflict was resolved, in words for people, such as "took version B". */
  readonly how: string;
  readonly rule: (typeof firstRules)[number] | null;
  readonly laterRule?: string | undefined;
  /**
   * The ID of the run, if a rule (such as `newest`) made this resolution in a run over many keys. The entry for the
   * whole run has its own ID here. Null for a person's resolution.
   */
  readonly batch: string | null;
  /**
   * The number of versions that were resolved, plus any others that the resolution overwrote under last-write-wins. It
   * is 0 in the entry for a rule's whole run over many keys.
   */
  readonly versions: number;
  /** The number of keys that this entry stands for: 1, except in the entry for a rule's whole run over many keys. */
  readonly count: number;
  /**
   * In the entry for a rule's whole run over many keys: the number of stored documents that list those keys for undo
   * (bulk.ts). Otherwise 0.
   */
  readonly pages: number;
  readonly undone: Undone | null;
  /**
   * Set if the node found, just before it wrote the resolution, that a client had written the key since the read on
   * which the resolution is based. The resolution then cannot be undone, because an undo would lose that other write
   * (I1756). It is never set in a last-write-wins bucket, where the resolution replaces that write too.
   */
  readonly wasConcurrent?: true | undefined;
}

const count = z.int().nonnegative();
const person = z.string().nullable();

export const storedResolution: z.ZodType<Resolution> = z.looseObject({
  id: z.string(),
  at: count,
  by: person,
  bucket: z.string().nullable(),
  key: z.string().nullable(),
  how: z.string(),
  rule: z.enum(firstRules).nullable(),
  batch: z.string().nullable(),
  sort: z.string().optional(),
  laterRule: z.string().optional(),
  versions: count,
  count,
  pages: count,
  undone: z.looseObject({ at: count, by: person }).nullable(),
  wasConcurrent: z.literal(true).optional(),
});

export function storedRule(rule: Rule | undefined): Pick<Resolution, "rule" | "laterRule"> {
  return rule === "merge" ? { rule: null, laterRule: rule } : { rule: rule ?? null };
}

/**
 * How long the data for undoing a conflict's resolution is kept: 30 days. It is the time to live of the stored record
 * that has a key's resolutions and its replaced versions.
 */
export const KEPT_SECONDS = 30 * 24 * 3600;

export interface HistoryLine extends Resolution {
  /**
   * Whether the resolution can be undone as far as the list of resolutions shows. For example, it must be its key's
   * latest, and not be undone yet. The undo may still be refused, as when an ordinary write has changed the key since.
   */
  readonly undoable: boolean;
}

/**
 * Adds to each resolution of a conflict whether an undo is offered for it. That is so if it is its key's latest, is not
 * undone yet, was not concurrent with another write, and is younger than `KEPT_SECONDS`, after which the versions that
 * it replaced are no longer stored. `entries` must have the newest first.
 */
export function linesOf(entries: readonly Resolution[], nowMs: number): readonly HistoryLine[] {
  const decided = new Set<string>();
  return entries.map((entry) => {
    const { id, bucket, key, sort, at, undone, wasConcurrent } = entry;
    const about = bucket === null || key === null ? id : nameOf({ bucket, key, sort });
    const undoable = undone === null && !wasConcurrent && !decided.has(about) && nowMs - at < 1_000 * KEPT_SECONDS;
    decided.add(about);
    return { ...entry, undoable };
  });
}

const NAME = "history";
const ENTRIES_MAX = 500;

export const resolutionList: DocumentKind<readonly Resolution[]> = {
  empty: [],
  schema: z.array(storedResolution),
  merge: (a, b) => newest([...a, ...b], ENTRIES_MAX),
};

/**
 * Sorts entries of the history of conflict resolutions, newest first, and returns at most `most`. Entries with the same
 * ID are merged: the one that counts more resolved keys is kept, and the entry counts as undone if either copy does.
 */
export function newest(entries: readonly Resolution[], most: number): readonly Resolution[] {
  const merged = new Map<string, Resolution>();
  for (const entry of entries) {
    const known = merged.get(entry.id);
    merged.set(entry.id, known === undefined ? entry : later(known, entry));
  }
  return [...merged.values()].sort((a, b) => b.at - a.at || (a.id < b.id ? -1 : 1)).slice(0, most);
}

function later(a: Resolution, b: Resolution): Resolution {
  const [more, less] = a.count >= b.count ? [a, b] : [b, a];
  const undone = [more.undone, less.undone].filter((each) => each !== null).sort((x, y) => x.at - y.at)[0] ?? null;
  return { ...more, undone };
}

export async function readHistory(keys: NodeKeys): Promise<readonly Resolution[]> {
  return (await readDocument(keys, NAME, resolutionList)).value;
}

/**
 * Stores an entry in the cluster's history of conflict resolutions, merged with any stored entry of the same ID. The
 * oldest entries are dropped if the history is full.
 */
export async function remember(keys: NodeKeys, entry: Resolution): Promise<void> {
  await changeDocument(keys, NAME, resolutionList, {
    ttlSeconds: 0,
    to: (entries) => fitting(newest([entry, ...entries], ENTRIES_MAX)),
  });
}

/**
 * The leading entries whose JSON list fits into the size limit of one stored value. If the resolved keys have long
 * names, these are fewer than the history's usual maximum of {@link ENTRIES_MAX}.
 */
function fitting(entries: readonly Resolution[]): readonly Resolution[] {
  let bytes = 1;
  return entries.filter((entry) => (bytes += Buffer.byteLength(JSON.stringify(entry)) + 1) <= limits.valueBytesMax);
}

export async function forgetDecisions(keys: NodeKeys, isErased: (entry: Resolution) => boolean): Promise<void> {
  await changeDocument(keys, NAME, resolutionList, {
    ttlSeconds: 0,
    to: (all) => (all.some(isErased) ? all.filter((entry) => !isErased(entry)) : all),
  });
}
