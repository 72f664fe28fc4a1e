/**
 * The commands `import` and `export`. They print each key that they reject or skip, so that the user knows what is
 * missing. An import only counts the records whose value has expired, and those that repeat an earlier record's key.
 */
import type { ItemKey } from "@kvorum/client";
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { TextDecoder } from "node:util";
import { InvalidArgumentError, Option, type Command } from "commander";
import { UnwritableError } from "../../storage/data-folder/unwritable.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { exportAll, type ExportSummary, type SiblingRule } from "../../import-export/exporter.js";
import { shownItem, type ImportSource, type Rejected, type SourceItem } from "../../import-export/entry.js";
import { ImportedBucket } from "../../import-export/imported-bucket.js";
import type { ImportSummary } from "../../import-export/importer.js";
import { InputError } from "../../import-export/input/input-error.js";
import type { TypedColumns } from "../../import-export/input/table-reader.js";
import { jsonLine, settingsLine } from "../../import-export/json-lines.js";
import { progressBar } from "../../terminal/progress.js";
import { racedDeletesIn, tellRacedDeletes } from "../../import-export/raced-deletes.js";
import type { BulkStore, StoredValue } from "../../import-export/store.js";
import { TableStore } from "../../import-export/tables/table-store.js";
import { walk } from "../../import-export/walk.js";
import { addClientCommand, wholeNumber, type Cli, type ClientOptions } from "../cli.js";
import { exitCodes, failedError, messageOf, usageError, type ExitCode } from "../../terminal/exit.js";
import { formatBytes, keyLine, plural, printable } from "../../terminal/output.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { tellIfUnknown } from "../buckets/unknown-bucket.js";

interface BulkOptions extends ClientOptions {
  readonly concurrency?: number;
  readonly table?: boolean;
  readonly dir?: string;
}

interface ImportCommandOptions extends BulkOptions, TypedColumns {
  readonly key?: readonly string[];
  readonly sort?: readonly string[];
  readonly encoding?: string;
  readonly settings: boolean;
  readonly blind?: boolean;
  readonly allowTooLarge?: boolean;
}

interface ExportCommandOptions extends BulkOptions {
  readonly prefix?: string;
  readonly siblings: SiblingRule;
  readonly settings?: boolean;
  readonly text?: boolean;
}

/**
 * How many bytes a bucket's import reads at once from a file of records, and about how much output a bucket's export
 * collects before it writes.
 */
const CHUNK_BYTES = 256 * 1024;
/**
 * The most HTTP connections of a bucket's import or export without `--concurrency`. It matches the number of keys that
 * they process in parallel if they cannot use the peer protocol.
 */
const HTTP_CONNECTIONS = 32;

