/**
 * `keys` and `conflicts`: lists over the whole cluster, one page after another. So that an incomplete list never looks
 * complete, the command fails if a page cannot be read, and `conflicts` warns if too few members have responded.
 */
import type { ConflictViews } from "@kvorum/core";
import { limits } from "@kvorum/core/checks";
import { Option, type Command } from "commander";
import type { KvorumApi } from "../../rest-client/api.js";
import { eachAtOnce } from "../../import-export/pool.js";
import { addClientCommand, wholeNumber, type Cli, type ClientOptions } from "../cli.js";
import { CliError } from "../../terminal/exit.js";
import type { Name } from "../../rest-client/table-names.js";
import { formatBytes, formatTime, keyLine, plural, printable } from "../../terminal/output.js";
import { warnIfPartial } from "../buckets/partial-list.js";
import { columns } from "../../terminal/table.js";
import { resolveCommand, walkCommand } from "../conflicts/resolve-command.js";
import { bucketMeant, readableName, refuseTable } from "../../rest-client/table-names.js";
import { tellLeftOut, type LeftOut } from "../conflicts/waiting-list.js";
import { readingBucket } from "../buckets/unknown-bucket.js";

const CONTEXTS_AT_ONCE = 8;
const LARGEST_MAX = 10_000;

interface KeysOptions extends ClientOptions {
  readonly prefix?: string;
  readonly limit?: number;
  readonly cursor?: string;
  readonly largest?: number;
}

interface ConflictsOptions extends ClientOptions {
  readonly deletes?: boolean;
  readonly questions?: boolean;
}

