/** `buckets`, `bucket` and `entries`: which buckets there are, how one is configured, and what it contains. */
import type { BucketChange, BucketConfig, MergeRule, MergeRules } from "@kvorum/core";
import { changesSettings, limits, mergeRuleNames } from "@kvorum/core/checks";
import { InvalidArgumentError, Option, type Command } from "commander";
import { formatDuration } from "../../config/duration.js";
import { secondsOf, type Envelope, type KvorumApi } from "../api.js";
import { addClientCommand, wholeNumber, type Cli, type ClientOptions } from "../cli.js";
import { keyLine, plural, printable } from "../output.js";
import { columns } from "../table.js";

interface BucketOptions extends ClientOptions {
  readonly consistent?: boolean;
  readonly conflicts?: BucketConfig["conflicts"];
  readonly ttl?: string;
  readonly r?: string;
  readonly w?: string;
  readonly merge?: readonly RuleChange[];
  readonly changes?: BucketConfig["changes"];
  readonly delete?: boolean;
}

/** A path and its new rule; undefined removes the rule. */
type RuleChange = readonly [path: string, rule: MergeRule | undefined];

interface EntriesOptions extends ClientOptions {
  readonly prefix?: string;
  readonly limit?: number;
}

const READS_AT_ONCE = 16;
const VALUE_WIDTH_MIN = 20;

export function addBucketCommands(program: Command, cli: Cli): void {
  addClientCommand(program, "entries", "list a bucket's keys with their values, one a line")
    .argument("<bucket>")
    .option("--prefix <prefix>", "only keys that begin with it")
    .option("--limit <count>", "at most so many", wholeNumber(1, Number.MAX_SAFE_INTEGER))
    .action((bucket: string, options: EntriesOptions) =>
      cli.client(options, (api) => listEntries(cli, api, bucket, options)),
    );

  addClientCommand(program, "buckets", "list the buckets").action((options: ClientOptions) =>
    cli.client(options, async (api) => {
      const found = await api.json<{
        readonly buckets: readonly { name: string; keys: number; consistency?: string }[];
      }>("/v1/buckets");
      if (options.json === true) return await cli.printJson(found);
      const hasKinds = found.buckets.some(({ consistency }) => consistency !== undefined);
      const rows = found.buckets.map(({ name, keys, consistency = "available" }) => [
        printable(name),
        keys,
        ...(hasKinds ? [consistency] : []),
      ]);
      if (rows.length === 0) cli.say("there are no buckets yet: the first value makes one");
      else
        await cli.print(columns(cli.colours, ["bucket", "keys, at least", ...(hasKinds ? ["consistency"] : [])], rows));
    }),
  );

  addClientCommand(program, "bucket", "show how a bucket is configured, change it, or delete it")
    .argument("<bucket>")
    .option(
      "--consistent",
      "make an empty bucket consistent, for good: only one of several writers wins, and each needs a majority",
    )
    .addOption(
      new Option("--conflicts <mode>", "siblings: keep concurrent writes; lww: keep the newest").choices([
        "siblings",
        "lww",
      ]),
    )
    .option("--ttl <duration>", "after how long values expire unless a write says otherwise, such as 1h; none: never")
    .option("--r <replies>", "how many replicas a read asks by default: 1…n, one, quorum or all")
    .option("--w <replies>", "how many disks a write must be on by default")
    .option(
      "--merge <path=rule>",
      `the merge rule at a path, beside the others: ${mergeRuleNames.join(", ")}, by:FIELD for a list, or none; can be repeated`,
      (text, earlier: readonly RuleChange[] | undefined) => [...(earlier ?? []), ruleChangeOf(text)],
    )
    .addOption(
      new Option("--changes <what>", "what a version keeps of the values that it replaced").choices(changesSettings),
    )
    .addOption(
      new Option("--delete", "delete its keys and its settings, for good").conflicts([
        "consistent",
        "conflicts",
        "ttl",
        "r",
        "w",
        "merge",
        "changes",
      ]),
    )
    .action((bucket: string, options: BucketOptions) =>
      cli.client(options, (api) => (options.delete === true ? deleteBucket : showBucket)(cli, api, bucket, options)),
    );
}

async function deleteBucket(cli: Cli, api: KvorumApi, bucket: string, options: BucketOptions): Promise<void> {
  await api.deleteBucket(bucket);
  if (options.json === true) await cli.printJson({ bucket, deleted: true });
  else cli.say(`deleted the bucket ${bucket} with its keys and settings`);
}

