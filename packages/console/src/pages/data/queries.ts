/** Queries and bulk deletes, as requests. */
import type { IndexSetting } from "@kvorum/core";
import { parseWithDigits } from "@kvorum/core/checks";
import { path, send } from "../../data/api.js";
import type { KeyName } from "../../data/names.js";
import type { Page } from "./types.js";

/** Which keys or items of a bucket are meant. An empty text is no restriction. */
export interface Selection {
  readonly bucket: string;
  /** Only the items of this key. `prefix` is then that of their sort keys. */
  readonly key?: string;
  readonly prefix: string;
  readonly where?: unknown;
  readonly search?: string;
  readonly scan?: boolean;
}

export interface Plan {
  readonly index: string | null;
  readonly ranges: readonly { readonly index: string; readonly where: object }[];
  readonly filter: object | null;
  readonly sortsInMemory: boolean;
  readonly suggestedIndex: IndexSetting | null;
}

type Names = Pick<KeyName, "key" | "sort">;
type Cursor = string | null | undefined;

export interface DeleteStep {
  readonly matched: number;
  readonly changed: number;
  readonly failed: number;
  readonly failures: readonly (Names & { readonly detail: string })[];
  /** Of a dry run. */
  readonly entries?: readonly Names[];
}

async function post<T>(selection: Selection, action: readonly string[], more: object, signal: AbortSignal): Promise<T> {
  const { bucket, key, prefix, ...selecting } = selection;
  const answer = await send("POST", path("v1", "queries", bucket, ...action), {
    query: { key, prefix },
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ ...selecting, ...more }),
    signal,
  });
  return parseWithDigits(await answer.text()) as T;
}

/** A request does only a part of the work, and the next one goes on at its cursor. */
async function* steps<T>(selection: Selection, action: string, more: object, signal: AbortSignal) {
  let cursor: Cursor;
  while (cursor !== null) {
    const step = await post<T & { cursor: Cursor }>(selection, [action], { ...more, cursor }, signal);
    yield step;
    ({ cursor } = step);
  }
}

export function explain(selection: Selection, orderBy: readonly string[] | undefined, signal: AbortSignal) {
  return post<Plan>(selection, ["explain"], { orderBy }, signal);
}

export async function findMatches(
  selection: Selection,
  page: { readonly orderBy: readonly string[] | undefined; readonly limit: number; readonly cursor: Cursor },
  signal: AbortSignal,
): Promise<Page<KeyName>> {
  const { entries, cursor } = await post<{ entries: Names[]; cursor: string | null }>(selection, [], page, signal);
  return { rows: entries.map(({ key, sort }) => ({ bucket: selection.bucket, key, sort })), cursor };
}

export async function countMatches(selection: Selection, signal: AbortSignal): Promise<number> {
  let total = 0;
  for await (const { count } of steps<{ count: number }>(selection, "count", {}, signal)) total += count;
  return total;
}

/** The nodes refuse to delete without a filter or a prefix, unless it is the collection of one key. */
export function deleteMatches(
  selection: Selection,
  how: { readonly dryRun: true } | { readonly purge: boolean },
  signal: AbortSignal,
): AsyncGenerator<DeleteStep> {
  return steps(selection, "delete", { ...how, all: Boolean(selection.key) }, signal);
}
