/** `find` and `count`: list or count the documents that match a query, or a range of an index. */
import {
  Groups,
  indexFilterProblem,
  indexNameProblem,
  indexValueOf,
  jsonOfTyped,
  keyProblem,
  parseJson,
  printJson,
} from "@kvorum/core/checks";
import type { GroupJson, Json, JsonObject } from "@kvorum/core/checks";
import type { Command } from "commander";
import type { KvorumApi } from "../../rest-client/api.js";
import { itemsOf, type ListedItem } from "../../rest-client/envelope.js";
import { addClientCommand, addTimeoutOption, wholeNumber, type Cli } from "../cli.js";
import { printItems } from "../conflicts/documents.js";
import { usageError } from "../../terminal/exit.js";
import { keyLine, printable } from "../../terminal/output.js";
import { columns } from "../../terminal/table.js";
import { warnOfPaths } from "../buckets/index-text.js";
import { whenBuilt } from "../buckets/index-waits.js";
import { refuseTable } from "../../rest-client/table-names.js";
import { readingBucket } from "../buckets/unknown-bucket.js";
import {
  addSelectingOptions,
  ask,
  exactJsonOf,
  paths,
  type Body,
  type SelectingOptions,
} from "../queries/selecting.js";
import { list, type AskPage, type ListOptions } from "./entries.js";

interface FindOptions extends ListOptions, SelectingOptions {
  readonly equal?: readonly string[];
  readonly start?: string;
  readonly end?: string;
  readonly reverse?: boolean;
  readonly orderBy?: readonly string[];
  readonly fields?: readonly string[];
  readonly explain?: true;
  readonly groupBy?: readonly string[];
  readonly sum?: readonly string[];
}

const PAGE_ROWS = 1_000;

export function addFindCommands(program: Command, cli: Cli): void {
  const add = (name: string, description: string): Command =>
    addSelectingOptions(addClientCommand(program, name, description))
      .argument("<bucket>")
      .argument("[index]", "read this index; without it, Kvorum chooses one")
      .option(
        "--prefix <prefix>",
        "only keys that begin with this prefix; with an index, strings in its first field without --equal",
      )
      .option(
        "--equal <value>",
        "match this value in the index's first field; repeat it for the following fields; parsed as JSON, or " +
          "else taken as a string",
        (text, earlier: readonly string[] | undefined) => [...(earlier ?? []), text],
      )
      .option("--start <value>", "in the index's first field without --equal: start at this value (inclusive)")
      .option("--end <value>", "in the index's first field without --equal: stop before this value (exclusive)");
  const finish = (command: Command, run: (query: Query) => Promise<void>): void => {
    command
      .option("--explain", "print the plan instead")
      .option("--r <replies>", "how many replicas must respond to the read: 1…n, one, quorum or all");
    addTimeoutOption(command).action((bucket: string, index: string | undefined, options: FindOptions) =>
      readingBucket(cli, options, bucket, async (api) => {
        const query = new Query(cli, api, bucket, index, options);
        await refuseTable(api, bucket);
        await (options.explain ? query.explain() : run(query));
      }),
    );
  };
  finish(
    add("find", "list the documents that match a filter, a search, or a range of an index")
      .option(
        "--order-by <paths>",
        "sort by these paths; a minus sorts in descending order, as in --order-by=-created",
        paths,
      )
      .option("--fields <paths>", "print only these parts of each document, such as subject,customer.city", paths)
      .option("--reverse", "list an index in descending order")
      .option(
        "--limit <count>",
        "return at most this many results, and print a cursor for the next page",
        wholeNumber(1, Number.MAX_SAFE_INTEGER),
      )
      .option("--cursor <cursor>", "continue from the cursor that an earlier call with --limit printed"),
    (query) => query.find(),
  );
  finish(
    add("count", "count the documents that find would list")
      .option("--group-by <paths>", "count for each combination of values at these paths", paths)
      .option("--sum <paths>", "also add up the numbers at these paths", paths),
    (query) => query.count(),
  );
}

class Query {
  readonly #body: Body;

  constructor(
    private readonly cli: Cli,
    private readonly api: KvorumApi,
    private readonly bucket: string,
    private readonly index: string | undefined,
    private readonly options: FindOptions,
  ) {
    const { key, equal, prefix, reverse, orderBy, fields, groupBy, sum } = options;
    const bounds = [options.start, options.end];
    const [start, end] = bounds.map((text) => (text === undefined ? text : indexValueOf(text)));
    // Validate the query here, before it is sent. That matters for `--key`, because the server would treat an empty key
    // as if none had been given.
    const problem =
      (index === undefined
        ? undefined
        : (indexNameProblem(index) ?? indexFilterProblem({ equal: equal?.map(indexValueOf), prefix, start, end }))) ??
      (key === undefined ? undefined : keyProblem(key, true));
    if (problem !== undefined) throw usageError(problem);
    // Without an index, the bounds are sort keys.
    const [from, to] = bounds.map((text) => (text === undefined || index === undefined ? text : exactly(text)));
    this.#body = { index, equal: equal?.map(exactly), start: from, end: to, reverse, orderBy, fields, groupBy, sum };
  }

