/** What a find must show: the documents of a list, filtered and sorted in the plainest way. */
import type { IndexFilter, IndexValue } from "../../../src/ordering/index-values.js";

export interface Row {
  readonly key: string;
  readonly sort?: string | undefined;
  readonly value: unknown;
}

export type Search = IndexFilter & { readonly key?: string | undefined; readonly reverse?: boolean | undefined };

const rankOf = (value: IndexValue): number =>
  value === null ? 0 : ["", "boolean", "number", "string"].indexOf(typeof value);

export function compareValues(a: IndexValue, b: IndexValue): number {
  if (rankOf(a) !== rankOf(b)) return rankOf(a) - rankOf(b);
  if (typeof a === "string") return Buffer.compare(Buffer.from(a), Buffer.from(b as string));
  return Number(Number(a) > Number(b)) - Number(Number(a) < Number(b));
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
  if (name === "*") return Array.isArray(value) ? value.flatMap((element) => valuesAt(element, below)) : [];
  return valuesAt(typeof value === "object" ? (value as Record<string, unknown> | null)?.[name] : undefined, below);
}

export function plainFind<R extends Row>(rows: readonly R[], paths: readonly string[], search: Search): R[] {
  const { equal = [], key, reverse = false } = search;
  const matching = rows.flatMap((row) => {
    const values = paths.map((path) => valuesAt(row.value, path.split("/").slice(1)));
    const isEqual = equal.every((wanted, at) => values[at]?.some((value) => compareValues(value, wanted) === 0));
    const rest = values.slice(equal.length).map(([only]) => only as IndexValue);
    const isMatch = isEqual && isWithin(search, rest[0] ?? null) && (key ?? row.key) === row.key;
    return isMatch ? [{ row, order: [...rest, row.key, row.sort ?? ""] }] : [];
  });
  matching.sort(
    (a, b) => a.order.map((value, at) => compareValues(value, b.order[at] as IndexValue)).find(Boolean) ?? 0,
  );
  return (reverse ? matching.toReversed() : matching).map(({ row }) => row);
}

/** Chooses one of a list. */
export type Pick = <T>(choices: readonly T[]) => T;

export const INDEXES = {
  byN: { paths: ["/n"] },
  byTag: { paths: ["/tags/*", "/s"] },
  byLine: { paths: ["/o/done", "/lines/*/sku", "/n"] },
} as const;
export const LOCAL_INDEXES = { ...INDEXES, mine: { paths: ["/o/done", "/s"], local: true } } as const;
/** In the ids of an ordered bucket, "k1" comes after "k10". */
export const KEYS = ["k1", "k10", "k2", "é"];

const NUMBERS = [-10, -0.5, 0, 9, 10, 1e21];
const TEXTS = ["", "a", "a\0", "ab", "b", "\uff5e", "😀"];
const TAGS = ["x", "xy", 1];

export function drawDocument(pick: Pick): Record<string, unknown> {
  const odd = (): unknown => pick([undefined, null, true, false, {}, [1], "9", 9]);
  const mostly = (usual: unknown): unknown => (pick([0, 1, 2, 3]) === 0 ? odd() : usual);
  const list = (draw: () => unknown): unknown[] => Array.from({ length: pick([0, 1, 2, 3]) }, draw);
  const document = {
    n: mostly(pick(NUMBERS)),
    s: mostly(pick(TEXTS)),
    o: mostly({ done: pick([true, false]) }),
    tags: mostly(list(() => pick(TAGS))),
    lines: list(() => mostly({ sku: pick(TAGS) })),
  };
  return JSON.parse(JSON.stringify(document)) as Record<string, unknown>;
}

export function drawSearch(pick: Pick, index: keyof typeof LOCAL_INDEXES): Search {
  const bounds = (values: readonly IndexValue[]): IndexFilter =>
    pick([{}, {}, { start: pick(values) }, { end: pick(values) }, { start: pick(values), end: pick(values) }]);
  const last = (equal: IndexValue[], values: readonly IndexValue[]): IndexFilter =>
    pick([
      { equal, ...bounds(values) },
      { equal, ...bounds(values) },
      { equal, prefix: pick(TEXTS) },
      { equal, ...bounds([false, true]) },
      { equal: [...equal, pick([...values, null, -0])] },
    ]);
  const done = pick([true, false, null]);
  const filters = {
    byN: () => last([], NUMBERS),
    byTag: () => last([pick(TAGS)], TEXTS),
    byLine: () => last([done, pick([...TAGS, null])], NUMBERS),
    mine: () => ({ key: pick(KEYS), ...pick([{}, last([done], TEXTS)]) }),
  };
  return { ...filters[index](), reverse: pick([false, true]) };
}
