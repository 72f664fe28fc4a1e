/**
 * `export`: reads every key of a bucket with a quorum and hands its value on. For keys with siblings the chosen rule
 * decides, and the summary lists them.
 */
import type { ItemKey } from "@kvorum/client";
import { lastExpiry } from "@kvorum/core/checks";
import { eachAtOnce } from "./pool.js";
import type { BulkStore, StoredValue } from "./store.js";

/**
 * What `export` does with a key that has siblings. `merge`: exports their merge, or all of them if they conflict.
 * `refuse`: leaves the key out and exits with 4. `newest`: exports the newest sibling. `skip`: leaves the key out.
 * `all`: exports all of them, with their histories.
 */
export type SiblingRule = "merge" | "refuse" | "newest" | "skip" | "all";

export interface ExportOptions {
  readonly prefix: string | undefined;
  /** Undefined: as many at once as suits the store. */
  readonly concurrency?: number | undefined;
  readonly siblings: SiblingRule;
  /** Gets the versions of a key, the oldest first. Returns a promise if the export must wait. */
  readonly onEntry: (key: ItemKey, versions: readonly StoredValue[]) => Promise<void> | undefined;
}

export interface ExportSummary {
  exported: number;
  /** How many of these were merged. */
  merged: number;
  /** All other keys that had siblings, exported or not. */
  readonly conflicts: ItemKey[];
}

/**
 * Calls `onEntry` for each key, in any order. Keys that are deleted during the export may be missing. @throws CliError
 * if a page or a value cannot be read: the export is then incomplete.
 */
export async function exportAll(store: BulkStore, options: ExportOptions): Promise<ExportSummary> {
  const { prefix, concurrency, siblings: rule, onEntry } = options;
  const summary: ExportSummary = { exported: 0, merged: 0, conflicts: [] };
  const toRead = async function* (): AsyncGenerator<ItemKey> {
    for await (const page of store.list(prefix)) {
      for (const key of page) {
        const { only } = key;
        if (only === undefined) yield key;
        else {
          summary.exported++;
          const written = onEntry(key, [only]);
          if (written !== undefined) await written;
        }
      }
    }
  };
  await eachAtOnce(toRead(), concurrency ?? store.width, async (key) => {
    let found = await store.read(key, rule === "all");
    const mayMerge = found.length > 1 && rule === "merge";
    const merged = mayMerge ? await store.merged(key) : undefined;
    if (mayMerge && merged === undefined) found = await store.read(key, true);
    if (merged !== undefined) summary.merged++;
    else if (found.length > 1) summary.conflicts.push(key);
    const chosen = merged === undefined ? choose(found, rule) : [{ ...merged, expires: lastExpiry(found) }];
    if (chosen.length === 0) return;
    summary.exported++;
    await onEntry(key, chosen);
  });
  return summary;
}

function choose(siblings: readonly StoredValue[], rule: SiblingRule): readonly StoredValue[] {
  if (siblings.length <= 1 || rule === "all" || rule === "merge") return siblings;
  return rule === "newest" ? siblings.slice(-1) : [];
}
