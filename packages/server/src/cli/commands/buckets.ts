/** `buckets` and `bucket`: list the buckets, and show, configure or delete one. */
import type { BucketChange, BucketConfig, IndexView, MergeRule, EverySetting } from "@kvorum/core";
import { changesSettings, indexesToBuild, mergeRuleNames, mergeRuleText, operands } from "@kvorum/core/checks";
import { InvalidArgumentError, Option, type Command } from "commander";
import { formatDuration } from "../../config/duration.js";
import { secondsOf } from "../../rest-client/request-options.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, type Cli, type ClientOptions } from "../cli.js";
import {
  buildText,
  indexChanges,
  indexesPatch,
  sampleText,
  warnOfPaths,
  type IndexChange,
} from "../buckets/index-text.js";
import { untilReady } from "../buckets/index-waits.js";
import { cancelled, usageError } from "../../terminal/exit.js";
import { query } from "../../rest-client/paths.js";
import { plural, printable } from "../../terminal/output.js";
import { warnIfPartial } from "../buckets/partial-list.js";
import { columns } from "../../terminal/table.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { tellIfUnknown } from "../buckets/unknown-bucket.js";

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
  readonly wait?: true;
  readonly schema?: string;
  readonly dryRun?: boolean;
  readonly delete?: boolean;
}

/** A path in a document and its new merge rule. Undefined removes the rule. */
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
      "add or replace a secondary index for kvorum find, such as byOwner=/owner,/created; a JSON definition can " +
        "stand for the paths; NAME=none removes it; can be repeated",
      indexChanges(false),
    )
    .option(
      "--local-index <name=paths>",
      "like --index, but indexes the items of each key in an ordered bucket separately",
      indexChanges(true),
    )
    .option("--wait", "wait until all indexes are ready")
    .option("--schema <file>", "the JSON Schema that the nodes enforce on every write; none removes it")
    .option("--dry-run", "with --schema: change nothing, and list the stored keys that do not match")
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
        "wait",
        "schema",
        "dryRun",
      ]),
    )
    .action((bucket: string, options: BucketOptions) =>
      cli.client(options, async (api) => {
        // Refuse a name that only a DynamoDB table has, because the user probably means that table. `--consistent` and
        // `--ordered` are exempt: they explicitly create a bucket, which may have the same name as a table.
        if ((options.consistent ?? options.ordered) !== true) await refuseTable(api, bucket);
        const { merge, index, localIndex, schema } = options;
        const isChange =
          Object.keys(changeOf(options)).length > 0 || (merge ?? index ?? localIndex ?? schema) !== undefined;
        await tellIfUnknown(cli, api, bucket, isChange);
        if (options.dryRun === true) {
          if (schema === undefined) throw usageError("--dry-run needs --schema");
          const { schemaIn, trySchema } = await import("../buckets/schema-file.js");
          return await trySchema(cli, api, bucket, await schemaIn(schema), options.json === true);
        }
        if (options.conflicts === "lww") await warnOfSiblings(cli, api, bucket, options);
        await (options.delete === true ? deleteBucket : showBucket)(cli, api, bucket, options);
      }),
    );
}

/**
 * If keys of the bucket have concurrent versions, warns that changing it to last-write-wins discards all but the
 * newest. At a terminal, and without `--json`, it then also asks for confirmation.
 */
async function warnOfSiblings(cli: Cli, api: KvorumApi, bucket: string, { json }: BucketOptions): Promise<void> {
  // Errors are ignored, because a token that may configure the bucket may lack the permission to list it.
  const { total } = await api
    .json<{ readonly total: number }>(`/v1/conflicts${query({ bucket, deletes: true, limit: 1 })}`)
    .catch(() => ({ total: 0 }));
  if (total === 0) return;
  cli.say(
    `warning: ${plural(total, "key")} of ${bucket} ${total === 1 ? "has" : "have"} concurrent versions. With lww, reads ` +
      "show only the newest, and the next write or repair of such a key discards the others. To keep their changes, " +
      `leave the bucket at --conflicts siblings until you have run ${cli.command("resolve")} --all ${operands(bucket)}`,
  );
  if (json === true || cli.io.stdin.isTTY !== true) return;
  const { Answers } = await import("../conflicts/answers.js");
  const answers = new Answers(cli.io);
  const answer = await answers.ask("Keep only the newest versions? [y/N] ");
  answers.close();
  if (!/^y(es)?$/i.test(answer ?? "")) throw cancelled();
}