  async find(): Promise<void> {
    const { cli, api, bucket, index, options } = this;
    if (options.fields !== undefined) return await this.#fields();
    let found = 0;
    const pages: AskPage = async (limit, cursor, siblings) => {
      const page = await whenBuilt(cli, api, { bucket, index, timeout: options.timeout }, () =>
        this.#page(limit, cursor, siblings),
      );
      found += page.entries.length;
      return [page.entries, page.cursor];
    };
    // A filter sees a key's merged value, so the results show that value instead of the siblings.
    const shown = { ...options, document: true };
    const { rows, cursor } = await list(cli, pages, shown);
    if (options.json === true) await printItems(cli, shown, { entries: rows, cursor });
    else this.#tellCursor(cursor);
    if (found > 0 || index === undefined) return;
    // Nothing was found, so warn if no document seems to have a value at one of the index's paths. The indexes' status is
    // read only for that warning, so a failure to read it does not fail the search.
    const views = await api.indexes(bucket).catch(() => []);
    for (const view of views) if (view.name === index) warnOfPaths(cli, view);
  }

  /** A mere range of an index has its own route, whose cursors all interfaces share. */
  async #page(
    limit: number,
    cursor: string | undefined,
    siblings: string | undefined,
  ): Promise<{ entries: readonly ListedItem[]; cursor: string | null }> {
    const { api, bucket, index, options } = this;
    const { where, search, orderBy, key, prefix, reverse, r, timeout } = options;
    if (index === undefined || (where ?? search ?? orderBy) !== undefined)
      return itemsOf(await ask(api, bucket, "", options, { ...this.#body, limit, cursor }, { siblings })) as never;
    const [equal, start, end] = ["equal", "start", "end"]
      .map((name) => this.#body[name])
      .map((json) => (json === undefined ? json : printJson(json)));
    return await api.find(bucket, index, {
      key,
      equal,
      prefix,
      start,
      end,
      reverse,
      r,
      timeout,
      limit,
      cursor,
      siblings,
    });
  }

  async #fields(): Promise<void> {
    const { cli, options } = this;
    const all: Json[] = [];
    let cursor = options.cursor ?? null;
    let left = options.limit ?? Infinity;
    do {
      const page = await this.#ask("", { limit: Math.min(left, PAGE_ROWS), cursor });
      const entries = page["entries"] as readonly { key: string; sort?: string; value: Json }[];
      const lineOf = ({ key, sort, value }: (typeof entries)[number]): string =>
        `${[key, ...(sort === undefined ? [] : [sort])].map(keyLine).join("\t")}\t${printable(printJson(value))}\n`;
      if (options.json === true) all.push(...entries);
      else await cli.print(entries.map(lineOf).join(""));
      left -= entries.length;
      cursor = page["cursor"] as string | null;
    } while (cursor !== null && left > 0);
    if (options.json === true) await cli.print(`${printJson({ entries: all, cursor })}\n`);
    else this.#tellCursor(cursor);
  }

  async count(): Promise<void> {
    const { cli } = this;
    const { groupBy, sum, json } = this.options;
    const groups = (groupBy ?? sum) && new Groups(groupBy ?? [], sum);
    let count = 0;
    for (let cursor: Json | undefined; cursor !== null;) {
      const page = await this.#ask("/count", { cursor });
      count += page["count"] as number;
      groups?.addPage(page["groups"] as readonly GroupJson[]);
      cursor = page["cursor"] ?? null;
    }
    if (json === true) return await cli.print(`${printJson({ count, ...(groups && { groups: groups.toJson() }) })}\n`);
    if (groups === undefined) return await cli.print(`${count}\n`);
    const cells = (paths: readonly string[] = [], values: JsonObject = {}): string[] =>
      paths.map((path) => printable(printJson(values[path] ?? null)));
    const rows = groups.toJson().map((each) => [...cells(groupBy, each.group), each.count, ...cells(sum, each.sum)]);
    await cli.print(
      columns(
        cli.colours,
        [...(groupBy ?? []), "count", ...(sum ?? []).map((path) => `sum of ${path}`)].map(printable),
        rows,
      ),
    );
  }

  async explain(): Promise<void> {
    const { cli } = this;
    const plan = await this.#ask("/explain", {});
    if (this.options.json === true) return await cli.print(`${printJson(plan)}\n`);
    const { index = null, ranges, filter = null, sortsInMemory, suggestedIndex = null } = plan;
    const lines = [
      index === null ? "reads all items, without an index" : `reads the index ${index as string}`,
      ...(ranges as readonly { index: string; where: Json }[]).map(
        (range) => `  ${range.index}: ${printJson(range.where)}`,
      ),
      ...(filter === null ? [] : [`tests each document for ${printJson(filter)}`]),
      ...(sortsInMemory === true ? ["sorts all matches for each page"] : []),
      ...(suggestedIndex === null ? [] : [`this index would serve it better: ${printJson(suggestedIndex)}`]),
    ];
    await cli.print(lines.map((line) => `${printable(line)}\n`).join(""));
  }

  async #ask(below: string, more: Body): Promise<JsonObject> {
    const { cli, api, bucket, index, options } = this;
    return exactJsonOf(
      await whenBuilt(cli, api, { bucket, index, timeout: options.timeout }, () =>
        ask(api, bucket, below, options, { ...this.#body, ...more }),
      ),
    );
  }

  #tellCursor(cursor: string | null): void {
    if (cursor !== null) this.cli.say(`there may be more: continue with --cursor ${cursor}`);
  }
}

/** A typed value of an index, with all digits of a number. */
function exactly(text: string): Json {
  const parsed = parseJson(jsonOfTyped(text));
  return parsed.ok ? parsed.value : text;
}