export function addBulkCommands(program: Command, cli: Cli): void {
  const concurrency = (): Option =>
    new Option(
      "--concurrency <count>",
      "how many keys to process in parallel (default: 512, or 32 if only the HTTP port is reachable)",
    ).argParser(wholeNumber(1, 1024));

  addClientCommand(program, "import", "import records from a file, or files from a directory")
    .argument("<bucket>")
    .argument(
      "[file]",
      'JSON Lines of {"key","sort"?,"value"}, a JSON array, CSV, TSV or a DynamoDB export, optionally ' +
        "compressed with gzip or zstd; use - for stdin",
    )
    .option(
      "--key <field>",
      "store each record as JSON, using this field as its key; several fields, as in pk,sk, are joined with /",
      collected,
    )
    .option("--sort <field>", "with --key, in an ordered bucket: the field or fields to use as the sort key", collected)
    .option(
      "--numeric <columns>",
      "with --key: store these columns of a CSV file as numbers, as in stock,price",
      collected,
    )
    .addOption(
      new Option(
        "--decimal <mark>",
        "with --numeric: the decimal separator; numbers may then contain thousands separators",
      ).choices([".", ","]),
    )
    .option(
      "--boolean <columns>",
      "with --key: store these columns of a CSV file as booleans; cells may be true, false, yes, no, 1 or 0",
      collected,
    )
    .option("--encoding <name>", "the file's encoding if it is not UTF-8 or UTF-16, such as windows-1252", encodingName)
    .option("--no-settings", "keep the bucket's current settings, and ignore those in the export")
    .option(
      "--dir <dir>",
      "import every file under this directory, using its path as the key; symbolic links are not followed",
    )
    .option(
      "--blind",
      "write without reading first; this is faster for an empty bucket, but existing values remain as siblings",
    )
    .option("--allow-too-large", "exit with 0 even if some values were too large to store; they are still reported")
    .addOption(concurrency())
    .addOption(tableOption("import", "the file or directory is then read as a DynamoDB export"))
    .action(async (bucket: string, file: string | undefined, options: ImportCommandOptions, command: Command) => {
      if ((file === undefined) === (options.dir === undefined)) {
        throw usageError("import needs either a file (- is stdin) or --dir DIR, but not both");
      }
      if (options.sort !== undefined && options.key === undefined)
        throw usageError(
          '--sort names a field, and goes with --key; Kvorum\'s own lines and tables have a field "sort"',
        );
      for (const type of ["numeric", "boolean"] as const)
        if (options[type] !== undefined && options.key === undefined)
          throw usageError(`--${type} goes with --key, which stores each row as a JSON object`);
      if (options.decimal !== undefined && options.numeric === undefined)
        throw usageError("--decimal goes with --numeric, which names the columns that have numbers");
      if (options.dir !== undefined && (options.key ?? options.encoding) !== undefined) {
        throw usageError("--key and --encoding are for a file of records: with --dir, each file's path is its key");
      }
      const table = await asTable(cli, "import", bucket, command, (tables, store) =>
        tables.importTable(cli, store, file ?? (options.dir as string), options),
      );
      if (table) return;
      (await import("../../import-export/internal-buckets.js")).refuseInternal(bucket);
      const source =
        options.dir === undefined ? await recordSource(cli, file as string, options) : await folderSource(options.dir);
      await cli
        .client(options, (api) => runImport(cli, api, bucket, source, options), options.concurrency ?? HTTP_CONNECTIONS)
        .finally(source.close);
    });

  addClientCommand(program, "export", "export a bucket as JSON Lines, in the format that import reads")
    .argument("<bucket>")
    .option("--prefix <prefix>", "only keys that begin with this prefix")
    .addOption(
      new Option(
        "--siblings <rule>",
        "what to export for keys with concurrent versions (siblings): merge writes the merged value, or " +
          "every version if they conflict; refuse reports the keys and exits with 4; all writes every version, for " +
          "an exact copy; newest writes the newest version; skip omits the keys",
      )
        .choices(["merge", "refuse", "all", "newest", "skip"])
        .default("merge"),
    )
    .option("--settings", "write the bucket's settings as the first line, so that import applies them")
    .option("--text", "write every value as a string, even if it is JSON")
    .addOption(concurrency())
    .addOption(tableOption("export", 'the output is then {"Item":…} lines, as in a DynamoDB export'))
    .addOption(
      new Option("--dir <dir>", "for a table: write a directory of gzipped data files and manifests").conflicts(
        OF_BUCKETS.export,
      ),
    )
    .action(async (bucket: string, options: ExportCommandOptions, command: Command) => {
      const table = await asTable(cli, "export", bucket, command, (tables, store) =>
        tables.exportTable(cli, store, options.dir, options.json === true),
      );
      if (table) return;
      await cli.client(options, (api) => runExport(cli, api, bucket, options), options.concurrency ?? HTTP_CONNECTIONS);
    });
}

/**
 * The options of `import` and `export` that apply only to buckets, and not to DynamoDB tables. If the user gives one of
 * them, and has not explicitly asked for a table, the command takes its argument for a bucket's name without looking
 * for a table of that name.
 */