export function addListCommands(program: Command, cli: Cli): void {
  addClientCommand(program, "keys", "list a bucket's keys, one per line, in no particular order")
    .argument("<bucket>")
    .option("--prefix <prefix>", "only keys that begin with this prefix")
    .option(
      "--limit <count>",
      "return at most this many results, and print a cursor for the next page",
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option("--cursor <cursor>", "continue from the cursor that an earlier call with --limit printed")
    .addOption(
      new Option("--largest <count>", "list only this many, with their stored sizes, the largest first")
        .argParser(wholeNumber(1, LARGEST_MAX))
        .conflicts(["limit", "cursor"]),
    )
    .action((bucket: string, options: KeysOptions) =>
      readingBucket(cli, options, bucket, (api) =>
        (options.largest === undefined ? listKeys : listLargest)(cli, api, bucket, options),
      ),
    );

  addClientCommand(
    program,
    "conflicts",
    "list the keys that have concurrent versions (siblings) or unresolved conflicts",
  )
    .argument("[bucket]")
    .option("--questions", "list only keys with conflicts to resolve, and omit those that merge automatically")
    .option("--deletes", "list keys whose only value was written concurrently with a delete (the default)")
    .option("--no-deletes", "leave those keys out")
    .action((bucket: string | undefined, options: ConflictsOptions) =>
      readingBucket(cli, options, bucket, (api) => listConflicts(cli, api, bucket, options)),
    );
}

/**
 * Prints a bucket's keys, one per line, as each page arrives. With `--json` it waits for the last page, because stdout
 * must get exactly one JSON document: the whole list, or the error if a page fails.
 */
async function listKeys(cli: Cli, api: KvorumApi, bucket: string, options: KeysOptions): Promise<void> {
  await refuseTable(api, bucket);
  const { prefix, json = false } = options;
  const all: string[] = [];
  let left = options.limit ?? Number.POSITIVE_INFINITY;
  let cursor = options.cursor ?? null;
  do {
    const limit = Math.min(left, limits.listLimitDefault);
    const page = await api.keys(bucket, { ...(prefix === undefined ? {} : { prefix }), limit, cursor });
    if (json) for (const key of page.keys) all.push(key);
    else await cli.print(page.keys.map((key) => `${keyLine(key)}\n`).join(""));
    left -= page.keys.length;
    cursor = page.cursor;
  } while (cursor !== null && left > 0);
  if (json) await cli.printJson({ keys: all, cursor });
  else if (cursor !== null) cli.say(`there are more: continue with --cursor ${cursor}`);
}

/**
 * `keys --largest`: lists the largest keys. The cluster has to read all keys with the prefix for this, but sends the
 * command only their names and sizes, and not their values.
 */
async function listLargest(cli: Cli, api: KvorumApi, bucket: string, options: KeysOptions): Promise<void> {
  await refuseTable(api, bucket);
  let largest: { readonly key: string; readonly sort: string | undefined; readonly bytes: number }[] = [];
  let cursor: string | undefined;
  do {
    const page = await api.sizes(bucket, { prefix: options.prefix, limit: limits.listLimitMax, cursor });
    const listed = page.keys.map((key, at) => ({ key, sort: page.sorts?.[at], bytes: page.sizes[at] ?? 0 }));
    largest = [...largest, ...listed].sort((a, b) => b.bytes - a.bytes).slice(0, options.largest);
    cursor = page.cursor ?? undefined;
  } while (cursor !== undefined);
  if (options.json === true) return await cli.printJson({ keys: largest });
  const hasSorts = largest.some(({ sort }) => sort !== undefined);
  const rows = largest.map(({ key, sort = "", bytes }) => [
    keyLine(key),
    ...(hasSorts ? [keyLine(sort)] : []),
    formatBytes(bytes),
  ]);
  if (rows.length > 0) await cli.print(columns(cli.colours, ["key", ...(hasSorts ? ["sort key"] : []), "size"], rows));
}

async function listConflicts(
  cli: Cli,
  api: KvorumApi,
  named: string | undefined,
  options: ConflictsOptions,
): Promise<void> {
  const bucket = named === undefined ? undefined : await bucketMeant(api, named);
  const { json, questions, deletes = true } = options;
  const merges = questions === true ? false : undefined;
  let leftOut: LeftOut = {};
  const walk = walkCommand(cli, named, options);
  const found: (ConflictViews["conflicts"][number] & Name)[] = [];
  let total: number;
  let doubt = {};
  let cursor: string | null = null;
  do {
    const page: ConflictViews = await api.conflicts({
      bucket,
      deletes,
      merges,
      limit: limits.listLimitDefault,
      cursor,
    });
    found.push(...page.conflicts);
    ({ total, cursor } = page);
    // `unchecked` counts the keys with siblings of which the members do not know yet whether they merge or conflict.
    // Keep the highest count of all pages, because a key that was unchecked when an earlier page was read may be
    // missing from the list.
    const { others, unchecked = 0 } = page;
    if (others !== undefined) leftOut = { others, unchecked: Math.max(unchecked, leftOut.unchecked ?? 0) };
    if ("partial" in page) doubt = { partial: true };
  } while (cursor !== null);
  warnIfPartial(cli, doubt);
  const tellWaiting = (): void => {
    const wait = `${plural(found.length, "key")} ${found.length === 1 ? "waits" : "wait"} for conflict resolution`;
    cli.say(found.length === 0 ? wait : `${wait}; ${walk} goes through them`);
    tellLeftOut(cli, leftOut, "omit --questions to list all keys with siblings");
  };
  if (found.length === 0 && json !== true) {
    if (questions === true) return tellWaiting();
    return cli.say("no key has siblings");
  }
  const contexts = new Map<object, string | null>();
  await eachAtOnce(found, CONTEXTS_AT_ONCE, async (each) => {
    try {
      contexts.set(each, (await api.context(each.bucket, each)) ?? null);
    } catch (error) {
      // A key without a read quorum is listed without its context: one owner is enough to list it, but its context
      // needs a quorum.
      if (!(error instanceof CliError && error.problem.status === 503)) throw error;
    }
  });
  const conflicts = found.map((each) => ({ ...each, context: contexts.get(each) ?? null }));
  if (json === true) return await cli.printJson({ conflicts, cursor, total, ...leftOut, ...doubt });
  // The last column has a `resolve` command with each key's context, but only for scripts. At a terminal it would wrap
  // the lines, and the interactive `resolve` needs no context, so the writers are shown instead.
  const isTerminal = cli.io.stdout.isTTY === true;
  const hasSorts = conflicts.map(readableName).some(({ sort }) => sort !== undefined);
  const rows = conflicts.map((each) => {
    const shown = readableName(each);
    const cells = [
      printable(shown.bucket),
      keyLine(shown.key),
      ...(hasSorts ? [keyLine(shown.sort ?? "")] : []),
      each.deleted ? `${each.siblings}+delete` : each.siblings,
      formatTime(each.since),
    ];
    return isTerminal
      ? [...cells, printable(each.writers.join(", "))]
      : [...cells, resolveCommand(cli, each, "", options)];
  });
  const head = [
    "bucket",
    "key",
    ...(hasSorts ? ["sort key"] : []),
    "siblings",
    "since",
    isTerminal ? "writers" : "resolve with",
  ];
  await cli.print(columns(cli.colours, head, rows));
  if (questions === true) return tellWaiting();
  const waiting = await api.conflicts({ bucket, deletes, merges: false, limit: 1 });
  const what = found.some(({ deleted }) => deleted) ? "siblings, or a change concurrent with a delete" : "siblings";
  cli.say(
    `${plural(found.length, "key")} with ${what}; ${walk} goes through ${waiting.others ? "those with conflicts" : "them"}`,
  );
  tellLeftOut(cli, waiting, "--questions lists only the others");
}