async function deleteBucket(cli: Cli, api: KvorumApi, bucket: string, options: BucketOptions): Promise<void> {
  await api.deleteBucket(bucket);
  if (options.json === true) await cli.printJson({ bucket, deleted: true });
  else cli.say(`deleted the bucket ${bucket} with its keys and settings`);
}

async function showBucket(cli: Cli, api: KvorumApi, bucket: string, options: BucketOptions): Promise<void> {
  const config = await configure(cli, api, bucket, options);
  if (options.wait) await untilReady(cli, api, bucket);
  const asked = config.indexes === undefined ? Promise.resolve([]) : api.indexes(bucket);
  // The output of `--json` has only the settings, so it must not fail if the indexes' status cannot be read.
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
    ...(config.schema === undefined ? [] : [["schema", "yes; --json shows it"]]),
  ];
  await cli.print(columns(cli.colours, ["setting", "value"], rows));
}

/** Applies the changes that the options ask for, if any, and returns the bucket's settings. */
async function configure(cli: Cli, api: KvorumApi, bucket: string, options: BucketOptions): Promise<BucketConfig> {
  const { merge, index = [], localIndex = [] } = options;
  const named = [...index, ...localIndex];
  const schema =
    options.schema === undefined
      ? undefined
      : await (await import("../buckets/schema-file.js")).schemaIn(options.schema);
  const plain = { ...changeOf(options), ...(schema !== undefined && { schema }) };
  if (merge === undefined && named.length === 0)
    return await (Object.keys(plain).length > 0 ? api.setBucket(bucket, plain) : api.bucket(bucket));
  const before = await api.bucket(bucket);
  // Send a patch with only the settings that the command names, instead of a changed copy of `before`. So a merge rule
  // or an index that another client has added in the meantime is kept.
  const after = await api.patchBucket(bucket, {
    ...plain,
    ...(merge !== undefined && { merge: Object.fromEntries(merge.map(([path, rule]) => [path, rule ?? null])) }),
    ...(named.length > 0 && { indexes: indexesPatch(named, before.indexes) }),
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
  const columns = [...view.paths, ...(view.words ? [`words of ${view.words.join(" ")}`] : [])];
  return [
    `${view.local ? "local " : ""}${view.unique ? "unique " : ""}index`,
    printable(`${view.name}=${columns.join(",")} ${state}`),
  ];
}

/**
 * Parses the value of `--merge`, which may have several `PATH=RULE` pairs, as in `/stock=sum,/lines=by:sku`. A comma,
 * semicolon or space separates pairs only if it follows a rule and precedes the next path, because a field's name may
 * contain those characters.
 */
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

function changeOf({ consistent, ordered, conflicts, ttl, r, w, changes }: BucketOptions): BucketChange {
  const quorum = (text: string): number | string => (/^\d+$/.test(text) ? Number(text) : text);
  const seconds = ttl === undefined ? undefined : secondsOf(ttl);
  const given = {
    consistency: consistent === true ? "consistent" : undefined,
    ordered: ordered || undefined,
    conflicts,
    changes,
    ttl: seconds === undefined ? undefined : seconds === "none" ? null : Number(seconds),
    r: r === undefined ? undefined : quorum(r),
    w: w === undefined ? undefined : quorum(w),
  } satisfies Omit<EverySetting, "merge" | "indexes" | "schema">;
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
}
