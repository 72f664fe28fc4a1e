/**
 * The engine of `kvorum export`: reads the keys of a bucket, and passes their values to a callback. A
 * {@link SiblingRule} says what happens to keys with siblings, and the summary lists those whose siblings were not
 * merged.
 */
import type { ItemKey } from "@kvorum/client";
import { lastExpiry } from "@kvorum/core/checks";
import { eachAtOnce } from "./pool.js";
import type { BulkStore, StoredValue } from "./store.js";

/**
 * What `export` does with a key that has siblings. `merge`: exports the merged value, or all siblings if they cannot be
 * merged. `refuse`: leaves the key out, and the command ends with exit code 4. `newest`: exports the newest sibling.
 * `skip`: leaves the key out, without that exit code. `all`: exports all siblings, with their change records.
 */
export type SiblingRule = "merge" | "refuse" | "newest" | "skip" | "all";

export interface ExportOptions {
  readonly prefix: string | undefined;
  /** How many keys are read concurrently. Undefined for the store's default, `BulkStore.width`. */
  readonly concurrency?: number | undefined;
  readonly siblings: SiblingRule;
  /**
   * Called for each exported key with the versions to write, the oldest first. It may return a promise to apply
   * backpressure.
   */
  readonly onEntry: (key: ItemKey, versions: readonly StoredValue[]) => Promise<void> | undefined;
}

export interface ExportSummary {
  exported: number;
  /** How many of the exported keys had siblings that were merged into one value. */
  merged: number;
  /** The keys with siblings that were not merged, whether they were exported or not. */
  readonly conflicts: ItemKey[];
}

/**
 * Calls `onEntry` for each key with the prefix, in any order, except for keys with siblings that `options.siblings`
 * leaves out. Keys that are deleted during the export may be missing.
 * @throws Error if a page or a value cannot be read: the export is then incomplete.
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
