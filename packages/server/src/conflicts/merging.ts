/** Binds the merge of a key's versions to a bucket's merge rules, and to the line-by-line merge for texts. */
import { mergeText } from "@kvorum/client/internal";
import {
  mergeVersions,
  type Hashing,
  type Merge,
  type MergeOptions,
  type MergeRules,
  type MergeVersion,
} from "@kvorum/core";

export interface Merger {
  readonly rules: MergeRules;
  merge(versions: readonly MergeVersion[], decide?: MergeOptions["decide"]): Merge;
}

export function mergerWith(rules: MergeRules, { text, keyedHash }: Hashing): Merger {
  return { rules, merge: (versions, decide) => mergeVersions(versions, rules, { text, keyedHash, mergeText, decide }) };
}
