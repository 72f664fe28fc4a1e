/** Lists a range of a secondary index, for both documents and strongly consistent buckets (decision 86). */
import { indexFilterProblem, type IndexFilter } from "@kvorum/core/client";
import { ValidationError } from "../base/errors.js";
import { shownKey } from "../base/key.js";
import type { FindPage, FindQuery } from "../port/transport.js";
import type { FindOptions } from "../options/buckets.js";
import type { ValueList, ValueSource } from "./value-lists.js";

type Item = FindPage["items"][number];

/** `key` is the collection whose local index is read. */
export function findList(
  source: ValueSource<object>,
  index: string,
  key: string | undefined,
  options: FindOptions<bigint>,
): ValueList<Item> {
  const { bucket, transport, consistent } = source;
  const filter = filterOf(options);
  // Validate the filter in the client, because it is sent as JSON, which would turn undefined and NaN into null, and a
  // date into a string.
  const problem = indexFilterProblem(filter);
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
