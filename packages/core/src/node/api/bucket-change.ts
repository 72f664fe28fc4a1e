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
import { schemaProblem } from "./schema-setting.js";

export type SettingName = keyof BucketChange;
/** An object that names every setting. An interface ends its list of them with `satisfies EverySetting`. */
export type EverySetting = Record<SettingName, unknown>;

interface Setting<Name extends SettingName> {
  /**
   * What a bucket has unless it is set. `consistency` and `ordered` have none: they are only ever stored with the values
   * `consistent` and `true`, so that no later change can undo them (I355).
   */
  readonly default: BucketChange[Name];
  /** Checks a value other than undefined. `n` is the cluster's number of replicas, if the caller knows it. */
  problem(value: Exclude<BucketChange[Name], undefined>, n: number | undefined): string | false | undefined;
}

/** The settings of a bucket that can change. Members store and merge each separately, under the name that it has here. */
const SETTINGS: { readonly [Name in SettingName]-?: Setting<Name> } = {
  r: { default: "quorum", problem: (r, n) => quorumArgProblem("r", r, n) },
  w: { default: "quorum", problem: (w, n) => quorumArgProblem("w", w, n) },
  conflicts: {
    default: "siblings",
    problem: (mode) =>
      mode !== "siblings" && mode !== "lww" && `conflicts is "siblings" or "lww", not ${JSON.stringify(mode)}`,
  },
  ttl: { default: null, problem: (ttl) => ttl !== null && ttlProblem(ttl) },
  merge: { default: null, problem: (rules) => rules !== null && mergeRulesProblem(rules) },
  changes: {
    default: changesSettings[0],
    problem: (changes) =>
      !changesSettings.includes(changes) &&
      `changes is one of ${changesSettings.join(", ")}, not ${JSON.stringify(changes)}`,
  },
  indexes: { default: null, problem: (indexes) => indexes !== null && indexSettingsProblem(indexes) },
  schema: { default: null, problem: (schema) => schema !== null && schemaProblem(schema) },
  consistency: {
    default: undefined,
    problem: (consistency) =>
      !consistencies.includes(consistency) &&
      `consistency is "available" or "consistent", not ${JSON.stringify(consistency)}`,
  },
  ordered: {
    default: undefined,
    problem: (ordered) => typeof ordered !== "boolean" && `ordered is true or false, not ${JSON.stringify(ordered)}`,
  },
};

export const settingNames = Object.keys(SETTINGS) as readonly SettingName[];

export const defaultBucketSettings = Object.fromEntries(
  Object.entries(SETTINGS).flatMap(([name, setting]) =>
    setting.default === undefined ? [] : [[name, setting.default]],
  ),
) as Required<Omit<BucketChange, "consistency" | "ordered">>;

/** The settings whose entries (individual merge rules and indexes) can also be changed one by one. */
export const PARTED = ["merge", "indexes"] as const;
export type Parted = (typeof PARTED)[number];

export function isSettingName(name: string): boolean {
  return Object.hasOwn(SETTINGS, name);
}

/**
 * The field names that a change of settings may have. `n` cannot be changed, but is allowed and ignored, so that a
 * program can pass back the settings that it has read.
 */
export const changeNames: readonly string[] = ["n", ...settingNames];

/** The kind of key that a bucket with these settings has: eventually or strongly consistent, and plain or ordered. */
export function kindOfBucket({ consistency, ordered }: Pick<BucketConfig, "consistency" | "ordered">): KeyKind {
  return keyKindOf(consistency === "consistent", ordered === true);
}

/**
 * Says what is wrong with the change; undefined if it is valid. `n` is the cluster's number of replicas, if the caller
 * knows it.
 */
export function bucketChangeProblem(change: BucketChange, n?: number): string | undefined {
  // TypeScript rejects an unknown field at compile time, but the caller may be plain JavaScript.
  const unknown = Object.keys(change).find((name) => !changeNames.includes(name));
  if (unknown !== undefined) return `a bucket has no ${JSON.stringify(unknown)}; known are ${changeNames.join(", ")}`;
  for (const name of settingNames) {
    const problem = change[name] !== undefined && SETTINGS[name].problem(change[name] as never, n);
    if (problem) return problem;
  }
  return undefined;
}

/**
 * Says what is wrong with a client's change of bucket settings, like {@link bucketChangeProblem}, but also checks its
 * `parts`: the individual merge rules and indexes that a client program declares or configures.
 */
export function bucketEditProblem({ parts, ifAbsent, ...change }: BucketEdit, n?: number): string | undefined {
  if (ifAbsent !== undefined && ifAbsent !== true) return bucketChangeProblem({ ifAbsent } as BucketChange);
  if (parts === undefined) return bucketChangeProblem(change, n);
  const { mode, ...named } = { ...parts };
  const isTwice = PARTED.some((setting) => change[setting] !== undefined && named[setting] !== undefined);
  if ((mode !== "add" && mode !== "restore" && mode !== "set") || isTwice)
    return bucketChangeProblem({ parts } as BucketChange);
  if (mode !== "set") return bucketChangeProblem(change, n) ?? bucketChangeProblem(named as BucketChange, n);
  // Check each part on its own, because the limits on their number and size apply only to the result. A removal is
  // checked with a valid definition in its place, so that a misspelled path is reported.
  const { merge, indexes, ...others } = named;
  const single = (setting: Parted, all: unknown, valid: unknown): object[] =>
    Object.prototype.toString.call(all) === "[object Object]"
      ? Object.entries(all as object).map(([name, part]) => ({ [setting]: { [name]: part === null ? valid : part } }))
      : [{ [setting]: all }];
  return [change, others, ...single("merge", merge, "ask"), ...single("indexes", indexes, { paths: ["/a"] })]
    .map((each) => bucketChangeProblem(each, n))
    .find((problem) => problem !== undefined);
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