const OF_BUCKETS = {
  import: ["key", "sort", "numeric", "decimal", "boolean", "settings", "blind", "allowTooLarge", "concurrency"],
  export: ["prefix", "siblings", "settings", "text", "concurrency"],
};

function tableOption(use: "import" | "export", effect: string): Option {
  return new Option(
    "--table",
    `treat the name as a table (the default if no bucket has that name); ${effect}`,
  ).conflicts(OF_BUCKETS[use]);
}

/**
 * If `name` means a DynamoDB table, runs `work` and returns true. Otherwise the caller treats the name as that of a
 * bucket. It means a table with `--table` or `export --dir`. It also does if no option for buckets is given, a table
 * has the name, and the token sees no bucket with it.
 */
async function asTable(
  cli: Cli,
  use: "import" | "export",
  name: string,
  command: Command,
  work: (tables: typeof import("./bulk-tables.js"), store: TableStore) => Promise<ExitCode>,
): Promise<boolean> {
  const options = command.optsWithGlobals<BulkOptions>();
  let isTable = options.table === true || (use === "export" && options.dir !== undefined);
  if (!isTable && OF_BUCKETS[use].some((option) => command.getOptionValueSource(option) === "cli")) return false;
  await cli.client(options, async (api) => {
    const store = new TableStore(api, name);
    const named = isTable ? "table" : await store.named();
    if (named === "both") cli.say(`using the bucket ${name}; to use the table of that name, add --table`);
    isTable = named === "table";
    return isTable ? work(await import("./bulk-tables.js"), store) : exitCodes.done;
  });
  return isTable;
}

interface Source {
  readonly items: ImportSource;
  /**
   * The size of the whole input, at which the progress bar is full: bytes for a file of records, and the number of
   * files for `--dir`. Each item's `progress` is in the same unit. It is 0 if the size is unknown, as for stdin.
   */
  readonly total: number;
  /** Closes the input stream, which is still open if the import has stopped before its end. */
  readonly close?: () => void;
}

function collected(field: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), field];
}

function encodingName(name: string): string {
  try {
    return new TextDecoder(name).encoding;
  } catch {
    throw new InvalidArgumentError("It is a name such as windows-1252, iso-8859-2 or shift_jis.");
  }
}

/**
 * Opens a file of records, or stdin. It parses the first batch of records before the import begins, so that an input in
 * the wrong format ends the command with a single message.
 */
async function recordSource(cli: Cli, file: string, options: ImportCommandOptions): Promise<Source> {
  const { readChecked, readTwice } = await import("../../import-export/input/read-twice.js");
  const { readInput } = await import("../../import-export/input/read-input.js");
  const name = file === "-" ? "stdin" : file;
  const found = file === "-" ? undefined : await readable(file, () => stat(file));
  if (found?.isDirectory() === true)
    throw usageError(
      `${file} cannot be read: it is a directory; import it with --dir, or create the table first if it is a ` +
        "DynamoDB export",
    );
  const stream = found === undefined ? cli.io.stdin : createReadStream(file, { highWaterMark: CHUNK_BYTES });
  const reading = { ...options, onNote: (note: string) => cli.say(printable(`${name} ${note}`)) };
  const regular = found?.isFile() ? file : undefined;
  const pieces =
    (options.numeric ?? options.boolean) !== undefined
      ? readTwice(stream, reading, regular)
      : regular === undefined
        ? readInput(stream, reading)
        : readChecked(stream, reading, regular);
  const next = (more: string): Promise<IteratorResult<readonly SourceItem[]>> =>
    pieces.next().catch((error: unknown) => {
      stream.destroy();
      if (error instanceof UnwritableError) throw error;
      if (!(error instanceof InputError)) throw usageError(`${name} cannot be read: ${messageOf(error)}`);
      throw failedError("bad-input", "Bad input", printable(`${name} ${error.message}${more}`));
    });
  let piece = await next(". Nothing was stored");
  const items = async function* (): AsyncGenerator<readonly SourceItem[]> {
    for (; piece.done !== true; piece = await next("")) yield piece.value;
  };
  return { items: items(), total: found?.size ?? 0, close: () => void stream.destroy() };
}

