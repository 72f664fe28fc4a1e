/** Random queries, and a reference that answers them from a list of documents, without any of the node's code. */
import { isDeepStrictEqual } from "node:util";
import type { Pick, Row } from "../indexes/plain-find.js";

type Fields = Record<string, unknown>;

const SCALARS = [null, true, false, -10, -0.5, 0, 9, 10, 1e21, "", "9", "a", "a\0", "ab", "b", "\uff5e", "😀"];
const TAGS = ["x", "xy", 1];
export const PHRASES = ["Printer jams", "the print queue", "Café Müller", "jam, again", "東京都の天気", 7, undefined];

export const INDEXES = {
  byN: { paths: ["/n"] },
  byS: { paths: ["/s", "/n"] },
  byDone: { paths: ["/o/done", "/s"] },
  byTag: { paths: ["/tags/*", "/n"] },
  byWord: { words: ["/text"] },
};

export function drawWhere(pick: Pick, depth = 0): Fields {
  const scalar = () => pick(SCALARS);
  const test = (): unknown =>
    pick<() => unknown>([
      scalar,
      scalar,
      () => ({ $in: [scalar(), scalar(), scalar()] }),
      () => ({ [pick(["$gt", "$gte", "$lt", "$lte"])]: scalar() }),
      () => ({ $gte: pick([-10, 0, "", "a"]), $lt: pick([10, 1e21, "b", "😀"]) }),
      () => ({ $ne: scalar() }),
      () => ({ $nin: [scalar(), scalar()] }),
      () => ({ $exists: pick([true, false]) }),
      () => ({ $beginsWith: pick(["", "a", "ab"]) }),
      () => ({ $not: { $gt: scalar() } }),
    ])();
  const condition = (): Fields =>
    pick<() => Fields>([
      () => ({ n: test() }),
      () => ({ n: test() }),
      () => ({ s: test() }),
      () => ({ [pick(["o.done", "/o/done"])]: pick([true, false, null, { $in: [true, null] }]) }),
      () => ({ o: pick([{ done: true }, {}]) }),
      () => ({
        tags: pick([
          { $all: [pick(TAGS)] },
          { $all: ["x", "xy"] },
          { $size: 2 },
          { $elemMatch: { $in: ["x", 1] } },
          { $elemMatch: { $gte: "x" } },
        ]),
      }),
      () => ({ lines: { $elemMatch: { sku: pick(TAGS) } } }),
      () =>
        depth > 1
          ? {}
          : { [pick(["$or", "$or", "$and", "$nor"])]: [drawWhere(pick, depth + 1), drawWhere(pick, depth + 1)] },
    ])();
  return { ...condition(), ...pick([{}, {}, condition()]) };
}

export interface Query {
  where: Fields;
  search?: string | undefined;
  orderBy?: string[] | undefined;
}

export function drawQuery(pick: Pick): Query {
  const search = pick([undefined, undefined, undefined, pick(["print", "JAM pr", "cafe mu", "京都", "j", "nothing"])]);
  return {
    where: drawWhere(pick),
    search,
    orderBy: pick([undefined, undefined, ["n"], ["-n"], ["s", "n"], ["-s", "-n"], ["s", "-n"]]),
  };
}

const isFields = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);

export const valueAt = (value: unknown, path: string): unknown =>
  path
    .split(/[./]/)
    .filter(Boolean)
    .reduce((part, name) => (isFields(part) ? part[name] : undefined), value);

const rankOf = (value: unknown): number => ["boolean", "number", "string"].indexOf(typeof value);

function compare(a: unknown, b: unknown): number {
  if (rankOf(a) !== rankOf(b) || rankOf(a) < 0) return rankOf(a) - rankOf(b);
  return typeof a === "string" ? Buffer.compare(Buffer.from(a), Buffer.from(b as string)) : Number(a) - Number(b);
}

function holds(value: unknown, test: unknown): boolean {
  const equals = (other: unknown): boolean => isDeepStrictEqual(value ?? null, other);
  if (!isFields(test) || !Object.keys(test).some((name) => name.startsWith("$"))) return equals(test);
  return Object.entries(test).every(([name, operand]) => {
    const order = (operand === null ? equals(null) : typeof value === typeof operand) ? compare(value, operand) : NaN;
    const list = Array.isArray(value) ? value : undefined;
    const tests: Record<string, () => boolean | undefined> = {
      $ne: () => !equals(operand),
      $in: () => operand.some(equals),
      $nin: () => !operand.some(equals),
      $gt: () => order > 0,
      $gte: () => order >= 0,
      $lt: () => order < 0,
      $lte: () => order <= 0,
      $exists: () => (value !== undefined) === operand,
      $beginsWith: () => typeof value === "string" && value.startsWith(operand),
      $not: () => !holds(value, operand),
      $size: () => list?.length === operand,
      $all: () => operand.every((each: unknown) => list?.includes(each)),
      $elemMatch: () => list?.some((each) => ("sku" in operand ? matches(each, operand) : holds(each, operand))),
    };
    return tests[name]!() === true;
  });
}

function matches(document: unknown, where: Fields): boolean {
  return Object.entries(where).every(([name, operand]) => {
    if (!name.startsWith("$")) return holds(valueAt(document, name), operand);
    const results = (operand as Fields[]).map((each) => matches(document, each));
    return name === "$and" ? results.every(Boolean) : results.some(Boolean) === (name === "$or");
  });
}

function isFound(text: unknown, search: string): boolean {
  const plain = typeof text === "string" ? text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase() : "";
  return search
    .toLowerCase()
    .split(" ")
    .every((term) => new RegExp(/[a-z]/.test(term) ? `\\b${term}` : term).test(plain));
}

/** Without `orderBy`, the results are sorted by their names. */
export function plainQuery(rows: readonly Row[], { where, search, orderBy = [] }: Query): Row[] {
  const signs = orderBy.map((path) => (path.startsWith("-") ? -1 : 1));
  const byValues = (a: Row, b: Row): number =>
    orderBy
      .map(
        (path, at) =>
          signs[at]! * compare(valueAt(a.value, path.replace("-", "")), valueAt(b.value, path.replace("-", ""))),
      )
      .find(Boolean) ?? 0;
  return rows
    .filter(({ value }) => matches(value, where) && (search === undefined || isFound(valueAt(value, "text"), search)))
    .sort((a, b) => byValues(a, b) || (signs.at(-1) ?? 1) * byNames(a, b));
}

export function byNames(a: Row, b: Row): number {
  return compare(a.key, b.key) || compare(a.sort ?? "", b.sort ?? "");
}
