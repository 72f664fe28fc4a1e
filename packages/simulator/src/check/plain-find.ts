/** What a find must show: the documents of a list, filtered and sorted in the plainest way. It knows nothing of an index's bytes. */
import type { IndexFilter, IndexValue } from "@kvorum/core";

export interface Row {
  readonly key: string;
  readonly sort?: string | undefined;
  readonly value: unknown;
}

export type Search = IndexFilter & { readonly key?: string | undefined; readonly reverse?: boolean | undefined };

/** What the results of a search are sorted by: the values at the paths that `equal` leaves open, the key, and the sort key. */
export type Place = readonly IndexValue[];

const rankOf = (value: IndexValue): number =>
  value === null ? 0 : ["", "boolean", "number", "string"].indexOf(typeof value);

/** Code points are in the same order as their UTF-8 bytes. */
const codePointsOf = (text: string): number[] => Array.from(text, (character) => character.codePointAt(0) as number);

export function compareValues(a: IndexValue, b: IndexValue): number {
  if (rankOf(a) !== rankOf(b)) return rankOf(a) - rankOf(b);
  if (typeof a === "string") return comparePlaces(codePointsOf(a), codePointsOf(b as string));
  return Number(Number(a) > Number(b)) - Number(Number(a) < Number(b));
}

export function comparePlaces(a: Place, b: Place): number {
  const orders = a.slice(0, b.length).map((value, at) => compareValues(value, b[at] as IndexValue));
  return orders.find(Boolean) ?? Math.sign(a.length - b.length);
}

export function isWithin({ prefix, start, end }: IndexFilter, value: IndexValue): boolean {
  return (
    (prefix === undefined || (typeof value === "string" && value.startsWith(prefix))) &&
    (start === undefined || (rankOf(start) === rankOf(value) && compareValues(start, value) <= 0)) &&
    (end === undefined || (rankOf(end) === rankOf(value) && compareValues(value, end) < 0))
  );
}

/** Several for a path with a `*`. */
function valuesAt(value: unknown, [name, ...below]: readonly string[]): IndexValue[] {
  if (name === undefined) return [typeof value === "object" || value === undefined ? null : (value as IndexValue)];
  if (name === "*")
    return typeof value === "object" ? Object.values(value ?? {}).flatMap((each) => valuesAt(each, below)) : [];
  return valuesAt(typeof value === "object" ? (value as Record<string, unknown> | null)?.[name] : undefined, below);
}

/** Undefined if the document does not match. */
export function placeOf(row: Row, paths: readonly string[], search: Search): Place | undefined {
  const { equal = [], key = row.key } = search;
  const values = paths.map((path) => valuesAt(row.value, path.split("/").slice(1)));
  const isEqual = equal.every((wanted, at) => values[at]?.some((value) => compareValues(value, wanted) === 0));
  const rest = values.slice(equal.length).map(([only]) => only as IndexValue);
  const isMatch = isEqual && isWithin(search, rest[0] ?? null) && key === row.key;
  return isMatch ? [...rest, row.key, row.sort ?? ""] : undefined;
}

export function plainFind<R extends Row>(rows: readonly R[], paths: readonly string[], search: Search): R[] {
  const matching = rows.flatMap((row) => {
    const place = placeOf(row, paths, search);
    return place === undefined ? [] : [{ row, place }];
  });
  matching.sort((a, b) => comparePlaces(a.place, b.place));
  return (search.reverse === true ? matching.toReversed() : matching).map(({ row }) => row);
}

/** What is wrong with the results of a find, whichever writes it has met. */
export function problemsOfResults(found: readonly Row[], paths: readonly string[], search: Search): string[] {
  const places = found.map((row) => placeOf(row, paths, search));
  const direction = search.reverse === true ? -1 : 1;
  return found.flatMap((row, at) => {
    const before = places[at - 1];
    const place = places[at];
    if (place === undefined) return `has ${rowText(row)}, which does not match`;
    const isInOrder = before === undefined || direction * comparePlaces(before, place) < 0;
    return isInOrder ? [] : `has ${rowText(row)} out of order, or twice`;
  });
}

/** The documents that only one of the two lists has with this value. */
export function differences<R extends Row>(some: readonly R[], others: readonly R[]): R[] {
  const only = (rows: readonly R[], rest: readonly R[]): R[] => {
    const texts = new Set(rest.map(rowText));
    return rows.filter((row) => !texts.has(rowText(row)));
  };
  return [...only(some, others), ...only(others, some)];
}

export function rowText({ key, sort = "", value }: Row): string {
  return `${key} ${sort} ${JSON.stringify(value)}`;
}
