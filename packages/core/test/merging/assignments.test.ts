/** A put that has read nothing sets a counter (I628). */
import { expect, test } from "vitest";
import { joinAssignments } from "../../src/merging/record/assignments.js";
import { dotAt } from "../versions/support.js";
import { Key, NOTHING_READ, type Read } from "./support.js";

const stock = (n: number, more?: object): object => ({ lines: [{ sku: "pen", n }], ...more });
const counter = (): Key => new Key({ "/lines/*/n": "sum" });

/** The number, or the candidates of the question. */
function shown(key: Key): unknown {
  const { open, value } = key.merge();
  return open[0]?.candidates.map((each) => each.value) ?? (value as { lines: [{ n: number }] }).lines[0].n;
}

const ways: Record<string, (key: Key, n: number) => Read> = {
  "a plain put": (key, n) => key.put(stock(n), NOTHING_READ),
  "a document's put": (key, n) => key.put(stock(n), NOTHING_READ, { isBlind: true }),
  "a put and many edits of other fields": (key, n) =>
    key.series(key.put(stock(n), NOTHING_READ), 40, (at) => stock(n, { [`field${at}`]: at })),
};
const created = (key: Key, n: number): Read => key.put(stock(n), NOTHING_READ, { isBlind: false });

test.each(Object.entries(ways))("%s sets the number", (way, put) => {
  const after = (history: (key: Key) => unknown): unknown => {
    const key = counter();
    history(key);
    return shown(key);
  };
  expect(after((key) => [put(key, 10), put(key, 12)])).toEqual([10, 12]);
  // A writer that has found no document may have counted up from 0.
  const mayHaveCounted = way === "a document's put";
  expect(after((key) => [put(key, 10), put(key, 10), put(key, 10)])).toEqual(mayHaveCounted ? [10] : 10);
  expect(after((key) => [created(key, 10), put(key, 12)])).toEqual([10, 12]);
  expect(after((key) => [created(key, 10), put(key, 0)])).toEqual([10, 0]);
  expect(after((key) => [key.put(stock(7), put(key, 10)), put(key, 10)])).toEqual([7, 10]);
  for (const plain of [false, true])
    expect(after((key) => [10, 12].map((n) => key.put(stock(n - 1), put(key, n), { plain })))).toEqual([9, 11]);
  expect(after((key) => [9, 7].map((n) => key.put(stock(n), put(key, 10))))).toEqual(mayHaveCounted ? [9, 7] : 6);
});

test.each([undefined, "off"] as const)("updates that found no value add up, with the setting %s", (changes) => {
  const key = counter();
  key.changes = changes;
  for (const n of [1, 1, 3]) created(key, n);
  expect(shown(key)).toBe(5);
});

test("puts that replace one number on two sides are a question, and counting goes on after the answer", () => {
  const key = counter();
  const start = key.put(stock(10));
  const [first] = [12, 15].map((n) => key.put(stock(n), start, { isBlind: true }));
  expect(shown(key)).toEqual([12, 15]);
  key.put(stock(13), first);
  expect(shown(key)).toEqual([15, 13]);
  key.put(stock(15));
  key.race([stock(14), stock(14)]);
  expect(shown(key)).toBe(13);
});

test("a put that brings back a removed counter with its old number is in conflict with an increment", () => {
  const key = new Key({ "/c/n": "sum" });
  const start = key.put({ c: { n: 1 } });
  key.put({ c: { n: 2 } }, start);
  key.put({ c: { n: 1 } }, key.put({}, start), { isBlind: true });
  expect(key.result()).toEqual({ open: { "/c": "conflict" } });
});

test("an increment counts beside puts that end at the number from which it began", () => {
  const key = counter();
  const start = key.put(stock(10));
  key.series(start, 2, (at) => stock(at === 1 ? 12 : 10), { isBlind: true });
  key.put(stock(11), start);
  expect(shown(key)).toBe(11);
});

test("a counter remembers only a few of the puts that have set it at once", () => {
  const puts = Array.from({ length: 100 }, (_, at) => ({ marks: [dotAt(at + 1, 1)], stamp: at }));
  const [some, all] = [puts.slice(0, 50), puts].map((each) => each.reduce(joinAssignments, undefined));
  expect([all?.marks.length, all?.stamp]).toEqual([some?.marks.length, 99]);
});
