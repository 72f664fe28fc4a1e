// tier: more
/** For any history, any quorum of replicas and any page size, ranges, scans and indexes equal a sorted map. */
import { expect, test } from "vitest";
import { isConsistentKind, isOrderedKind, keyKinds } from "../../../src/base/key-id.js";
import { Rng } from "../../../src/base/rng.js";
import type { Bounds } from "../../../src/node/api/ranges.js";
import { count } from "../../counts.js";
import { BY_PARTS, compareTexts, Shelf, UNREPAIRED, type Row } from "./shelf.js";

const KEYS = ["k", "k1", "l"];
/** In UTF-16, the last two have the other order. */
const LETTERS = ["\0", "a", "b", "\uffff", "😀"];

const drawText = (rng: Rng, most: number): string =>
  Array.from({ length: rng.below(most + 1) }, () => rng.pick(LETTERS)).join("");

function drawBounds(rng: Rng): Bounds {
  const maybe = (most: number): string | undefined => (rng.chance(0.3) ? drawText(rng, most) : undefined);
  return { prefix: maybe(1), start: maybe(2), end: maybe(2), reverse: rng.chance(0.5) };
}

function isIn({ prefix = "", start = "", end }: Bounds, text: string): boolean {
  return (
    text.startsWith(prefix) && compareTexts(text, start) >= 0 && (end === undefined || compareTexts(text, end) < 0)
  );
}

const names = (rows: readonly Row[]): string[] => rows.map((row) => JSON.stringify(row)).sort();

function change(shelf: Shelf, rng: Rng, through: readonly string[]): void {
  for (let left = 25; left > 0; left--) {
    const fresh = isOrderedKind(shelf.kind)
      ? { key: rng.pick(KEYS), sort: drawText(rng, 2) }
      : { key: rng.pick(KEYS) + drawText(rng, 2), sort: undefined };
    const { key, sort } = shelf.rows.length > 0 && rng.chance(0.4) ? rng.pick(shelf.rows) : fresh;
    const value = rng.chance(0.3)
      ? undefined
      : rng.pick(["none", `${rng.pick(["x", "xy"])},${drawText(rng, 2)},`]) + rng.below(1e9);
    shelf.write(
      rng.pick(through),
      key,
      sort,
      value,
      value !== undefined && !isConsistentKind(shelf.kind) && rng.chance(0.2),
    );
  }
}

function compareRange(shelf: Shelf, rng: Rng, through: readonly string[]): void {
  const query = { key: rng.pick(KEYS), ...drawBounds(rng), after: rng.chance(0.2) ? drawText(rng, 2) : undefined };
  const sign = query.reverse === true ? -1 : 1;
  const expected = shelf.rows
    .filter(({ key, sort = "" }) => key === query.key && isIn(query, sort))
    .filter(({ sort = "" }) => query.after === undefined || sign * compareTexts(sort, query.after) > 0)
    .sort((a, b) => sign * compareTexts(a.sort ?? "", b.sort ?? ""));
  expect(shelf.read(through, { ...query, ...drawSize(rng) }), JSON.stringify(query)).toEqual(expected);
}

function compareScan(shelf: Shelf, rng: Rng, through: readonly string[]): void {
  const all = shelf.read(through, drawSize(rng));
  expect(names(all)).toEqual(names(shelf.rows));
  const total = rng.pick([2, 7]);
  const segments = Array.from({ length: total }, (_, index) => shelf.read(through, { segment: { index, total } }));
  expect(segments.flat()).toEqual(all);
  expect(shelf.read(through, { prefix: "k1" })).toEqual(all.filter(({ key }) => key.startsWith("k1")));
  const at = rng.below(all.length);
  expect(shelf.read(through, { after: all[at] })).toEqual(all.slice(at + 1));
}

function compareList(shelf: Shelf, rng: Rng, through: readonly string[]): void {
  const query = { prefix: rng.pick(["", "k"]), items: rng.chance(0.3), limit: drawSize(rng).limit };
  const keys = shelf.rows.map(({ key }) => key).filter((key) => key.startsWith(query.prefix));
  const expected = (query.items ? keys : [...new Set(keys)]).sort();
  expect(shelf.list(through, query).sort(), JSON.stringify(query)).toEqual(expected);
}

function compareIndex(shelf: Shelf, rng: Rng, through: readonly string[]): void {
  const query = { index: BY_PARTS.id, equal: [rng.pick(["x", "xy"])], ...drawBounds(rng) };
  const entries = shelf.rows.flatMap((row) => {
    const parts = row.values.map((value) => value.split(",")).filter(([first]) => first === query.equal[0]);
    return [...new Set(parts.map(([, second = ""]) => second))].map((part) => ({ row, part }));
  });
  const byId = (a: Row, b: Row): number => Buffer.compare(shelf.keyOf(a.key, a.sort).id, shelf.keyOf(b.key, b.sort).id);
  const expected = entries
    .filter(({ part }) => isIn(query, part))
    .sort((a, b) => compareTexts(a.part, b.part) || byId(a.row, b.row))
    .map(({ row }) => row);
  if (query.reverse === true) expected.reverse();
  expect(shelf.read(through, { ...query, ...drawSize(rng) }), JSON.stringify(query)).toEqual(expected);
}

function drawSize(rng: Rng): { limit: number; bytesMax: number | undefined } {
  return { limit: rng.pick([1, 2, 3, 7, 100]), bytesMax: rng.pick([undefined, undefined, 200]) };
}

const cases = keyKinds.flatMap((kind, at) =>
  Array.from({ length: count(1, 100) }, (_, run) => ({ kind, seed: 4 * run + at })),
);

test.each(cases)(
  "I410, I415: each owner misses writes in turn, then one joins and one leaves: $kind, seed $seed",
  ({ kind, seed }) => {
    const rng = new Rng(seed);
    const manner = {
      members: rng.pick([3, 3, 4]),
      readDelayMs: rng.pick([0, 1]),
    };
    const shelf = new Shelf(kind, { seed, ...UNREPAIRED, ...manner });
    const { cluster } = shelf;
    const compare = (through: readonly string[]): void => {
      const order = rng.shuffle([...through]);
      compareList(shelf, rng, order);
      if (isOrderedKind(kind)) for (let left = 6; left > 0; left--) compareRange(shelf, rng, order);
      compareScan(shelf, rng, order);
      if (shelf.indexes.length > 0) for (let left = 2; left > 0; left--) compareIndex(shelf, rng, order);
    };
    for (const away of rng.shuffle([...cluster.members.keys()])) {
      shelf.without(away, (others) => {
        change(shelf, rng, others);
        compare(others);
      });
      shelf.indexes = [BY_PARTS];
      compare([...cluster.members.keys()]);
    }
    cluster.start("n5");
    cluster.timeline.until(() => cluster.member("n5").node?.ready() === true, 10_000, "n5 is ready");
    compare(["n1", "n2"]);
    cluster.settle();
    cluster.leave("n2");
    compare([...cluster.members.keys()]);
  },
);