/**
 * The input of `import --dir`, in which each file becomes one key. All files are listed before the import begins, so
 * that the progress bar knows how many there are. Their contents are read only later.
 */
async function folderSource(folder: string): Promise<Source> {
  return await readable(folder, async () => {
    const items: SourceItem[] = [];
    for await (const item of walk(folder)) items.push(item);
    return { items: [items], total: items.length };
  });
}

async function readable<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw usageError(`${path} cannot be read: ${messageOf(error)}`);
  }
}

async function runImport(
  cli: Cli,
  api: KvorumApi,
  bucket: string,
  source: Source,
  options: ImportCommandOptions,
): Promise<ExitCode> {
  const imported = new ImportedBucket(api, bucket, options.settings, (note) => cli.say(note));
  await imported.learnKind();
  if (imported.isConsistent && options.blind === true)
    throw usageError(
      `the bucket ${bucket} is consistent, so existing values cannot remain as siblings: leave out --blind`,
    );
  const bar = progressBar(cli.io.stderr, source.total);
  const started = performance.now();
  const { importAll } = await import("../../import-export/importer.js");
  const { withStore } = await import("../../import-export/with-store.js");
  const importOptions = {
    concurrency: options.concurrency,
    blind: options.blind ?? false,
    bucket: imported,
    onProgress: (by: number, now: ImportSummary) =>
      bar.advance(by, () => `${plural(now.stored, "key")} stored, ${formatBytes(now.bytes)}`),
  };
  const summary = await withStore(api, imported, async (store) => {
    const all = await importAll(store, source.items, importOptions);
    bar.clear();
    tellWithoutHistory(cli, store, "its line was changed");
    return all;
  });
  const seconds = Math.max(0.001, (performance.now() - started) / 1000);
  tellImport(cli, summary, seconds);
  if (options.json === true) await cli.printJson({ bucket, seconds, ...summary });
  const { failed, tooLarge, stopped } = summary;
  const whole =
    failed.length === 0 && stopped === undefined && (tooLarge.length === 0 || options.allowTooLarge === true);
  return whole ? exitCodes.done : exitCodes.failed;
}

function tellImport(cli: Cli, summary: ImportSummary, seconds: number): void {
  const { stored, repeated, expired, bytes, retries, skipped, tooLarge, failed, stopped } = summary;
  if (stopped === undefined && stored + expired + skipped.length + tooLarge.length + failed.length === 0)
    return cli.say("the input is empty: it has no records, so nothing was stored");
  tellEach(cli, "skipped", skipped);
  tellEach(cli, "too large", tooLarge);
  tellEach(cli, "failed", failed);
  if (expired > 0) cli.say(`expired: ${plural(expired, "value")} left out; what the bucket has under such keys stays`);
  if (repeated > 0) cli.say(`repeated: ${plural(repeated, "record")} had the key of an earlier one`);
  if (stopped !== undefined) cli.say(`stopped, the rest was not tried: ${stopped}`);
  const rate = `${Math.round(stored / seconds).toLocaleString("en-US")} keys/s, ${formatBytes(bytes / seconds)}/s`;
  cli.say(
    `stored ${plural(stored, "key")}, ${formatBytes(bytes)} in ${seconds.toFixed(1)} s (${rate}); ` +
      `skipped ${skipped.length}, too large ${tooLarge.length}, failed ${failed.length}, retries ${retries}`,
  );
}

function tellWithoutHistory(cli: Cli, { withoutHistory }: BulkStore, why: string): void {
  for (const key of withoutHistory)
    cli.say(
      `no history: ${keyLine(shownItem(key))}: ${why}; in the copy, each difference between its siblings is a ` +
        "conflict",
    );
}

