/**
 * `entries` and `range`: the listings that include values. With `--json` they wait for the last page, because the
 * output is one document.
 */
import { bareCursor, boundCursor, KEY_CURSOR_MARK, limits } from "@kvorum/core/checks";
import type { Command } from "commander";
import type { ListedItem } from "../../rest-client/envelope.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { addClientCommand, addTimeoutOption, wholeNumber, type Cli } from "../cli.js";
import {
  documentText,
  LIST_HELP,
  printItems,
  questionsInLine,
  shortened,
  siblingsParameter,
  type DocumentOptions,
} from "../conflicts/documents.js";
import { keyLine, plural, printable } from "../../terminal/output.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { readingBucket } from "../buckets/unknown-bucket.js";

export interface ListOptions extends DocumentOptions {
  readonly prefix?: string;
  readonly limit?: number;
  readonly cursor?: string;
}

interface RangeOptions extends ListOptions {
  readonly start?: string;
  readonly end?: string;
  readonly reverse?: boolean;
  readonly r?: string;
}

type Row = Omit<ListedItem, "key"> & { readonly key?: string };
export type AskPage = (
  limit: number,
  cursor: string | undefined,
  siblings: "document" | undefined,
) => Promise<readonly [readonly Row[], cursor: string | null]>;

const READS_AT_ONCE = 16;
const VALUE_WIDTH_MIN = 20;

export function addEntryCommands(program: Command, cli: Cli): void {
  const count = wholeNumber(1, Number.MAX_SAFE_INTEGER);
  addClientCommand(program, "entries", "list a bucket's keys with their sort keys and values, one per line")
    .argument("<bucket>")
    .option("--prefix <prefix>", "only keys that begin with this prefix")
    .option("--limit <count>", "return at most this many results, and print a cursor for the next page", count)
    .option("--cursor <cursor>", "continue from the cursor that an earlier call with --limit printed")
    .option("--document", LIST_HELP)
    .action((bucket: string, options: ListOptions) =>
      readingBucket(cli, options, bucket, async (api) => {
        await refuseTable(api, bucket);
        const ask = (await api.isOrdered(bucket)) ? itemPages : envelopePages;
        const { rows, cursor } = await list(cli, ask(api, bucket, options.prefix), options);
        if (options.json === true)
          await printItems(cli, options, { entries: rows, ...(cursor !== null && { cursor }) });
        else if (cursor !== null) cli.say(`there are more: raise --limit, or continue with --cursor ${cursor}`);
      }),
    );

  const range = addClientCommand(program, "range", "list the items of a key in an ordered bucket, in sort key order")
    .argument("<bucket>")
    .argument("<key>")
    .option("--prefix <prefix>", "only sort keys that begin with this prefix")
    .option("--start <sort>", "start at this sort key (inclusive)")
    .option("--end <sort>", "stop before this sort key (exclusive)")
    .option("--reverse", "list in descending order")
    .option("--limit <count>", "return at most this many results, and print a cursor for the next page", count)
    .option("--cursor <cursor>", "continue from the cursor that an earlier call with --limit printed")
    .option("--document", LIST_HELP)
    .option("--r <replies>", "how many replicas must respond to the read: 1…n, one, quorum or all");
  addTimeoutOption(range).action((bucket: string, key: string, options: RangeOptions) =>
    readingBucket(cli, options, bucket, async (api) => {
      await refuseTable(api, bucket);
      const { prefix, start, end, reverse, r, timeout } = options;
      const ask: AskPage = async (limit, cursor, siblings) => {
        const page = await api.range(bucket, key, { prefix, start, end, reverse, r, timeout, limit, cursor, siblings });
        return [page.items, page.cursor];
      };
      const { rows, cursor } = await list(cli, ask, options);
      if (options.json === true) await printItems(cli, options, { items: rows, cursor });
      else if (cursor !== null) cli.say(`there may be more: continue with --cursor ${cursor}`);
    }),
  );
}

