/**
 * `resolve`: replaces a key's siblings by one value, which a person or a rule chooses (Dynamo §4.4). It replaces only
 * the versions that `--context` covers. Without that option, and in the interactive dialog, it replaces those that it
 * reads now. Versions that are written later remain, except in a last-write-wins bucket.
 */
import { namesOfPointer, shownNames, type Choice } from "@kvorum/core/checks";
import { Option, type Command } from "commander";
import type { Envelope, SiblingView } from "../../rest-client/envelope.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, sortOption, wholeNumber, type Cli, type KeyOptions } from "../cli.js";
import { cancelled, CliError, exitCodes, notFoundError, usageError, type ExitCode } from "../../terminal/exit.js";
import { InboxApi, type Unmerged } from "../conflicts/inbox-api.js";
import type { Name } from "../../rest-client/table-names.js";
import { plural, printable } from "../../terminal/output.js";
import { keyCommand } from "../conflicts/resolve-command.js";
import { bucketMeant, namesMeant, readableName } from "../../rest-client/table-names.js";
import { readingBucket } from "../buckets/unknown-bucket.js";
import { told } from "./data.js";
import { withoutReadName } from "@kvorum/client/internal";

interface ResolveOptions extends KeyOptions {
  readonly context?: string;
  readonly pick?: number | "delete";
  readonly value?: string;
  readonly merge?: boolean;
  readonly prefer?: "newest";
  readonly contentType?: string;
  readonly undo?: boolean;
  readonly all?: boolean;
}

export function addResolveCommand(program: Command, cli: Cli): void {
  addClientCommand(
    program,
    "resolve",
    "resolve a key's concurrent versions (siblings) into one value; without a key, step through all conflicts " +
      "interactively",
  )
    .argument("[bucket]")
    .argument("[key]")
    .addOption(sortOption())
    .option("--all", "without a key: also include keys whose siblings merge automatically")
    .addOption(
      new Option(
        "--pick <n>",
        "keep sibling N, numbered from 1 as get lists them; use delete to accept a concurrent delete",
      )
        .argParser((text) => (text === "delete" ? text : wholeNumber(1, 1_000_000)(text)))
        .conflicts(["value", "merge"]),
    )
    .addOption(new Option("--value <value>", "replace all siblings with this value").conflicts(["pick", "merge"]))
    .option(
      "--context <context>",
      "the causal context that get printed with the siblings; versions written since then are kept",
    )
    .addOption(new Option("--merge", "combine the changes of all siblings, like a git merge; fails if they conflict"))
    .addOption(
      new Option("--prefer <which>", "with --merge: which value to use where changes conflict").choices(["newest"]),
    )
    .option(
      "--content-type <type>",
      "with --value: its media type (default: that of the siblings, if they all have the same one)",
    )
    .addOption(
      new Option("--undo", "undo the key's last resolution, provided that the key has not changed since").conflicts([
        "pick",
        "value",
        "merge",
        "context",
      ]),
    )
    .action((bucket: string | undefined, key: string | undefined, options: ResolveOptions) => {
      checkOptions(options);
      if (options.all === true && key !== undefined) throw usageError("--all goes through many keys: leave out KEY");
      if (bucket !== undefined && key !== undefined)
        return readingBucket(cli, options, bucket, async (api) => {
          const name = await namesMeant(api, { bucket, key, sort: options.sort });
          return (options.undo === true ? undo : resolve)(cli, api, name, options);
        });
      checkWalk(cli, options);
      return readingBucket(cli, options, bucket, async (api) => {
        const meant = bucket === undefined ? undefined : await bucketMeant(api, bucket);
        return (await import("../conflicts/walk.js")).walkInbox(cli, api, meant, options.all);
      });
    });
}

/**
 * Checks the options of `resolve` without a key. That form is an interactive dialog, so it needs a terminal, and takes
 * no option about a single key.
 */
function checkWalk(cli: Cli, { pick, value, merge, context, sort, undo: takesBack, json }: ResolveOptions): void {
  const isAboutKey = [pick, value, merge, context, sort, takesBack].some((option) => option !== undefined);
  if (isAboutKey)
    throw usageError("--pick, --value, --merge, --context, --sort and --undo are about one key: give BUCKET and KEY");
  if (json === true) throw usageError("--json needs a key; to list all conflicts, use kvorum conflicts --json");
  if (cli.io.stdin.isTTY === true) return;
  throw usageError("without a key this command needs a terminal: give BUCKET and KEY, or see kvorum conflicts");
}

function checkOptions({ merge, prefer, value, contentType }: ResolveOptions): void {
  if (prefer !== undefined && merge !== true) throw usageError("--prefer requires --merge");
  if (contentType !== undefined && value === undefined) throw usageError("--content-type requires --value");
}

