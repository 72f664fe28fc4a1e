/** The three-way merge of a key's versions (decision 62). */
import type { MergeRules } from "./rules.js";
import type { Merge, MergeOptions, MergeVersion } from "./types.js";

/** Merges the versions of one read, of which at least one has a value. Their order makes no difference. */
export function mergeVersions(_versions: readonly MergeVersion[], _rules: MergeRules, _options: MergeOptions): Merge {
  throw new Error("mergeVersions is being written");
}
