/** Makes one page of a find or a count from the matches of a query. */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Task } from "../../base/task.js";
import { numberOf } from "../../merging/values/decimal.js";
import { printJson } from "../../merging/values/json.js";
import { needsIndex, suggestionsFor } from "../../queries/advice.js";
import { compareSortKeys, Groups } from "../../queries/groups.js";
import type { Field, Order } from "../../queries/query.js";
import type { FoundItem } from "../api/bucket-indexes.js";
import type { QueryPage, Summary } from "../api/queries.js";
import { Item } from "../ranges/item.js";
import type { States } from "../replica/states.js";
import type { Cursors, Start } from "./cursors.js";
import type { Match, Matches } from "./matches.js";
import type { Prepared } from "./prepare.js";

/** One request of a query that has been planned. */
export interface Running {
  readonly prepared: Prepared;
  readonly matches: Matches;
  readonly cursors: Cursors;
  readonly start: Start;
  readonly states: States;
  /** The time at which this share of the request's timeout is over. */
  readonly timeAt: (share: number) => number;
  /** Charges bytes to the node's memory for pages, until the request ends. A negative number gives them back. */
  readonly hold: (bytes: number) => void;
}

/** A result that no longer shares its memory with the items that were read beside it. */
export interface Row {
  readonly key: string;
  readonly sort: string | undefined;
  /** The whole item, or else the chosen `fields` as JSON. */
  readonly item: Item | undefined;
  readonly fields: string | undefined;
  readonly bytes: number;
}

const namesOf = (fields: readonly Field[] | undefined) => fields?.map(({ names }) => names);

export function rowOf({ states, hold }: Running, { item, fields }: Match): Row {
  const { key, sort } = item;
  const bytes = fields === undefined ? item.bytes : item.id.length + fields.length;
  hold(bytes);
  if (fields !== undefined) return { key, sort, item: undefined, fields, bytes };
  const got = { ...item.got, body: new Uint8Array(item.got.body), context: new Uint8Array(item.got.context) };
  return { key, sort, item: new Item(states, new Uint8Array(item.id), got.body, got), fields, bytes };
}

export function doubtsOf(doubtful: readonly string[]): Summary {
  return doubtful.length === 0 ? {} : { doubtful: JSON.stringify(doubtful) };
}

function pageOf(
  query: Prepared["query"],
  rows: readonly (readonly [Row, string])[],
  doubtful: readonly string[],
  cursor: string | null,
): QueryPage {
  if (query.fields === undefined) {
    const items = rows.map(([{ item }, behind]): FoundItem => Object.assign(item as Item, { cursor: behind }));
    return { items, summary: doubtsOf(doubtful), cursor };
  }
  const entries = rows.map(
    ([{ key, sort, fields }, behind]) => `{"value":${fields},${JSON.stringify({ key, sort, cursor: behind }).slice(1)}`,
  );
  return { items: [], summary: { entries: `[${entries.join()}]`, ...doubtsOf(doubtful) }, cursor };
}

/** A page of results in the order in which the route finds them. */
export function* foundPage(running: Running): Task<Outcome<QueryPage>> {
  const { prepared, matches, cursors, start } = running;
  const { query, limit = limits.listLimitDefault } = prepared;
  const rows: [Row, string][] = [];
  let bytes = 0;
  const end = yield* matches.read(start.place, {
    wanted: { fields: namesOf(query.fields) },
    room: () => (bytes >= limits.pageBytesMax ? 0 : limit - rows.length),
    take(match) {
      const row = rowOf(running, match);
      bytes += row.bytes;
      rows.push([row, cursors.at(match.behind)]);
    },
    examinedMax: limits.examinedMax,
    untilMs: running.timeAt(1 / 2),
  });
  return end.ok ? ok(pageOf(query, rows, matches.doubtful, end.value && cursors.at(end.value))) : end;
}

type SortedRow = Row & Pick<Match, "doubtful"> & { readonly sortKey: readonly string[] };

