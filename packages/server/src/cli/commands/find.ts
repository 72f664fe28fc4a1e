/** `find`: lists the documents that match in one of a bucket's indexes. */
import { setTimeout as sleep } from "node:timers/promises";
import { indexFilterProblem, indexNameProblem, indexValueOf, jsonOfTyped, keyProblem } from "@kvorum/core/checks";
import type { Command } from "commander";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, addTimeoutOption, wholeNumber, type Cli } from "../cli.js";
import { printItems } from "../conflicts/documents.js";
import { CliError, usageError } from "../../terminal/exit.js";
import { buildText, warnOfPaths } from "../buckets/index-text.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { readingBucket } from "../buckets/unknown-bucket.js";
import { list, type AskPage, type ListOptions } from "./entries.js";

interface FindOptions extends ListOptions {
  readonly key?: string;
  readonly equal?: readonly string[];
  readonly start?: string;
  readonly end?: string;
  readonly reverse?: boolean;
  readonly r?: string;
}

/** How long a search waits for an index that is being built, in milliseconds, unless `--timeout` is given. */
const BUILD_WAIT_MS = 30_000;
const RETRY_MS = 250;

export function addFindCommand(program: Command, cli: Cli): void {
  const command = addClientCommand(
    program,
    "find",
    "query a secondary index, and list the matching documents in index order",
  )
    .argument("<bucket>")
    .argument("<index>")
    .option("--key <key>", "for a local index: the key whose items to search")
    .option(
      "--equal <value>",
      "match this value in the index's first field; repeat it for the following fields; parsed as JSON, or " +
        "else taken as a string",
      (text, earlier: readonly string[] | undefined) => [...(earlier ?? []), text],
    )
    .option("--prefix <prefix>", "in the first field without --equal: match strings that begin with this prefix")
    .option("--start <value>", "in the first field without --equal: start at this value (inclusive)")
    .option("--end <value>", "in the first field without --equal: stop before this value (exclusive)")
    .option("--reverse", "list in descending order")
    .option(
      "--limit <count>",
      "return at most this many results, and print a cursor for the next page",
      wholeNumber(1, Number.MAX_SAFE_INTEGER),
    )
    .option("--cursor <cursor>", "continue from the cursor that an earlier call with --limit printed")
    .option("--r <replies>", "how many replicas must respond to the read: 1…n, one, quorum or all");
  addTimeoutOption(command).action((bucket: string, index: string, options: FindOptions) =>
    readingBucket(cli, options, bucket, (api) => find(cli, api, bucket, index, options)),
  );
}

async function find(cli: Cli, api: KvorumApi, bucket: string, index: string, options: FindOptions): Promise<void> {
  const { key, equal = [], prefix, reverse, r, timeout } = options;
  const bounds = [options.start, options.end];
  const [start, end] = bounds.map((text) => (text === undefined ? text : indexValueOf(text)));
  // Validate the query here, before it is sent. That matters for `--key`, because the server would treat an empty key
  // as if none had been given.
  const problem =
    indexNameProblem(index) ??
    indexFilterProblem({ equal: equal.map(indexValueOf), prefix, start, end }) ??
    (key === undefined ? undefined : keyProblem(key, true));
  if (problem !== undefined) throw usageError(problem);
  await refuseTable(api, bucket);
  const [from, to] = bounds.map((text) => (text === undefined ? text : jsonOfTyped(text)));
  const filter = { key, equal: `[${equal.map(jsonOfTyped).join()}]`, prefix, start: from, end: to };
  let found = 0;
  const ask: AskPage = async (limit, cursor, siblings) => {
    const search = { ...filter, reverse, r, timeout, limit, cursor, siblings };
    const page = await whenBuilt(cli, api, { bucket, index, timeout }, () => api.find(bucket, index, search));
    found += page.entries.length;
    return [page.entries, page.cursor];
  };
  // An index is built from a key's merged value, so the results show that value instead of the siblings.
  const shown = { ...options, document: true };
  const { rows, cursor } = await list(cli, ask, shown);
  if (options.json === true) await printItems(cli, shown, { entries: rows, cursor });
  else if (cursor !== null) cli.say(`there may be more: continue with --cursor ${cursor}`);
  if (found > 0) return;
  // Nothing was found, so warn if no document seems to have a value at one of the index's paths. The indexes' status is
  // read only for that warning, so a failure to read it does not fail the search.
  const views = await api.indexes(bucket).catch(() => []);
  for (const view of views) if (view.name === index) warnOfPaths(cli, view);
}

/**
 * Repeats a request that is refused as `overloaded`, which is the response while the index is being built. It gives up
 * after `timeout`, or after `BUILD_WAIT_MS` if there is none.
 */
async function whenBuilt<T>(
  cli: Cli,
  api: KvorumApi,
  { bucket, index, timeout }: { readonly bucket: string; readonly index: string; readonly timeout: number | undefined },
  ask: () => Promise<T>,
): Promise<T> {
  const untilMs = performance.now() + (timeout ?? BUILD_WAIT_MS);
  for (let attempt = 1; ; attempt++) {
    try {
      return await ask();
    } catch (error) {
      const isBusy = error instanceof CliError && error.problem.type === "urn:kvorum:overloaded";
      if (!isBusy || performance.now() + RETRY_MS > untilMs) throw error;
    }
    const view = attempt === 1 ? (await api.indexes(bucket)).find(({ name }) => name === index) : undefined;
    if (view?.ready === false) cli.say(`waiting for the index ${index}: ${buildText(view)}`);
    await sleep(RETRY_MS);
  }
}
