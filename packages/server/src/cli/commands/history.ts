/**
 * `history`: lists and restores a key's lost values: those that were overwritten under last-write-wins, and conflicting
 * values that a write has discarded without its writer having seen them.
 */
import type { Command } from "commander";
import { keyPath } from "../../rest-client/paths.js";
import type { KvorumApi } from "../../rest-client/api.js";
import type { SiblingView } from "../../rest-client/envelope.js";
import { addClientCommand, sortOption, type Cli, type ClientOptions, type KeyOptions } from "../cli.js";
import { CliError, exitCodes, notFoundError, usageError, type ExitCode } from "../../terminal/exit.js";
import type { Name } from "../../rest-client/table-names.js";
import { formatBytes, formatTime, plural, printable } from "../../terminal/output.js";
import { keyCommand } from "../conflicts/resolve-command.js";
import { valueLine } from "../conflicts/sibling-view.js";
import { columns } from "../../terminal/table.js";
import { namesMeant, readableName } from "../../rest-client/table-names.js";
import { readingBucket } from "../buckets/unknown-bucket.js";

interface HistoryOptions extends KeyOptions {
  readonly restore?: string;
  readonly show?: string;
}

interface PastVersion extends SiblingView {
  readonly bytes: number;
  readonly discarded?: { readonly path: string; readonly absent: boolean };
}

interface HistoryDocument {
  /**
   * The key's past values that can still be restored, the newest first. They were overwritten under last-write-wins, or
   * were conflicting values that a write has discarded without its writer having seen them.
   */
  readonly versions: readonly PastVersion[];
}

const VALUE_CHARS = 50;
const NONE_KEPT =
  "this key's history is empty. For a limited time (--lww-history), it keeps conflicting values that were " +
  "discarded, and values overwritten in a bucket with --conflicts lww";

export function addHistoryCommand(program: Command, cli: Cli): void {
  addClientCommand(
    program,
    "history",
    "list or restore a document's discarded conflicting values, or the overwritten values of a last-write-wins key",
  )
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .option("--show <version>", "print one version, identified by its ID or by its number in the list")
    .option(
      "--restore <version>",
      "write this version again: a conflicting value goes back to its field, and an overwritten value replaces " +
        "the current one",
    )
    .action((bucket: string, key: string, options: HistoryOptions) =>
      readingBucket(cli, options, bucket, (api) => history(cli, api, { bucket, key, sort: options.sort }, options)),
    );
}

async function history(cli: Cli, api: KvorumApi, typed: Name, options: HistoryOptions): Promise<ExitCode> {
  const { json = false, restore, show } = options;
  if (restore !== undefined && show !== undefined) throw usageError("--show and --restore cannot be combined");
  refuseNumber(restore);
  const name = await namesMeant(api, typed);
  const found = await api.json<HistoryDocument>(keyPath(name.bucket, name, "/history"));
  const named = restore ?? show;
  if (named === undefined) {
    if (json) await cli.printJson(found);
    else await list(cli, found, readableName(name), options);
    return exitCodes.done;
  }
  if (found.versions.length === 0)
    throw new CliError(exitCodes.notFound, { ...notFoundError(name).problem, detail: NONE_KEPT });
  const version = versionNamed(found, named);
  if (restore === undefined) {
    await cli.print(Buffer.from(version.value, version.encoding));
    return exitCodes.done;
  }
  const path = keyPath(name.bucket, name, "/restore");
  const restored = await api.submit<{ readonly context: string }>("POST", path, { dot: version.dot });
  if (json) await cli.printJson(restored);
  else {
    const where = version.discarded ? ` at ${pathOf(version)}` : "";
    cli.say(`restored the value of ${formatTime(version.timestamp)}${where}: ${lineOf(version)}`);
  }
  return exitCodes.done;
}

async function list(cli: Cli, { versions }: HistoryDocument, name: Name, options: ClientOptions): Promise<void> {
  const [newest] = versions;
  if (newest === undefined) return cli.say(NONE_KEPT);
  const hasPaths = versions.some(({ discarded }) => discarded !== undefined);
  const rows = versions.map((version, at) => [
    at + 1,
    version.dot,
    formatTime(version.timestamp),
    printable(version.origin.writer ?? ""),
    formatBytes(version.bytes),
    ...(hasPaths ? [pathOf(version)] : []),
    lineOf(version),
  ]);
  await cli.print(
    columns(cli.colours, ["", "version", "written", "writer", "size", ...(hasPaths ? ["path"] : []), "value"], rows),
  );
  const command = keyCommand(cli, "history", name, [`--restore ${newest.dot}`], options);
  cli.say(
    `${plural(versions.length, hasPaths ? "discarded value" : "overwritten value")}; this writes the newest of them again:\n${command}`,
  );
}

function pathOf({ discarded }: PastVersion): string {
  return printable(discarded?.path ?? "") || "(the whole value)";
}

function lineOf(version: PastVersion): string {
  return version.discarded?.absent === true ? "(removed)" : valueLine(version, VALUE_CHARS);
}

/**
 * Refuses to restore a version by its number in the list. The list has the newest first, so each write that adds to the
 * history shifts those numbers, and the number that the user saw could by now mean another version.
 */
function refuseNumber(restore: string | undefined): void {
  if (restore === undefined || !/^\d+$/.test(restore)) return;
  throw usageError(
    `--restore ${restore}: numbers change with each write of the key. Name the version as kvorum history lists it, such as a982db4348cb.1.41:4`,
  );
}

function versionNamed({ versions }: HistoryDocument, name: string): PastVersion {
  const version = versions.find(({ dot }, at) => dot === name || String(at + 1) === name);
  if (version !== undefined) return version;
  throw usageError(`there is no value ${JSON.stringify(name)}: kvorum history lists those that are kept`);
}