async function showBucket(cli: Cli, api: KvorumApi, bucket: string, options: BucketOptions): Promise<void> {
  const rules = options.merge && changedRules((await api.bucket(bucket)).merge, options.merge);
  const change = { ...changeOf(options), ...(rules !== undefined && { merge: rules }) };
  const config = Object.keys(change).length > 0 ? await api.setBucket(bucket, change) : await api.bucket(bucket);
  if (options.json === true) return await cli.printJson(config);
  const { consistency = "available", conflicts, r, w, n, changes = changesSettings[0], merge = {} } = config;
  const ttl = config.ttl === undefined ? "none" : formatDuration(config.ttl * 1_000);
  const rows = [
    ...Object.entries(
      consistency === "consistent" ? { consistency, ttl, n } : { consistency, conflicts, ttl, r, w, n, changes },
    ),
    ...Object.entries(merge).map(
      ([path, rule]) => ["merge", printable(`${path}=${typeof rule === "string" ? rule : `by:${rule.by}`}`)] as const,
    ),
  ];
  await cli.print(columns(cli.colours, ["setting", "value"], rows));
}

function ruleChangeOf(text: string): RuleChange {
  const [, path = "", by, name] = /^(.*?)=(?:by[:=](.+)|(\w+))$/s.exec(text) ?? [];
  const rule = by === undefined ? mergeRuleNames.find((each) => each === name) : { by };
  if (rule !== undefined || name === "none") return [path, rule];
  throw new InvalidArgumentError(
    `It is PATH=RULE, such as /stock=sum. The rules are ${mergeRuleNames.join(", ")}, by:FIELD and none.`,
  );
}

/** A bucket's rules are one setting, so those that the command does not name are sent again. */
function changedRules(rules: MergeRules = {}, changes: readonly RuleChange[]): MergeRules {
  const all = [...new Map([...Object.entries(rules), ...changes])];
  return Object.fromEntries(all.filter((entry): entry is [string, MergeRule] => entry[1] !== undefined));
}

function changeOf({ consistent, conflicts, ttl, r, w, changes }: BucketOptions): BucketChange {
  const quorum = (text: string): number | string => (/^\d+$/.test(text) ? Number(text) : text);
  const seconds = ttl === undefined ? undefined : secondsOf(ttl);
  return {
    ...(consistent === true && { consistency: "consistent" }),
    ...(conflicts !== undefined && { conflicts }),
    ...(changes !== undefined && { changes }),
    ...(seconds !== undefined && { ttl: seconds === "none" ? null : Number(seconds) }),
    ...(r !== undefined && { r: quorum(r) as BucketConfig["r"] }),
    ...(w !== undefined && { w: quorum(w) as BucketConfig["w"] }),
  };
}

/** Prints in the order of the list of keys. Keys that were deleted in the meantime are left out. */
async function listEntries(cli: Cli, api: KvorumApi, bucket: string, options: EntriesOptions): Promise<void> {
  const { prefix, json = false } = options;
  const documents: Envelope[] = [];
  let left = options.limit ?? Number.POSITIVE_INFINITY;
  let cursor: string | null = null;
  do {
    const limit = Math.min(left, limits.listLimitDefault);
    const page = await api.keys(bucket, { ...(prefix === undefined ? {} : { prefix }), limit, cursor });
    for (let at = 0; at < page.keys.length; at += READS_AT_ONCE) {
      const keys = page.keys.slice(at, at + READS_AT_ONCE);
      const read = await Promise.all(keys.map(async (key) => (await api.envelope(bucket, key)).envelope));
      const found = read.filter(({ siblings }) => siblings.length > 0);
      if (json) documents.push(...found);
      else await cli.print(found.map((envelope) => entryLine(cli, envelope)).join(""));
    }
    left -= page.keys.length;
    cursor = page.cursor;
  } while (cursor !== null && left > 0);
  if (json) await cli.printJson({ entries: documents });
  else if (cursor !== null) cli.say("there are more: raise --limit");
}

function entryLine(cli: Cli, { key, siblings }: Envelope): string {
  const name = keyLine(key);
  const [only] = siblings;
  if (only === undefined || siblings.length > 1) return `${name}\t(${plural(siblings.length, "sibling")})\n`;
  const text =
    only.encoding === "base64" ? `(${plural(Buffer.from(only.value, "base64").length, "byte")})` : only.value;
  const shown = printable(text);
  const width = Math.max(VALUE_WIDTH_MIN, cli.width - name.length - 8);
  // In a pipe nothing is cut.
  return `${name}\t${cli.io.stdout.isTTY === true && shown.length > width ? `${shown.slice(0, width - 1)}…` : shown}\n`;
}