/** A page of results in an order that no index gives. It reads all matches, and keeps the best. */
export function* sortedPage(running: Running, order: Order): Task<Outcome<QueryPage>> {
  const { prepared, matches, cursors, start, hold } = running;
  const { query, limit = limits.listLimitDefault } = prepared;
  const descending = [...order.fields.map(({ isDescending }) => isDescending), order.isDescending, order.isDescending];
  const compare = (a: readonly string[], b: readonly string[]): number => compareSortKeys(a, b, descending);
  const rows: SortedRow[] = [];
  let bytes = 0;
  /** The sort key of the best row that was dropped. No later row may be kept, or the page would have a gap. */
  let ceiling: readonly string[] | undefined;
  const trim = (): void => {
    rows.sort((a, b) => compare(a.sortKey, b.sortKey));
    for (
      let last;
      (last = rows.at(-1)) && (rows.length > limit || bytes - last.bytes >= limits.pageBytesMax);
      rows.pop()
    ) {
      bytes -= last.bytes;
      hold(-last.bytes);
      ceiling = last.sortKey;
    }
  };
  const end = yield* matches.read(start.place, {
    wanted: { fields: namesOf(query.fields), sortBy: order.fields.map(({ names }) => names) },
    room: () => Infinity,
    take(match) {
      const sortKey = [...(match.sortKey ?? []), match.item.key, match.item.sort ?? ""];
      if ((start.after && compare(sortKey, start.after) <= 0) || (ceiling && compare(sortKey, ceiling) >= 0)) return;
      const row = { ...rowOf(running, match), sortKey, doubtful: match.doubtful };
      bytes += row.bytes;
      if (rows.push(row) >= 2 * limit || bytes >= 2 * limits.pageBytesMax) trim();
    },
    examinedMax: Infinity,
    untilMs: running.timeAt(4 / 5),
    choosesDoubtful: true,
  });
  if (!end.ok) return end;
  if (end.value !== null) return unsorted(running);
  trim();
  const results = rows.map((row) => [row, cursors.behind(row.sortKey)] as const);
  const doubtful = [...matches.doubtful, ...rows.flatMap((row) => row.doubtful ?? [])];
  return ok(pageOf(query, results, doubtful, (ceiling && results.at(-1)?.[1]) ?? null));
}

function unsorted({ prepared: { planner, scope }, matches }: Running): Outcome<never> {
  const suggestions = suggestionsFor(planner, scope.key !== undefined);
  if (matches.hasManyDoubts)
    return needsIndex(
      "too many documents lack a field that the model may compute",
      suggestions,
      "store it with backfill()",
    );
  if (matches.examined < limits.examinedMax)
    return fail("overloaded", "the node could not read all matches in time, which it must to sort them; try again");
  const why = `no index gives this order, and the time was over after ${matches.examined} items`;
  return needsIndex(why, suggestions, "narrow the filter, or give a longer timeout");
}

/** The number of matches in one page, or their groups. A count keeps no item, so only time ends its page. */
export function* countedPage({ prepared, matches, cursors, start, timeAt }: Running): Task<Outcome<QueryPage>> {
  const { query, limit = Infinity } = prepared;
  const isGrouped = query.groupBy !== undefined || query.sum !== undefined;
  if (isGrouped && limit !== Infinity) return fail("bad-parameter", "a count with groupBy or sum takes no limit");
  const groups = new Groups(
    query.groupBy?.map(({ path }) => path) ?? [],
    query.sum?.map(({ path }) => path),
  );
  let count = 0;
  const end = yield* matches.read(start.place, {
    wanted: isGrouped ? { groupBy: namesOf(query.groupBy) ?? [], sum: namesOf(query.sum) } : {},
    room: () => (groups.bytes >= limits.pageBytesMax / 4 ? 0 : limit - count),
    take({ group, summands = [] }) {
      count++;
      if (group !== undefined) groups.add(group, 1, summands.map(numberOf));
    },
    examinedMax: Infinity,
    untilMs: timeAt(1 / 2),
  });
  if (!end.ok) return end;
  const summary = {
    count: String(count),
    ...(isGrouped && { groups: printJson(groups.toJson()) }),
    ...doubtsOf(matches.doubtful),
  };
  return ok({ items: [], summary, cursor: end.value && cursors.at(end.value) });
}
