/** `buckets` and `bucket`: which buckets there are, and how one is configured. */
import type { BucketChange, BucketConfig, IndexView, MergeRule, MergeRules } from "@kvorum/core";
import { changesSettings, indexesToBuild, mergeRuleNames, mergeRuleText } from "@kvorum/core/checks";
import { InvalidArgumentError, Option, type Command } from "commander";
import { formatDuration } from "../../config/duration.js";
import { secondsOf } from "../http/request-options.js";
import type { KvorumApi } from "../api.js";
import { addClientCommand, type Cli, type ClientOptions } from "../cli.js";
import { buildText, changedIndexes, indexChanges, sampleText, warnOfPaths, type IndexChange } from "../index-text.js";
import { printable } from "../output.js";
import { warnIfPartial } from "../partial-list.js";
import { columns } from "../table.js";
import { refuseTable } from "../table-names.js";
import { tellIfUnknown } from "../unknown-bucket.js";

interface BucketOptions extends ClientOptions {
  readonly consistent?: boolean;
  readonly ordered?: boolean;
  readonly conflicts?: BucketConfig["conflicts"];
  readonly ttl?: string;
  readonly r?: string;
  readonly w?: string;
  readonly merge?: readonly RuleChange[];
  readonly changes?: BucketConfig["changes"];
  readonly index?: readonly IndexChange[];
  readonly localIndex?: readonly IndexChange[];
  readonly delete?: boolean;
}

/** A path and its new rule; undefined removes the rule. */
type RuleChange = readonly [path: string, rule: MergeRule | undefined];

export function addBucketCommands(program: Command, cli: Cli): void {
  addClientCommand(program, "buckets", "list the buckets").action((options: ClientOptions) =>
    cli.client(options, async (api) => {
      const found = await api.json<{
        readonly buckets: readonly { name: string; keys: number; consistency?: string; ordered?: boolean }[];
      }>("/v1/buckets");
      warnIfPartial(cli, found);
      if (options.json === true) return await cli.printJson(found);
      const hasKinds = found.buckets.some(({ consistency, ordered }) => (consistency ?? ordered) !== undefined);
      const rows = found.buckets.map(({ name, keys, consistency = "available", ordered }) => [
        printable(name),
        keys,
        ...(hasKinds ? [ordered === true ? `${consistency}, ordered` : consistency] : []),
      ]);
      if (rows.length === 0) cli.say("there are no buckets yet: a bucket is created by the first write to it");
      else
        await cli.print(columns(cli.colours, ["bucket", "keys, at least", ...(hasKinds ? ["consistency"] : [])], rows));
    }),
  );

  addClientCommand(program, "bucket", "show or change a bucket's settings, or delete the bucket")
    .argument("<bucket>")
    .option(
      "--consistent",
      "make an empty bucket strongly consistent, permanently: reads and writes need a majority of replicas, " +
        "and writes never conflict",
    )
    .option(
      "--ordered",
      "make an empty bucket ordered, permanently: each key holds a collection of items sorted by their sort keys",
    )
    .addOption(
      new Option(
        "--conflicts <mode>",
        "how to handle concurrent writes: siblings keeps all of them, lww keeps the newest (last write wins)",
      ).choices(["siblings", "lww"]),
    )
    .option("--ttl <duration>", "the default time to live of values, such as 1h, or none")
    .option("--r <replies>", "the default read quorum: 1…n, one, quorum or all")
    .option("--w <replies>", "the default write quorum: how many replicas must have a write on disk")
    .option(
      "--merge <path=rule>",
      `set the merge rule for a path, and keep those of other paths: ${mergeRuleNames.join(", ")}, ` +
        "whole:newest, by:FIELD for a list, or none; can be repeated",
      (text, earlier: readonly RuleChange[] | undefined) => [...(earlier ?? []), ...ruleChangesOf(text)],
    )
    .addOption(
      new Option(
        "--changes <what>",
        "what each version records about the values it replaced, for use in three-way merges",
      ).choices(changesSettings),
    )
    .option(
      "--index <name=paths>",
      "add or replace a secondary index for kvorum find, such as byOwner=/owner,/created; NAME=none removes " +
        "it; can be repeated",
      indexChanges(false),
    )
    .option(
      "--local-index <name=paths>",
      "like --index, but indexes the items of each key in an ordered bucket separately",
      indexChanges(true),
    )
    .addOption(
      new Option("--delete", "permanently delete the bucket with all its keys and settings").conflicts([
        "consistent",
        "ordered",
        "conflicts",
        "ttl",
        "r",
        "w",
        "merge",
        "changes",
        "index",
        "localIndex",
      ]),
    )
    .action((bucket: string, options: BucketOptions) =>
      cli.client(options, async (api) => {
        // These two create a bucket, which may have a table's name.
        if ((options.consistent ?? options.ordered) !== true) await refuseTable(api, bucket);
        const { merge, index, localIndex } = options;
        const isChange = Object.keys(changeOf(options)).length > 0 || (merge ?? index ?? localIndex) !== undefined;
        await tellIfUnknown(cli, api, bucket, isChange);
        await (options.delete === true ? deleteBucket : showBucket)(cli, api, bucket, options);
      }),
    );
}

