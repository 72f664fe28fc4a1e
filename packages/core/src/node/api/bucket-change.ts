/**
 * The defaults of a bucket's settings, and the validation of changes to them. It applies to settings that arrive by
 * gossip or through an API other than HTTP, which has its own validation.
 */
import { keyKindOf, type KeyKind } from "../../base/key-id.js";
import { bucketCommand } from "../../base/names.js";
import { quorumArgProblem } from "../../base/quorum-arg.js";
import { quoted } from "../../base/shell.js";
import { ttlProblem } from "../../base/ttl.js";
import { changesSettings, mergeRulesProblem } from "../../merging/values/rules.js";
import { consistencies, type BucketChange, type BucketConfig, type BucketEdit } from "./api.js";
import { indexSettingsProblem } from "./index-settings.js";

/**
 * The settings of a bucket that can change, with their defaults. Members store and merge each setting separately, under
 * the name that it has here. `consistency` and `ordered` are stored in the same way, but only ever with the values
 * `consistent` and `true`, so that no later change can undo them (I355).
 */
export const defaultBucketSettings: Required<Omit<BucketChange, "consistency" | "ordered">> = {
  r: "quorum",
  w: "quorum",
  conflicts: "siblings",
  ttl: null,
  merge: null,
  changes: changesSettings[0],
  indexes: null,
};

/** The settings whose entries (individual merge rules and indexes) can also be changed one by one. */
export const PARTED = ["merge", "indexes"] as const;
export type Parted = (typeof PARTED)[number];

export function isSettingName(name: string): boolean {
  return name === "consistency" || name === "ordered" || Object.hasOwn(defaultBucketSettings, name);
}

/**
 * The field names that a change of settings may have. `n` cannot be changed, but is allowed and ignored, so that a
 * program can pass back the settings that it has read.
 */
const NAMES: readonly string[] = ["n", ...Object.keys(defaultBucketSettings), "consistency", "ordered"];

/** The kind of key that a bucket with these settings has: eventually or strongly consistent, and plain or ordered. */
export function kindOfBucket({ consistency, ordered }: Pick<BucketConfig, "consistency" | "ordered">): KeyKind {
  return keyKindOf(consistency === "consistent", ordered === true);
}

/**
 * Says what is wrong with the change; undefined if it is valid. `n` is the cluster's number of replicas, if the caller
 * knows it.
 */
export function bucketChangeProblem(change: BucketChange, n?: number): string | undefined {
  const { r, w, conflicts, ttl, merge, changes, indexes, consistency, ordered } = change;
  // TypeScript rejects an unknown field at compile time, but the caller may be plain JavaScript.
  const unknown = Object.keys(change).find((name) => !NAMES.includes(name));
  if (unknown !== undefined) return `a bucket has no ${JSON.stringify(unknown)}; known are ${NAMES.join(", ")}`;
  const problem =
    (r === undefined ? undefined : quorumArgProblem("r", r, n)) ??
    (w === undefined ? undefined : quorumArgProblem("w", w, n)) ??
    (merge === undefined || merge === null ? undefined : mergeRulesProblem(merge)) ??
    (indexes === undefined || indexes === null ? undefined : indexSettingsProblem(indexes));
  if (problem !== undefined) return problem;
  if (conflicts !== undefined && conflicts !== "siblings" && conflicts !== "lww") {
    return `conflicts is "siblings" or "lww", not ${JSON.stringify(conflicts)}`;
  }
  if (changes !== undefined && !changesSettings.includes(changes))
    return `changes is one of ${changesSettings.join(", ")}, not ${JSON.stringify(changes)}`;
  if (consistency !== undefined && !consistencies.includes(consistency))
    return `consistency is "available" or "consistent", not ${JSON.stringify(consistency)}`;
  if (ordered !== undefined && typeof ordered !== "boolean")
    return `ordered is true or false, not ${JSON.stringify(ordered)}`;
  return ttl === undefined || ttl === null ? undefined : ttlProblem(ttl);
}

/**
 * Says what is wrong with a client's change of bucket settings, like {@link bucketChangeProblem}, but also checks its
 * `parts`: the individual merge rules and indexes that a client program declares. A declaration must not replace or
 * remove existing ones, so only the modes `add` and `restore` are allowed.
 */
export function bucketEditProblem({ parts, ...change }: BucketEdit, n?: number): string | undefined {
  if (parts === undefined) return bucketChangeProblem(change, n);
  const { mode, ...added } = { ...parts };
  if ((mode !== "add" && mode !== "restore") || PARTED.some((setting) => change[setting] !== undefined))
    return bucketChangeProblem({ parts } as BucketChange);
  return bucketChangeProblem(change, n) ?? bucketChangeProblem(added as BucketChange, n);
}

/**
 * If the bucket could not be strongly consistent with the settings that result from the change, returns the reason.
 * Where its current settings (`config`) are in the way, the text includes a command that resets them.
 */
export function consistentProblem(bucket: string, config: BucketConfig, change: BucketChange): string | undefined {
  const named = Object.entries(change).filter(([, value]) => value !== undefined);
  const why = obstaclesOf({ ...config, ...Object.fromEntries(named) })[0]?.why;
  const resets = obstaclesOf(config).map(({ reset }) => reset);
  if (why === undefined || resets.length === 0) return why;
  // Some of the bucket's current settings are not allowed in a strongly consistent bucket. Suggest a single command
  // that both resets them and makes the bucket strongly consistent. With two commands, a bucket that has keys would
  // lose its settings to the first, and then be refused by the second.
  const options = ["--consistent", ...resets];
  if (change.ordered === true) options.push("--ordered");
  if (change.ttl !== undefined) options.push(`--ttl ${change.ttl ?? "none"}`);
  return `${why}; if the bucket is empty, ${bucketCommand(bucket, options.join(" "))} resets such settings and makes it consistent`;
}

/**
 * Lists the settings in `config` that a strongly consistent bucket cannot have, each with the reason and the
 * command-line option that resets it. Default values, and any TTL, are allowed.
 */
function obstaclesOf(config: BucketConfig): { readonly why: string; readonly reset: string }[] {
  const noConflicts = "a consistent bucket has no concurrent versions, so";
  const majority = 'a consistent bucket always uses a majority of the replicas, so its r and w are "quorum"';
  const unlessUsual = (name: "r" | "w" | "conflicts" | "changes", why: string) => {
    const usual = defaultBucketSettings[name];
    return (config[name] ?? usual) === usual ? [] : [{ why, reset: `--${name} ${usual}` }];
  };
  return [
    ...unlessUsual("r", majority),
    ...unlessUsual("w", majority),
    ...unlessUsual("conflicts", `${noConflicts} it can't have conflicts "lww"`),
    ...Object.keys(config.merge ?? {}).map((path) => ({
      why: `${noConflicts} it can't have merge rules`,
      reset: `--merge ${quoted(`${path}=none`)}`,
    })),
    ...unlessUsual("changes", `${noConflicts} changes must be left at "${defaultBucketSettings.changes}"`),
  ];
}
