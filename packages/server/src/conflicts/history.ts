/**
 * Who resolved which conflicts: the latest resolutions (*decisions*) in the whole cluster, stored in one document
 * (docs/guide/console.md).
 */
import { limits } from "@kvorum/core";
import { z } from "zod";
import { nameOf, type NodeKeys } from "./node-keys.js";
import { changeDocument, readDocument, type DocumentKind } from "./system-documents.js";

/**
 * The rules that release 0.1 knows. It discards a history whose field `rule` has any other value, so newer rules are
 * stored in `laterRule`.
 */
const firstRules = ["newest", "union", "higher"] as const;
export const rules = ["merge", ...firstRules] as const;
/** The rules by which many conflicts can be resolved at once. */
export type Rule = (typeof rules)[number];

export interface Undone {
  readonly at: number;
  readonly by: string | null;
}

/** One entry of the history: a person's resolution of one key, or a rule's resolution of many. */
export interface Resolution {
  readonly id: string;
  /** When it was made, in milliseconds since the epoch. */
  readonly at: number;
  readonly by: string | null;
  /** The bucket of the resolved keys; null if a rule was applied to all buckets. */
  readonly bucket: string | null;
  /** The resolved key; null if a rule resolved many keys. */
  readonly key: string | null;
  /** The sort key, if the resolved key is an item of an ordered bucket. */
  readonly sort?: string | undefined;
  /** How the conflict was resolved, in words for people, such as "took version B". */
  readonly how: string;
  readonly rule: (typeof firstRules)[number] | null;
  readonly laterRule?: string | undefined;
  /** If a rule made this resolution, the ID of the entry for that rule's whole run. Otherwise null. */
  readonly batch: string | null;
  /** The number of versions that the resolution replaced. */
  readonly versions: number;
  /** The number of keys that a rule has resolved; 1 for a person's resolution. */
  readonly count: number;
  /** The number of documents that list a rule's resolved keys (bulk.ts); 0 for a person's resolution. */
  readonly pages: number;
  readonly undone: Undone | null;
  /**
   * Set if a client had written the key after the versions were shown, so that its write is concurrent with the
   * resolution. Such a resolution cannot be undone, because an undo would lose that write (I1756).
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

/** How long a resolution can be undone and appears in the key's history: 30 days. */
export const KEPT_SECONDS = 30 * 24 * 3600;

export interface HistoryLine extends Resolution {
  /**
   * Whether the history allows an undo. The undo may still be refused, if an ordinary write has changed the key since.
   */
  readonly undoable: boolean;
}

/**
 * Adds to each entry whether it can be undone, which only a key's latest resolution can. `entries` must have the newest
 * first.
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
 * Sorts the entries, newest first, and returns at most `most`. Two copies of one entry are merged: the higher count of
 * keys is kept, and the entry counts as undone if either copy does.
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

/** Adds an entry, or replaces the older state of the same entry. */
export async function remember(keys: NodeKeys, entry: Resolution): Promise<void> {
  await changeDocument(keys, NAME, resolutionList, {
    ttlSeconds: 0,
    to: (entries) => fitting(newest([entry, ...entries], ENTRIES_MAX)),
  });
}

/** The first entries that fit into one value: with long keys, these are fewer than {@link ENTRIES_MAX}. */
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
