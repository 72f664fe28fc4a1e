/** The rules of a bucket, together with those that a program gave to its resolver. Merges and writes must use the same ones. */
import type { MergeRules } from "@kvorum/core/client";

export const NO_RULES: MergeRules = {};

/** Of the resolvers that `threeWay({ rules })` has made. */
export const resolverRules = new WeakMap<object, MergeRules | undefined>();

/** Those of `threeWay()` and `fields()`. */
export const mergingResolvers = new WeakSet<object>();

/** Core prepares each object of rules once, so a pair must give the same object again. */
const joined = new WeakMap<MergeRules, { readonly bucket: MergeRules; readonly both: MergeRules }>();

export function joinedRules(bucket: MergeRules, own: MergeRules | undefined): MergeRules {
  if (own === undefined) return bucket;
  let known = joined.get(own);
  if (known?.bucket !== bucket) joined.set(own, (known = { bucket, both: { ...bucket, ...own } }));
  return known.both;
}
