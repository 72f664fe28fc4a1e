/**
 * Implements `find`, the query on a secondary index, for both documents and strongly consistent buckets (decision 86).
 */
import { indexFilterProblem, indexNameProblem, keyProblem, type IndexFilter } from "@kvorum/core/client";
import { ValidationError } from "../base/errors.js";
import { shownKey } from "../base/key.js";
import type { FindPage, FindQuery } from "../port/transport.js";
import type { WithCursor } from "./cursors.js";
import type { FindOptions } from "../options/buckets.js";
import { resultsOf, type ValueList, type ValueSource } from "./value-lists.js";

/**
 * Option names that a program might mistake for filters of `find`. These always cause an error, because ignoring a
 * filter would list documents that the program meant to exclude.
 */
const NO_FILTERS = ["key", "equals", "eq", "where", "filter"];

type Item = FindPage["items"][number];

/**
 * Refuses the arguments that other stores take for a query: no index, or the values to find in place of the options.
 * @throws ValidationError
 */
export function checkQuery(call: "find" | "count", index: unknown, options: unknown): void {
  const example = `${call}(${JSON.stringify(typeof index === "string" ? index : "byOwner")}, { equal: ["ada"] })`;
  if (typeof index !== "string") {
    const all = `${call === "find" ? "entries()" : "keys()"} lists the whole bucket`;
    throw new ValidationError("bad-parameter", `${call}() takes the name of an index, as in ${example}; ${all}`);
  }
  if (typeof options !== "object" || options === null || Array.isArray(options))
    throw new ValidationError("bad-parameter", `${call}() takes the values to find in an option, as in ${example}`);
}

/**
 * Lists the values that match the filter in `options`, by the secondary index `index`. If the index is local, so that
 * it covers the items of one key, `key` is that key. Otherwise it is undefined.
 */
export function findOf<Found extends object, Names>(
  source: ValueSource<Found>,
  index: string,
  key: string | undefined,
  options: FindOptions<bigint>,
): AsyncGenerator<Found & Names & WithCursor, void, undefined> {
  return resultsOf<Found, Names, Item>(source, findList(source, index, key, options), options);
}

export function findList(
  source: ValueSource<object>,
  index: string,
  key: string | undefined,
  options: FindOptions<bigint>,
): ValueList<Item> {
  const { bucket, transport, consistent } = source;
  const filter = filterOf(options);
  const unknown = NO_FILTERS.find((name) => (options as Record<string, unknown>)[name] !== undefined);
  // Validate the filter in the client, because it is sent as JSON, which would turn undefined and NaN into null, and a
  // date into a string.
  const problem =
    (unknown &&
      `find() has no option ${unknown}: it filters by equal, prefix, start and end, and collection(key) searches one key`) ??
    indexNameProblem(index) ??
    indexFilterProblem(filter) ??
    (key === undefined ? undefined : keyProblem(key, true));
  if (problem !== undefined) throw new ValidationError("bad-parameter", problem);
  const query = { index, key, ...filter, reverse: options.reverse, r: consistent ? undefined : options.r };
  return {
    name: undefined,
    place: key === undefined ? bucket : shownKey(bucket, key),
    async ask(page, each) {
      const { items, cursor, count } = await transport.find(bucket, { ...query, ...page }, { ...each, consistent });
      return [items, cursor, count];
    },
    behind:
      ({ cursor }) =>
      () =>
        cursor,
  };
}

/**
 * Copies the filter out of a find's options, without validating it. The filter is sent as JSON, so each bigint is
 * replaced by the nearest number, and the exact values go into the extra field `digits`.
 */
function filterOf({ equal = [], prefix, start, end }: IndexFilter<bigint>): IndexFilter & Pick<FindQuery, "digits"> {
  if (!Array.isArray(equal)) return { equal } as IndexFilter;
  const isBig = (value: unknown): value is bigint => typeof value === "bigint";
  const near = <Value>(value: Value | bigint): Value | number => (isBig(value) ? Number(value) : value);
  const list = (values: readonly unknown[]): string =>
    values.map((value) => (isBig(value) || typeof value === "number" ? String(value) : "null")).join();
  const digits = [...equal, start, end].some(isBig) ? `[[${list(equal)}],${list([start, end])}]` : undefined;
  return { equal: equal.map(near), prefix, start: near(start), end: near(end), digits };
}
