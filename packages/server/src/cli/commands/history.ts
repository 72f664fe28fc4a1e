/** `history`: the values of a key that were overwritten in a last-write-wins bucket, to view and to restore. */
import type { Command } from "commander";
import { keyPath } from "../http/paths.js";
import type { KvorumApi } from "../api.js";
import type { SiblingView } from "../http/envelope.js";
import { addClientCommand, sortOption, type Cli, type ClientOptions, type KeyOptions } from "../cli.js";
import { CliError, exitCodes, notFoundError, usageError, type ExitCode } from "../exit.js";
import type { Name } from "../inbox/inbox-api.js";
import { formatBytes, formatTime, plural, printable } from "../output.js";
import { keyCommand } from "../resolve-command.js";
import { valueLine } from "../sibling-view.js";
import { columns } from "../table.js";
import { refuseTable } from "../table-names.js";

interface HistoryOptions extends KeyOptions {
  readonly restore?: string;
  readonly show?: string;
}

interface HistoryDocument {
  /** The newest first. */
  readonly versions: readonly (SiblingView & { readonly bytes: number })[];
}

const VALUE_CHARS = 50;
const NONE_KEPT =
  "no overwritten value is kept: available buckets with --conflicts lww keep them for a while (--lww-history)";

export function addHistoryCommand(program: Command, cli: Cli): void {
  addClientCommand(program, "history", "the overwritten values of a key in a last-write-wins bucket; restore one")
    .argument("<bucket>")
    .argument("<key>")
    .addOption(sortOption())
    .option("--show <version>", "the bytes of this version, or of the one with this number in the list")
    .option("--restore <version>", "write this version again, in the place of what stands now")
    .action((bucket: string, key: string, options: HistoryOptions) =>
      cli.client(options, (api) => history(cli, api, { bucket, key, sort: options.sort }, options)),
    );
}

async function history(cli: Cli, api: KvorumApi, name: Name, options: HistoryOptions): Promise<ExitCode> {
  const { json = false, restore, show } = options;
  if (restore !== undefined && show !== undefined) throw usageError("--show and --restore don't go together");
  refuseNumber(restore);
  await refuseTable(api, name.bucket);
  const found = await api.json<HistoryDocument>(keyPath(name.bucket, name, "/history"));
  const named = restore ?? show;
  if (named === undefined) {
    if (json) await cli.printJson(found);
    else await list(cli, found, name, options);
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
  else cli.say(`restored the value of ${formatTime(version.timestamp)}: ${valueLine(version, VALUE_CHARS)}`);
  return exitCodes.done;
}

async function list(cli: Cli, { versions }: HistoryDocument, name: Name, options: ClientOptions): Promise<void> {
  const [newest] = versions;
  if (newest === undefined) return cli.say(NONE_KEPT);
  const rows = versions.map((version, at) => [
    at + 1,
    version.dot,
    formatTime(version.timestamp),
    printable(version.origin.writer ?? ""),
    formatBytes(version.bytes),
    valueLine(version, VALUE_CHARS),
  ]);
  await cli.print(columns(cli.colours, ["", "version", "written", "writer", "size", "value"], rows));
  const command = keyCommand(cli, "history", name, [`--restore ${newest.dot}`], options);
  cli.say(`${plural(versions.length, "overwritten value")}; this writes the newest of them again:\n${command}`);
}

/** The next write of the key changes the numbers: then the number that a person has seen is that of another version. */
function refuseNumber(restore: string | undefined): void {
  if (restore === undefined || !/^\d+$/.test(restore)) return;
  throw usageError(
    `--restore ${restore}: numbers change with each write of the key. Name the version as kvorum history lists it, such as a982db4348cb.1.41:4`,
  );
}

function versionNamed({ versions }: HistoryDocument, name: string): SiblingView {
  const version = versions.find(({ dot }, at) => dot === name || String(at + 1) === name);
  if (version !== undefined) return version;
  throw usageError(`there is no value ${JSON.stringify(name)}: kvorum history lists those that are kept`);
}
