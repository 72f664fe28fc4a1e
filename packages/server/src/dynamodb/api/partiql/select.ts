/** Reads one page of a SELECT, which may span several ranges of keys, and says where the next page begins. */
import { invalid } from "../../model/errors.js";
import { sumOf, type Usage } from "../../model/items/capacity.js";
import { attributesOf } from "../../model/items/keys.js";
import { PAGE_BYTES_MAX } from "../../model/limits.js";
import { Page } from "../../model/pages/page.js";
import type { Selection } from "../../model/pages/selection.js";
import { checkStartKey } from "../../model/pages/start-key.js";
import { planSelect, type PlannedSelect } from "../../model/partiql/plan.js";
import { endsRange } from "../../model/partiql/reads.js";
import type { Select } from "../../model/partiql/statement.js";
import { readItem } from "../../model/values/read.js";
import type { Item } from "../../model/values/value.js";
import type { RequestReads } from "../../../network/http/reading.js";
import { RawJson } from "../../../values/json-pieces.js";
import { shownRow } from "../items/answers.js";
import { advancing } from "../items/holding.js";
import { fetchInTurn, readingOf } from "../items/several.js";
import type { Context } from "../operation.js";
import { type PageRead, readPage } from "../pages/read-page.js";
import { mapInSteps } from "../steps.js";

export interface Paging {
  readonly isConsistent: boolean;
  readonly limit: number | undefined;
  readonly nextToken: string | undefined;
}

export interface Rows {
  readonly rows: readonly RawJson[];
  readonly usage: Usage;
  /**
   * The `LastEvaluatedKey`, the key of the last item that was read. It can be set only if a limit has ended the page.
   * The next page is requested with `nextToken`, and not with this.
   */
  readonly lastKey: Item | undefined;
  readonly nextToken: string | undefined;
}

/** Where the next page of a PartiQL SELECT begins. The client gets it as the `NextToken`, as JSON in base64. */
interface Position {
  /**
   * A hash of the statement with its parameters, and of its table's ID, so that the token is rejected for another
   * statement, or for a later table of the same name.
   */
  readonly of: string;
  /** The index of the key range, among the statement's, in which the next page begins. */
  readonly at: number;
  readonly after?: Item | undefined;
}

const KEYS_AT_ONCE = 25;

export async function readRows(context: Context, select: Select, paging: Paging): Promise<Rows> {
  const table = context.table(select.table, "read");
  const planned = planSelect(table, select, paging.isConsistent);
  const { selection, ranges } = planned;
  if (ranges.includes(undefined)) context.allowed(select.table, "list");
  const of = context.primitives.hash64(Buffer.from(JSON.stringify([table.id, select]))).toString(16);
  let { at, after } =
    paging.nextToken === undefined ? { at: 0, after: undefined } : positionIn(paging.nextToken, of, planned);
  let room = paging.limit ?? Infinity;
  let bytes = 0;
  const pages: Page[] = [];
  // A range that fixes the whole primary key has at most one item. If all ranges do, several are read at once, as far
  // as the page has room for them.
  const atOnce = ranges.every((range) => keyIn({ ...selection, range }) !== undefined) ? KEYS_AT_ONCE : 1;
  const tables = ranges.slice(at, at + room).map(() => table);
  const reading = readingOf(context, tables, PAGE_BYTES_MAX);
  while (at < ranges.length) {
    const wave = ranges.slice(at, at + Math.min(room, atOnce));
    const rest = { ...selection, startKey: after, limit: room, bytesMax: PAGE_BYTES_MAX - bytes };
    const readAll = () => Promise.all(wave.map((range) => readRange(context, reading, { ...rest, range })));
    for (const read of await advancing(context, readAll)) {
      if (read === undefined || bytes >= PAGE_BYTES_MAX) break;
      const { page, lastKey } = read;
      pages.push(page);
      room -= page.scannedCount;
      bytes += page.size;
      after = lastKey;
      if (after === undefined) at++;
    }
    if (after !== undefined || room === 0 || bytes >= PAGE_BYTES_MAX) break;
  }
  const next: Position = { of, at, after };
  return {
    rows: await mapInSteps(
      context,
      pages.flatMap(({ shown }) => shown),
      (item) => new RawJson(shownRow(select, item)),
    ),
    usage: sumOf(pages.map(({ usage }) => usage)),
    lastKey: after ?? (room === 0 && at < ranges.length ? pages.at(-1)?.lastKey : undefined),
    nextToken: at < ranges.length ? Buffer.from(JSON.stringify(next)).toString("base64") : undefined,
  };
}

/**
 * The primary key that the range selects, if it fixes all of the table's key attributes, so that the one item can be
 * read directly. Undefined otherwise, and for any read of an index.
 */
function keyIn({ table, index, range }: Selection): Item | undefined {
  const values = range === undefined || index !== undefined ? [] : [...range.hash, ...range.equal];
  const attributes = attributesOf(table.key);
  if (values.length < attributes.length) return undefined;
  return Object.fromEntries(attributes.map(({ name }, at) => [name, values[at]])) as Item;
}

/**
 * Reads a page of one of a SELECT's key ranges. Unlike a Query, a read of the table itself (not of an index) returns no
 * `lastKey` if the page ends at the last key that the range can hold, which saves an empty page. Undefined if the range
 * is a single key, and the items that were read before it have already filled the response.
 */
async function readRange(context: Context, reading: RequestReads, selection: Selection): Promise<PageRead | undefined> {
  const { table, index, range, isReverse } = selection;
  const key = keyIn(selection);
  if (key === undefined) {
    const { page, lastKey } = await readPage(context, selection);
    const isOver = lastKey && range && index === undefined && endsRange(lastKey, range, isReverse !== true);
    return { page, lastKey: isOver === true ? undefined : lastKey };
  }
  return fetchInTurn(context, reading, { table, key }, (stored) => {
    const page = new Page(selection);
    if (stored !== undefined) page.add(stored);
    return { page, lastKey: undefined, bytes: stored?.length ?? 0, size: page.size };
  });
}

/**
 * Decodes a `NextToken`. A client can forge one, so its key is validated like an `ExclusiveStartKey`: it must fit the
 * key schema, and lie within the range that is being read.
 */
function positionIn(token: string, of: string, { selection, ranges }: PlannedSelect): Position {
  let position: Position;
  try {
    const json = JSON.parse(Buffer.from(token, "base64").toString()) as Position;
    position = { of: json.of, at: json.at, after: json.after === undefined ? undefined : readItem(json.after) };
  } catch {
    throw invalid("Invalid NextToken");
  }
  const { at, after } = position;
  if (position.of !== of || !Number.isInteger(at) || !(at in ranges)) throw invalid("NextToken does not match request");
  if (after !== undefined) checkStartKey(after, { ...selection, range: ranges[at] });
  return position;
}