/**
 * Fetches the pages of a listing with `ask`, until it ends or `--limit` is reached, and prints a line for each row.
 * With `--json` it prints nothing and returns the rows, so that the caller can print them as one document.
 */
export async function list(
  cli: Cli,
  ask: AskPage,
  options: ListOptions,
): Promise<{ rows: Row[]; cursor: string | null }> {
  const rows: Row[] = [];
  let left = options.limit ?? Number.POSITIVE_INFINITY;
  let cursor = options.cursor ?? null;
  do {
    const [page, next] = await ask(
      Math.min(left, limits.listLimitDefault),
      cursor ?? undefined,
      siblingsParameter(cli, options),
    );
    if (options.json === true) rows.push(...page);
    else await cli.print(page.map((row) => lineOf(cli, row)).join(""));
    left -= page.length;
    cursor = next;
  } while (cursor !== null && left > 0);
  return { rows, cursor };
}

function itemPages(api: KvorumApi, bucket: string, prefix: string | undefined): AskPage {
  return async (limit, cursor, siblings) => {
    const page = await api.entries(bucket, { prefix, limit, cursor, siblings });
    return [page.entries, page.cursor];
  };
}

/**
 * Returns the function that fetches one page of `kvorum entries` for a bucket that is not ordered. Unless merged
 * documents are wanted, it lists only the keys, and then reads each key, which gives rows in the form that `get --json`
 * prints. Keys that were deleted in the meantime are left out.
 */
function envelopePages(api: KvorumApi, bucket: string, prefix: string | undefined): AskPage {
  return async (limit, cursor, siblings) => {
    if (siblings !== undefined) return await itemPages(api, bucket, prefix)(limit, cursor, siblings);
    // A cursor is bound to the kind of listing that issued it. The user's cursors are those of an `entries` listing
    // (keys with values), while the requests here list only `keys`. Both have the same order, so the user's cursor is
    // converted before the request, and the response's cursor is converted back.
    const keys = ["keys", bucket, prefix ?? ""] as const;
    const entries = ["entries", bucket, prefix ?? ""] as const;
    const bare = cursor && bareCursor(entries, cursor);
    const page = await api.keys(bucket, {
      prefix,
      limit,
      cursor: bare === undefined ? cursor : KEY_CURSOR_MARK + bare,
    });
    const rows: Row[] = [];
    for (let at = 0; at < page.keys.length; at += READS_AT_ONCE) {
      const keys = page.keys.slice(at, at + READS_AT_ONCE);
      const read = await Promise.all(keys.map(async (key) => (await api.envelope(bucket, key)).envelope));
      rows.push(...read.filter((row) => row.siblings.length > 0));
    }
    const next = page.cursor && bareCursor(keys, page.cursor);
    return [rows, next ? boundCursor(entries, next.slice(KEY_CURSOR_MARK.length)) : page.cursor];
  };
}

/** Formats one key or item of a listing as a line. If it has no value, the line has only its key and sort key. */
export function lineOf(cli: Cli, row: Row): string {
  const { key, sort, siblings, paths = [] } = row;
  const name = [key, sort].flatMap((part) => (part === undefined ? [] : keyLine(part))).join("\t");
  const [only] = siblings;
  if (only === undefined) return `${name}\n`;
  const document = documentText(row);
  if (document === undefined && siblings.length > 1) return `${name}\t(${plural(siblings.length, "sibling")})\n`;
  const text =
    only.encoding === "base64" ? `(${plural(Buffer.from(only.value, "base64").length, "byte")})` : only.value;
  const shown = printable(document ?? text);
  const questions = paths.length === 0 ? "" : `\t(${questionsInLine(row)})`;
  const width = Math.max(VALUE_WIDTH_MIN, cli.width - name.length - 8 - (questions === "" ? 0 : questions.length + 8));
  // Values are cut to the line's width only at a terminal, so that a pipe gets their whole text.
  return `${name}\t${cli.io.stdout.isTTY === true ? shortened(shown, width) : shown}${questions}\n`;
}