async function deleteBucket(cli: Cli, api: KvorumApi, bucket: string, options: BucketOptions): Promise<void> {
  await api.deleteBucket(bucket);
  if (options.json === true) await cli.printJson({ bucket, deleted: true });
  else cli.say(`deleted the bucket ${bucket} with its keys and settings`);
}

async function showBucket(cli: Cli, api: KvorumApi, bucket: string, options: BucketOptions): Promise<void> {
  const config = await configure(cli, api, bucket, options);
  const asked = config.indexes === undefined ? Promise.resolve([]) : api.indexes(bucket);
  // The JSON has only the settings, so a script gets it even if the indexes' status cannot be read.
  const views = await (options.json === true ? asked.catch(() => []) : asked);
  for (const view of views) warnOfPaths(cli, view);
  if (options.json === true) return await cli.printJson(config);
  const { consistency = "available", conflicts, r, w, n, changes = changesSettings[0], merge = {} } = config;
  const ttl = config.ttl === undefined ? "none" : formatDuration(config.ttl * 1_000);
  const kind = { consistency, ...(config.ordered === true && { ordered: "yes" }) };
  const rows = [
    ...Object.entries(
      consistency === "consistent" ? { ...kind, ttl, n } : { ...kind, conflicts, ttl, r, w, n, changes },
    ),
    ...Object.entries(merge).map(([path, rule]) => ["merge", printable(`${path}=${mergeRuleText(rule)}`)] as const),
    ...views.map(indexRow),
  ];
  await cli.print(columns(cli.colours, ["setting", "value"], rows));
}

/** Makes the changes that the options ask for, if any, and gives the bucket's settings. */
async function configure(cli: Cli, api: KvorumApi, bucket: string, options: BucketOptions): Promise<BucketConfig> {
  const { merge, index = [], localIndex = [] } = options;
  const named = [...index, ...localIndex];
  const plain = changeOf(options);
  if (merge === undefined && named.length === 0)
    return await (Object.keys(plain).length > 0 ? api.setBucket(bucket, plain) : api.bucket(bucket));
  const before = await api.bucket(bucket);
  const after = await api.setBucket(bucket, {
    ...plain,
    ...(merge !== undefined && { merge: changedRules(before.merge, merge) }),
    ...(named.length > 0 && { indexes: changedIndexes(before.indexes, named) }),
  });
  const had = (name: string): boolean => Object.hasOwn(before.indexes ?? {}, name);
  for (const [name, setting] of named) if (setting === undefined && !had(name)) cli.say(`there was no index ${name}`);
  for (const name of indexesToBuild(before, after)) {
    const isNamed = named.some(([each]) => each === name);
    const why = isNamed ? "" : " again, because the merge rules of its fields have changed";
    cli.say(`building the index ${name}${why}; queries that use it wait until it is ready`);
  }
  return after;
}

function indexRow(view: IndexView): readonly [string, string] {
  const sample = sampleText(view);
  const state = `(${buildText(view)})${sample === undefined ? "" : ` ${sample}`}`;
  return [view.local ? "local index" : "index", printable(`${view.name}=${view.paths.join(",")} ${state}`)];
}

/** Several rules may stand in one argument. A separator counts only between a rule and a path, because names may contain it. */
function ruleChangesOf(text: string): RuleChange[] {
  return text.split(/(?<==(?:\w+|(?:by|whole)[:=][^=/]+?))(?:\s*[,;]\s*|\s+)(?=\/.*=)/s).map(ruleChangeOf);
}

function ruleChangeOf(text: string): RuleChange {
  const [, path = "", by, whole, name] = /^(.*?)=(?:by[:=](.+)|(whole[:=]newest)|(\w+))$/s.exec(text) ?? [];
  if (whole !== undefined) return [path, { whole: "newest" }];
  const rule = by === undefined ? mergeRuleNames.find((each) => each === name) : { by };
  if (rule !== undefined || name === "none") return [path, rule];
  throw new InvalidArgumentError(
    `It is PATH=RULE, such as /stock=sum. The rules are ${mergeRuleNames.join(", ")}, whole:newest, by:FIELD and none.`,
  );
}

/** A bucket's rules are one setting, so those that the command does not name are sent again. */
function changedRules(rules: MergeRules = {}, changes: readonly RuleChange[]): MergeRules {
  const all = [...new Map([...Object.entries(rules), ...changes])];
  return Object.fromEntries(all.filter((entry): entry is [string, MergeRule] => entry[1] !== undefined));
}

function changeOf({ consistent, ordered, conflicts, ttl, r, w, changes }: BucketOptions): BucketChange {
  const quorum = (text: string): number | string => (/^\d+$/.test(text) ? Number(text) : text);
  const seconds = ttl === undefined ? undefined : secondsOf(ttl);
  return {
    ...(consistent === true && { consistency: "consistent" }),
    ...(ordered === true && { ordered }),
    ...(conflicts !== undefined && { conflicts }),
    ...(changes !== undefined && { changes }),
    ...(seconds !== undefined && { ttl: seconds === "none" ? null : Number(seconds) }),
    ...(r !== undefined && { r: quorum(r) as BucketConfig["r"] }),
    ...(w !== undefined && { w: quorum(w) as BucketConfig["w"] }),
  };
}
