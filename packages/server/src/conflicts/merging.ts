/** Merges versions with the rules of a bucket. */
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