/**
 * Prints a line for each record or file that an import has skipped or failed to store, with its key or position and the
 * reason, because a count alone would not say which ones are missing.
 */
function tellEach(cli: Cli, what: string, rejected: readonly Rejected[]): void {
  for (const { where, reason } of rejected) cli.say(`${what}: ${keyLine(where)}: ${printable(reason)}`);
}

async function runExport(cli: Cli, api: KvorumApi, bucket: string, options: ExportCommandOptions): Promise<ExitCode> {
  await refuseTable(api, bucket);
  const { json = false, prefix, concurrency, siblings } = options;
  const entries: string[] = [];
  // There is no progress bar if the exported lines go to the terminal, where the two would overwrite each other.
  const bar = progressBar(cli.io.stderr, 0, json || cli.io.stdout.isTTY !== true);
  let written = 0;
  const config = await api.bucket(bucket);
  const style = { bucketHasTtl: config.ttl !== undefined, asText: options.text };
  const settings = options.settings === true ? settingsLine(config) : undefined;
  if (settings !== undefined && json) entries.push(JSON.stringify(settings));
  const { withStore } = await import("../../import-export/with-store.js");
  // Lines are collected and written in chunks, to avoid the cost of one write for each key.
  let lines = settings === undefined || json ? "" : `${JSON.stringify(settings)}\n`;
  const print = (): Promise<void> => {
    const text = lines;
    lines = "";
    return cli.print(text);
  };
  const onEntry = (key: ItemKey, versions: readonly StoredValue[]): Promise<void> | undefined => {
    written++;
    bar.advance(1, () => `${plural(written, "key")} written`);
    const entry = jsonLine(key, versions, style);
    if (json) entries.push(entry);
    else lines += `${entry}\n`;
    return lines.length < CHUNK_BYTES ? undefined : print();
  };
  const exportOptions = { prefix, concurrency, siblings, onEntry };
  const run = async (store: BulkStore): Promise<ExportSummary> => {
    try {
      return await exportAll(store, exportOptions);
    } finally {
      bar.clear();
      if (lines !== "") await print();
    }
  };
  const kind = { isConsistent: config.consistency === "consistent", isOrdered: config.ordered === true };
  const summary = await withStore(api, { name: bucket, ...kind }, run);
  const conflicts = summary.conflicts.map(({ key, sort }) => (sort === undefined ? key : { key, sort }));
  if (json)
    await cli.print(
      `{"bucket":${JSON.stringify(bucket)},"entries":[${entries.join()}],"conflicts":${JSON.stringify(conflicts)}}\n`,
    );
  if (siblings === "all" && !kind.isConsistent) {
    const raced = await racedDeletesIn(api, bucket, ({ key }) => key.startsWith(prefix ?? ""));
    tellRacedDeletes(cli, raced, "The export");
  }
  if (written === 0) await tellIfUnknown(cli, api, bucket);
  return tellExport(cli, summary, siblings);
}

function tellExport(cli: Cli, { exported, merged, conflicts }: ExportSummary, rule: SiblingRule): ExitCode {
  const made = {
    merge: "all written, because they conflict",
    refuse: "not written",
    skip: "skipped",
    newest: "its newest value written",
  } as const;
  if (rule !== "all") for (const key of conflicts) cli.say(`siblings: ${keyLine(shownItem(key))}: ${made[rule]}`);
  if (merged > 0)
    cli.say(
      `merged: ${plural(merged, "key")}, by the bucket's rules; if your applications have their own rules or ` +
        "resolvers, export with --siblings all",
    );
  cli.say(`exported ${plural(exported, "key")}; ${plural(conflicts.length, "key")} with siblings`);
  if (conflicts.length === 0 || rule !== "refuse") return exitCodes.done;
  cli.say("resolve them, or export with another rule for --siblings");
  return exitCodes.siblings;
}
