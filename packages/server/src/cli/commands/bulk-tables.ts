/** `import` and `export` for a table, in DynamoDB's export format. */
import { createReadStream } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { isFull, unwritable } from "../../storage/data-folder/unwritable.js";
import type { Rejected } from "../../import-export/entry.js";
import { InputError } from "../../import-export/input/input-error.js";
import { progressBar } from "../../terminal/progress.js";
import { dataFilesIn, writeExport } from "../../import-export/tables/export-folder.js";
import { readItems, type InputItem } from "../../import-export/tables/read-items.js";
import { batchesOf, type TableStore } from "../../import-export/tables/table-store.js";
import type { Cli } from "../cli.js";
import { CliError, exitCodes, failedError, messageOf, usageError, type ExitCode } from "../../terminal/exit.js";
import { keyLine, plural, printable } from "../../terminal/output.js";

/** Imports items into a table. `input` is a file, the directory of an export, or `-` for stdin. */
export async function importTable(
  cli: Cli,
  store: TableStore,
  input: string,
  { json, encoding }: { readonly json?: boolean | undefined; readonly encoding?: string | undefined },
): Promise<ExitCode> {
  // Send an empty batch first. It fails if the table does not exist, so that error is reported before any input is
  // read.
  await store.put([]);
  const started = performance.now();
  const bar = progressBar(cli.io.stderr, 0);
  const failed: Pick<Rejected, "where" | "reason">[] = [];
  let stored = 0;
  /**
   * The number of items in the request that is running. If the request fails, some of them may be stored nevertheless,
   * which the error message then says.
   */
  let unsure = 0;
  const put = async (file: string, items: readonly InputItem[]): Promise<void> => {
    const sent = items.filter(({ problem }) => problem === undefined);
    unsure = sent.length;
    const refused = new Map((await store.put(sent.map((item) => item.json))).map((each) => [sent[each.index], each]));
    unsure = 0;
    for (const item of items) {
      const reason = item.problem ?? refused.get(item)?.reason;
      if (reason === undefined) stored++;
      else failed.push({ where: `${file === input ? "" : `${file}, `}line ${item.line}`, reason });
    }
    bar.advance(0, () => `${plural(stored, "item")} stored`);
  };
  let name = input === "-" ? "stdin" : input;
  try {
    for (const file of input !== "-" && (await stat(input)).isDirectory() ? await dataFilesIn(input) : [input]) {
      if (file !== input) name = file;
      const stream = file === "-" ? cli.io.stdin : createReadStream(file);
      const pieces = readItems(stream, (note) => cli.say(printable(`${file} ${note}`)), encoding);
      try {
        for await (const piece of pieces) for (const batch of batchesOf(piece)) await put(file, batch);
      } finally {
        stream.destroy();
      }
    }
    await store.refuseOtherCluster();
  } catch (error) {
    const rest = stored === 0 ? "Nothing was stored" : `The import has stopped after ${plural(stored, "item")}`;
    if (error instanceof InputError)
      throw failedError("bad-input", "Bad input", printable(`${name} ${error.message}. ${rest}`));
    const more = unsure === 0 ? "" : `, and up to ${unsure} more may be stored`;
    if (stored + unsure > 0)
      cli.say(`stopped after ${plural(stored, "item")}${more}; it is safe to run the import again`);
    throw error instanceof CliError ? error : usageError(`${name} cannot be read: ${messageOf(error)}`);
  } finally {
    bar.clear();
    for (const { where, reason } of failed) cli.say(`failed: ${keyLine(where)}: ${printable(reason)}`);
  }
  const seconds = (performance.now() - started) / 1000;
  const { name: table, retries } = store;
  cli.say(
    `stored ${plural(stored, "item")} in the table ${table} in ${seconds.toFixed(1)} s; failed ${failed.length}, retries ${retries}`,
  );
  if (json === true) await cli.printJson({ table, seconds, stored, failed, retries });
  return failed.length === 0 ? exitCodes.done : exitCodes.failed;
}

/** Exports a table into `folder`. Without a folder it prints the items: as lines, or with `json` as one document. */
export async function exportTable(
  cli: Cli,
  store: TableStore,
  folder: string | undefined,
  json: boolean,
): Promise<ExitCode> {
  if (folder !== undefined && (await readdir(folder).catch(() => [])).length > 0)
    throw usageError(`${folder} is not empty: export into a new or empty directory`);
  const bar = progressBar(cli.io.stderr, 0, folder !== undefined || cli.io.stdout.isTTY !== true);
  const pages = store.pages();
  // The first page is read before anything is written, so that a wrong table name leaves no directory behind.
  let page = await pages.next();
  let exported = 0;
  const items: object[] = [];
  const lines = async function* (): AsyncGenerator<string> {
    for (; page.done !== true; page = await pages.next()) {
      exported += page.value.length;
      bar.advance(0, () => `${plural(exported, "item")} written`);
      if (json && folder === undefined) for (const item of page.value) items.push(item);
      else yield page.value.map((Item) => `${JSON.stringify({ Item })}\n`).join("");
    }
  };
  try {
    if (folder === undefined) for await (const text of lines()) await cli.print(text);
    else await writeExport(folder, lines(), () => exported);
  } catch (error) {
    if (folder === undefined || error instanceof CliError) throw error;
    const full = isFull(error) ? unwritable(error, "the directory", folder)?.message : undefined;
    throw failedError("not-written", "Not written", full ?? `${folder} cannot be written: ${messageOf(error)}`);
  } finally {
    bar.clear();
  }
  // This is the form of a DynamoDB scan's response, which `import` can read too. If the items were written into a
  // directory, only their number is printed.
  if (json) await cli.printJson({ ...(folder === undefined && { Items: items }), Count: exported });
  cli.say(`exported ${plural(exported, "item")} of the table ${store.name}`);
  return exitCodes.done;
}
