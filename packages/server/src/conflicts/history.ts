/**
 * Who resolved which conflicts: the last decisions in the whole cluster, stored in one document (docs/guide/console.md).
 */
import { limits } from "@kvorum/core";
import { z } from "zod";
import { nameOf, type NodeKeys } from "./node-keys.js";
import { changeDocument, readDocument, type DocumentKind } from "./system-documents.js";

/** Release 0.1 discards a history in which `rule` has another value, so later rules are stored as `laterRule`. */
const firstRules = ["newest", "union", "higher"] as const;
export const rules = ["merge", ...firstRules] as const;
/** The rules by which many conflicts can be resolved at once. */
export type Rule = (typeof rules)[number];

export interface Undone {
  readonly at: number;
  readonly by: string | null;
}

/** One decision: of a person about a key, or of a rule about many keys. */
export interface Resolution {
  readonly id: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly by: string | null;
  /** Null if the rule was applied to all buckets. */
  readonly bucket: string | null;
  /** Null if a rule resolved many keys. */
  readonly key: string | null;
  /** Of an item in an ordered bucket. */
  readonly sort?: string | undefined;
  /** In words: `took version B`. */
  readonly how: string;
  readonly rule: (typeof firstRules)[number] | null;
  readonly laterRule?: string | undefined;
  /** The id of the rule's entry that this decision belongs to. */
  readonly batch: string | null;
  /** Versions that were replaced. */
  readonly versions: number;
  /** The number of keys that a rule has resolved; 1 for a person's decision. */
  readonly count: number;
  /** The number of documents that list these keys; 0 for a person's decision. */
  readonly pages: number;
  readonly undone: Undone | null;
  /** The key was also written by a client that the decision had not seen. An undo would lose that write (I1756). */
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

/** How long a decision can be undone and appears in the key's history. */
export const KEPT_SECONDS = 30 * 24 * 3600;

export interface HistoryLine extends Resolution {
  /** Nothing in the history forbids an undo. A write that was no decision may still do so. */
  readonly undoable: boolean;
}

/** `entries`: the newest first. */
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
 * Sorts the entries, newest first, and returns at most `most`. If an entry occurs twice, the higher count of keys is
 * kept, and it counts as undone if either does.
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