/**
 * Refuses `--pick` and `--value` in a script unless `--context` is given, because they could replace versions that the
 * user has never seen. At a terminal, the versions are shown and confirmed instead.
 */
function refuseUnseen(cli: Cli, { table }: Name, { context, pick, value }: ResolveOptions): void {
  if (context !== undefined || (pick === undefined && value === undefined) || cli.io.stdin.isTTY === true) return;
  const way = pick === undefined ? "--value" : "--pick";
  // For an item of a DynamoDB table, the message names `kvorum conflicts` as the source of the context, because `kvorum
  // get` does not take a table's name.
  const source = table === undefined ? "get" : `conflicts ${table.name} --json`;
  throw usageError(
    `${way} needs the --context that kvorum ${source} prints with the versions, because the key may have ` +
      "changed since you read it",
  );
}

async function resolve(cli: Cli, api: KvorumApi, name: Name, options: ResolveOptions): Promise<ExitCode> {
  const { envelope } = await api.envelope(name.bucket, name);
  if (envelope.siblings.length === 0) throw notFoundError(readableName(name));
  if (envelope.version !== undefined && options.value !== undefined)
    throw usageError(
      name.table === undefined
        ? `the bucket ${name.bucket} is consistent, so its keys have no conflicts to resolve: use kvorum put`
        : `the table ${name.table.name} is consistent, so its items have no conflicts to resolve: use DynamoDB's API`,
    );
  if (envelope.version === undefined) refuseUnseen(cli, name, options);
  if (isDialog(cli, options)) {
    await (await import("../conflicts/walk.js")).walkInbox(cli, api, name);
    return exitCodes.done;
  }
  const context = options.context ?? envelope.context ?? "";
  // An application's read may have written the merge back since the user got the context.
  const isMerged = options.merge === true && envelope.siblings.length === 1;
  const values = isMerged ? envelope.siblings : await shownOf(cli, envelope, options);
  const inbox = new InboxApi(api);
  const { contentType, prefer, pick, value } = options;
  const needsDeletes = pick === "delete" || (values.length === 1 && value === undefined);
  const deletes = needsDeletes && envelope.version === undefined ? await racedDeletes(inbox, name, context) : [];
  const shown = [...values, ...deletes];
  const choice = await chosen(cli, { ...envelope, siblings: values }, deletes.length > 0, options);
  if (choice === "stands") {
    if (deletes.length > 0) {
      const why = "its only value was written concurrently with a delete, and nothing was changed";
      throw mergeRefused(name, { why, open: [] }, "--pick 1 or --pick delete");
    }
    if (options.json === true) await cli.printJson({ context: envelope.context, siblings: envelope.siblings.length });
    else cli.say("the key has one value: nothing to resolve");
    return exitCodes.done;
  }
  const isLate = withoutReadName(context) !== withoutReadName(envelope.context);
  // An application may replace these siblings before our merge request arrives. So fetch the conflict anew, with its
  // `state`, the key's encoded versions, and send that with the request. The node then has the versions to merge even
  // if they are no longer stored.
  const fresh = choice === "merge" && options.context === undefined ? await inbox.show(name) : undefined;
  const stored = await (choice === "merge"
    ? inbox.merge(name, fresh?.state === undefined ? { context } : fresh, prefer)
    : inbox.decide(name, { shown, context, choice, contentType, how: howOf(shown, options), isLate }));
  if ("why" in stored) throw mergeRefused(name, stored);
  // Drop `questions`, the number of remaining conflicts. `told`, which prints the outcome, takes that field as the sign
  // of a document write, and would then not tell the user about the remaining siblings.
  const { questions: _, ...written } = stored;
  if (pick === "delete") await told(cli, options, "resolved: deleted", written, 0);
  else await told(cli, options, `resolved: ${shown.length} became one`, written);
  return exitCodes.done;
}

/**
 * The key's deletes that are concurrent with a value, as far as `context` covers them. They come from the API for
 * conflicts (`/v1/conflicts`), because a plain read does not show deletes.
 */
async function racedDeletes(inbox: InboxApi, name: Name, context: string): Promise<readonly SiblingView[]> {
  const [conflict, { shownWith }] = await Promise.all([inbox.show(name), import("../conflicts/shown.js")]);
  const siblings = conflict.siblings.filter(({ deleted }) => deleted);
  return shownWith(context, { ...conflict, siblings })?.siblings ?? [];
}

/** Whether to start the interactive dialog: the user is at a terminal, and has not said how to resolve the conflict. */
function isDialog({ io }: Cli, { pick, value, merge, json }: ResolveOptions): boolean {
  return io.stdin.isTTY === true && json !== true && merge !== true && pick === undefined && value === undefined;
}

