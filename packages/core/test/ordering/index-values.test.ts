/** The bytes of an index key against a plain comparison of its values (I1002). */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { compareBytes } from "../../src/base/bytes.js";
import { indexPosition, partBytes } from "../../src/ordering/index-positions.js";
import { boundsOfFilter, indexFilterProblem, partOfValue, type IndexValue } from "../../src/ordering/index-values.js";
import { contains, spanOf } from "../../src/ordering/span.js";
import { without } from "../../src/ordering/spaces.js";
import { boundsOf } from "../../src/node/ranges/page-intake.js";
import { count } from "../counts.js";
import { compareValues, isWithin } from "../node/indexes/plain-find.js";
import { testPrimitives } from "../primitives.js";

const { text } = testPrimitives;
const runs = { numRuns: count(2_000, 200_000) };
const letters = fc.string({ unit: fc.constantFrom("\0", "a", "b", "é", "\uff5e", "😀", "\u{10ffff}"), maxLength: 4 });
const numbers = fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.constantFrom(-0, 0, 9, 10, -9, -10));
const value: fc.Arbitrary<IndexValue> = fc.oneof(fc.constant(null), fc.boolean(), numbers, letters);
const positionOf = (...values: unknown[]): Uint8Array => indexPosition(text, values.map(partOfValue), new Uint8Array());

function matches(filter: Parameters<typeof boundsOfFilter>[0], stored: IndexValue): boolean {
  const bounds = boundsOf(boundsOfFilter(filter), (part) => partBytes(text, part));
  return contains(spanOf(new Uint8Array(), bounds, false), positionOf(stored, "next"));
}

test("index keys are in the order of their first value, and then of their second", async () => {
  const pair = fc.tuple(value, value);
  await fc.assert(
    fc.property(pair, pair, (a, b) => {
      const expected = compareValues(a[0], b[0]) || compareValues(a[1], b[1]);
      expect(Math.sign(compareBytes(positionOf(...a), positionOf(...b)))).toBe(Math.sign(expected));
    }),
    runs,
  );
});

test("bounds select what a plain comparison does, and only their own type", async () => {
  const bounded = (each: fc.Arbitrary<IndexValue>) => fc.record({ start: each, end: each }, { requiredKeys: [] });
  const ofText = fc.record({ prefix: letters, start: letters, end: letters }, { requiredKeys: [] });
  const filters = fc.oneof(bounded(fc.constant(null)), bounded(fc.boolean()), bounded(numbers), ofText);
  await fc.assert(
    fc.property(filters, value, (filter, stored) => {
      expect(indexFilterProblem(filter)).toBeUndefined();
      expect(matches(filter, stored)).toBe(isWithin(filter, stored));
    }),
    runs,
  );
});

test("a string that is cut compares with each string of a query as the whole one does", async () => {
  const long = fc.tuple(fc.integer({ min: 504, max: 513 }), letters).map(([length, end]) => "a".repeat(length) + end);
  await fc.assert(
    fc.property(long, long, (stored, asked) => {
      const isTaken = Buffer.byteLength(asked) <= 512;
      expect(indexFilterProblem({ equal: [asked] }) === undefined).toBe(isTaken);
      expect(Buffer.byteLength(partOfValue(stored + "b".repeat(999)))).toBeLessThanOrEqual(517);
      if (!isTaken) return;
      expect(Math.sign(compareBytes(positionOf(stored), positionOf(asked)))).toBe(compareValues(stored, asked));
      expect(matches({ prefix: asked }, stored)).toBe(stored.startsWith(asked));
    }),
    runs,
  );
});

test("the stored parts are those of design/formats/order.md", () => {
  const values = [undefined, null, {}, [1], false, true, -Infinity, -1, -0, 0, 10, "", "a"];
  expect(values.map(partOfValue).join(" ")).toBe(
    "0 0 0 0 10 11 2000fffffffffffff 2400fffffffffffff 28000000000000000 28000000000000000 2c024000000000000 3 3a",
  );
});

test.each([
  [{ equal: "home" }, /equal is a list .* not a string/],
  [{ equal: [1, undefined] }, /equal\[1\] is null, .* not undefined/],
  [{ equal: Array.from({ length: 5 }, () => 1) }, /at most 4 paths/],
  [{ equal: [["a"]] }, /not a list/],
  [{ start: new Date(0) }, /start is .* not an object/],
  [{ end: Number.NaN }, /not NaN/],
  [{ end: 1n }, /not a bigint/],
  [{ prefix: 1 }, /prefix is a string, not a number/],
  [{ prefix: "\ud83d" }, /not well-formed/],
  [{ start: 1, end: "9" }, /start is a number, and end is a string/],
  [{ prefix: "a", end: null }, /prefix is a string, and end is null/],
])("the filter %o is refused", (filter, detail) => {
  expect(indexFilterProblem(filter as never)).toMatch(detail);
});

test("the difference of a record's entries is the same for few and for many", async () => {
  const entries = fc.array(fc.uint8Array({ max: 12, maxLength: 2 }), { maxLength: 90, size: "max" });
  await fc.assert(
    fc.property(entries, entries, (some, others) => {
      expect(without(some, others)).toEqual(some.filter((a) => others.every((b) => compareBytes(a, b) !== 0)));
    }),
  );
});
