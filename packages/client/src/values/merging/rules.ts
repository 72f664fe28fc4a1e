/**
 * Combines a bucket's merge rules with those that a program has passed to its resolver. Merges and writes must use the
 * same combination.
 */
import type { MergeRules } from "@kvorum/core/client";

export const NO_RULES: MergeRules = {};

/**
 * For each resolver that `threeWay({ rules })` has created, or that `custom` has wrapped around one, its merge rules. A
 * write looks them up here, because its change record must follow the same rules as the merge.
 */
export const resolverRules = new WeakMap<object, MergeRules | undefined>();

/**
 * Caches the combination of a resolver's merge rules with a bucket's, under the resolver's rules. The core caches its
 * parsed form of rules by object identity, so the same pair of rules must give the same object again.
 */
const joined = new WeakMap<MergeRules, { readonly bucket: MergeRules; readonly both: MergeRules }>();

export function joinedRules(bucket: MergeRules, own: MergeRules | undefined): MergeRules {
  if (own === undefined) return bucket;
  let known = joined.get(own);
  if (known?.bucket !== bucket) joined.set(own, (known = { bucket, both: { ...bucket, ...own } }));
  return known.both;
}
