/** Merges versions and records changes, with the settings of a bucket. */
import { mergeText } from "@kvorum/client/internal";
import { EMPTY_STATE, mergeVersions, peekContext, recordChanges, versionsOf } from "@kvorum/core";
import type { Hashing, KeyState, Merge, MergeOptions, MergeRules, MergeVersion } from "@kvorum/core";
import type { KeyWrite, NodeKeys } from "./node-keys.js";

export interface Merger {
  readonly rules: MergeRules;
  merge(versions: readonly MergeVersion[], decide?: MergeOptions["decide"]): Merge;
}

const NO_RULES: MergeRules = {};

export function mergerOf({ node, primitives }: NodeKeys, bucket: string): Merger {
  return mergerWith(node.bucketConfig(bucket).merge ?? NO_RULES, primitives);
}

export function mergerWith(rules: MergeRules, { text, keyedHash }: Hashing): Merger {
  return { rules, merge: (versions, decide) => mergeVersions(versions, rules, { text, keyedHash, mergeText, decide }) };
}

/**
 * The change record of a decision: every answer to a question is a new change (SPEC, I297). Undefined if a version that
 * the context covers has been replaced since, because a record without its changes would be wrong.
 */
export function changesOf(
  keys: NodeKeys,
  bucket: string,
  state: KeyState,
  { value, contentType = "", context }: KeyWrite,
): Uint8Array | undefined {
  const { text, keyedHash } = keys.primitives;
  const seen = context.length === 0 ? undefined : peekContext(text, context)?.vector;
  if (value === undefined || seen === undefined || keys.keepsLastWrite(bucket)) return undefined;
  const read = versionsOf(state).filter(({ dot }) => seen.covers(dot));
  if (!read.reduce((all, { clock }) => all.union(clock), EMPTY_STATE.vector).dominates(seen)) return undefined;
  const { merge: rules = NO_RULES, changes } = keys.node.bucketConfig(bucket);
  return recordChanges(read, { value, contentType }, rules, { text, keyedHash, mergeText, changes });
}