/** Describes the user's choice in words, for the key's history of resolutions. */
function howOf(shown: readonly SiblingView[], { pick }: ResolveOptions): string {
  if (pick === undefined) return "wrote a new value";
  if (pick === "delete") return "took the delete";
  const { writer } = shown[pick - 1]?.origin ?? {};
  return writer === undefined ? `picked version ${pick}` : `took the version of ${writer}`;
}

async function undo(cli: Cli, api: KvorumApi, name: Name, { json }: ResolveOptions): Promise<ExitCode> {
  const inbox = new InboxApi(api);
  const shown = shownNames(readableName(name));
  const last = (await inbox.show(name)).history[0];
  if (last === undefined || last.undone !== null) {
    const detail = `${shown} has no resolution that can be undone`;
    throw new CliError(exitCodes.notFound, { type: "urn:kvorum:not-found", title: "Not found", status: 404, detail });
  }
  const siblings = await inbox.undo(name, last.id);
  if (json === true) await cli.printJson({ siblings });
  else cli.say(`${plural(siblings, "version")} of ${printable(shown)} ${siblings === 1 ? "is" : "are"} back`);
  return exitCodes.done;
}

/** The versions among which the user chooses: those that `--context` covers, or without it all current ones. */
async function shownOf(cli: Cli, envelope: Envelope, options: ResolveOptions): Promise<readonly SiblingView[]> {
  const { context, pick } = options;
  if (context === undefined) return envelope.siblings;
  const { shownWith } = await import("../conflicts/shown.js");
  const shown = shownWith(context, envelope);
  if (shown === undefined) throw usageError("the context is not valid: copy it exactly as kvorum get prints it");
  // `--pick N` refers to the numbers with which an earlier command listed the versions, together with this context. If
  // one of those versions is gone, the others may have new numbers, so the pick is refused.
  const isCertain = shown.isWhole || pick === undefined;
  if (isCertain && shown.siblings.length > 0) return shown.siblings;
  throw new CliError(exitCodes.failed, {
    type: "urn:kvorum:replaced-since",
    title: "The versions were replaced",
    detail: `versions that came with this context were replaced since or have expired, and nothing was changed: look again with ${keyCommand(cli, "get", envelope, [], options)}`,
  });
}

/**
 * Turns the options into the user's choice of a resolution. `--pick` and `--value` without `--context` are first
 * confirmed at the terminal. The result `stands` means that nothing is to be written: the key has only one value, and
 * the user has neither given a new one nor chosen between it and a delete. For `--pick delete`, `from` is
 * `siblings.length`, because the caller puts the concurrent deletes after the values.
 */
async function chosen(
  cli: Cli,
  envelope: Envelope,
  hasDelete: boolean,
  options: ResolveOptions,
): Promise<Choice | "merge" | "stands"> {
  const { siblings } = envelope;
  const { pick, value, context } = options;
  if (pick === "delete" && !hasDelete) throw usageError("--pick delete: no delete is concurrent with these versions");
  if (typeof pick === "number" && pick > siblings.length) {
    const there = siblings.length === 1 ? "is 1 value" : `are ${siblings.length} siblings`;
    throw usageError(`--pick ${pick}: there ${there}${hasDelete ? ", and a delete: --pick delete" : ""}`);
  }
  if (siblings.length === 1 && value === undefined && (pick === undefined || !hasDelete)) return "stands";
  if (pick !== undefined || value !== undefined) {
    if (context === undefined) {
      const { confirmShown } = await import("../conflicts/resolve-prompt.js");
      if (!(await confirmShown(cli, envelope, questionOf(options, hasDelete)))) throw cancelled();
    }
    return pick === undefined
      ? { kind: "value", value: value ?? "", encoding: "utf8" }
      : { kind: "take", from: pick === "delete" ? siblings.length : pick - 1 };
  }
  if (options.merge === true) return "merge";
  throw usageError(
    `${siblings.length} siblings: choose with --pick N, --value V or --merge, or run the command in a terminal`,
  );
}

function questionOf({ pick }: ResolveOptions, hasDelete: boolean): string {
  if (pick === undefined) return "Replace all of these?";
  if (pick === "delete") return "Let the delete win, and remove what is shown?";
  return hasDelete ? `Keep #${pick}, although another writer has deleted it?` : `Keep #${pick} and remove the others?`;
}

function mergeRefused(name: Name, { why, open }: Unmerged, picks = "--pick N or --value V"): CliError {
  const ways = `${open.some(({ path }) => path !== "") ? "--prefer newest, " : ""}${picks}, or at a terminal without --merge`;
  return new CliError(exitCodes.siblings, {
    type: "urn:kvorum:merge-refused",
    title: "The siblings cannot be merged",
    detail: `${shownNames(readableName(name))}: ${why}: resolve with ${ways}`,
    fields: [...new Set(open.flatMap(({ path }) => namesOfPointer(path)?.slice(0, 1) ?? []))].sort(),
    paths: open.map(({ path, kind }) => ({ path, kind })),
  });
}
