/** The settings of a bucket, and their check for gossiped facts and for requests that do not use HTTP, which has its own. */
import { quorumArgProblem } from "../../base/quorum-arg.js";
import { ttlProblem } from "../../base/ttl.js";
import { changesSettings, mergeRulesProblem } from "../../merging/rules.js";
import type { BucketChange } from "./api.js";

/** Every setting of a bucket, with its default. Members store and merge each one by its name here. */
export const defaultBucketSettings: Required<BucketChange> = {
  r: "quorum",
  w: "quorum",
  conflicts: "siblings",
  ttl: null,
  merge: null,
  changes: changesSettings[0],
};

export function isSettingName(name: string): boolean {
  return Object.hasOwn(defaultBucketSettings, name);
}

/** `n` may be there, because the configuration that a program has read contains it. It changes nothing. */
const NAMES: readonly string[] = ["n", ...Object.keys(defaultBucketSettings)];

/**
 * Says what is wrong with the change; undefined if it is valid. `n` is the cluster's number of replicas, if the caller
 * knows it.
 */
export function bucketChangeProblem(change: BucketChange, n?: number): string | undefined {
  const { r, w, conflicts, ttl, merge, changes } = change;
  // TypeScript catches it, but plain JavaScript does not.
  const unknown = Object.keys(change).find((name) => !NAMES.includes(name));
  if (unknown !== undefined) return `a bucket has no ${JSON.stringify(unknown)}; known are ${NAMES.join(", ")}`;
  const problem =
    (r === undefined ? undefined : quorumArgProblem("r", r, n)) ??
    (w === undefined ? undefined : quorumArgProblem("w", w, n)) ??
    (merge === undefined || merge === null ? undefined : mergeRulesProblem(merge));
  if (problem !== undefined) return problem;
  if (conflicts !== undefined && conflicts !== "siblings" && conflicts !== "lww") {
    return `conflicts is "siblings" or "lww", not ${JSON.stringify(conflicts)}`;
  }
  if (changes !== undefined && !changesSettings.includes(changes))
    return `changes is one of ${changesSettings.join(", ")}, not ${JSON.stringify(changes)}`;
  return ttl === undefined || ttl === null ? undefined : ttlProblem(ttl);
}
