/** Searches by an index of a bucket's settings. It is the same for documents and consistent buckets (decision 86). */
import { indexFilterProblem, indexNameProblem, keyProblem, type IndexFilter } from "@kvorum/core/client";
import { ValidationError } from "../errors.js";
import { shownKey } from "../base/key.js";
import type { FindPage, FindQuery } from "../transports/transport.js";
import type { WithCursor } from "./cursors.js";
import type { RangeOptions } from "./options.js";
import { resultsOf, type ValueList, type ValueSource } from "./value-lists.js";

/**
 * `equal` gives the values of the index's first paths, and `prefix`, `start` and `end` apply to the next one. The order is null,
 * false, true, numbers, strings by their UTF-8 bytes. A missing field, an object and a list count as null.
 * Give an integer beyond 2^53 as a bigint, which is compared exactly. The type for such options is `FindOptions<bigint>`.
 */
export interface FindOptions<Big extends bigint = never>
  extends IndexFilter<Big>, Omit<RangeOptions<never>, keyof IndexFilter | "resolve"> {}

/** A search that ignored one of these would list documents that the program has meant to leave out. */
const NO_FILTERS = ["key", "equals", "eq", "where", "filter"];

/** `key`: that of a collection, for a local index. */
export function findOf<Found extends object, Names>(
  source: ValueSource<Found>,
  index: string,
  key: string | undefined,
  options: FindOptions<bigint>,
): AsyncGenerator<Found & Names & WithCursor, void, undefined> {
  const { bucket, transport, consistent } = source;
  const filter = filterOf(options);
  const unknown = NO_FILTERS.find((name) => (options as Record<string, unknown>)[name] !== undefined);
  // Checked here, because JSON would turn undefined and NaN into null, and a date into a string.
  const problem =
    (unknown &&
      `find() has no option ${unknown}: it filters by equal, prefix, start and end, and collection(key) searches one key`) ??
    indexNameProblem(index) ??
    indexFilterProblem(filter) ??
    (key === undefined ? undefined : keyProblem(key, true));
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  const query = { index, key, ...filter, reverse: options.reverse, r: consistent ? undefined : options.r };
  type Item = FindPage["items"][number];
  const list: ValueList<Item> = {
    name: undefined,
    place: key === undefined ? bucket : shownKey(bucket, key),
    async ask(page, each) {
      const { items, cursor } = await transport.find(bucket, { ...query, ...page }, { ...each, consistent });
      return [items, cursor];
    },
    behind:
      ({ cursor }) =>
      () =>
        cursor,
  };
  return resultsOf<Found, Names, Item>(source, list, options);
}

/** A copy, which is not checked yet. A bigint becomes the nearest number, and its digits go with it. */
function filterOf({ equal = [], prefix, start, end }: IndexFilter<bigint>): IndexFilter & Pick<FindQuery, "digits"> {
  if (!Array.isArray(equal)) return { equal } as IndexFilter;
  const isBig = (value: unknown): value is bigint => typeof value === "bigint";
  const near = <Value>(value: Value | bigint): Value | number => (isBig(value) ? Number(value) : value);
  const list = (values: readonly unknown[]): string =>
    values.map((value) => (isBig(value) || typeof value === "number" ? String(value) : "null")).join();
  const digits = [...equal, start, end].some(isBig) ? `[[${list(equal)}],${list([start, end])}]` : undefined;
  return { equal: equal.map(near), prefix, start: near(start), end: near(end), digits };
}
