/** Work on values is counted, not timed: by how often their parts are looked at (I523). */
import { Rng } from "@kvorum/core";
import { expect, test, vi } from "vitest";
import { testPrimitives } from "../../../../core/test/primitives.js";
import { holds } from "../../../src/dynamodb/model/expressions/evaluate.js";
import { checkDisjoint } from "../../../src/dynamodb/model/expressions/meaning.js";
import { readExpressions } from "../../../src/dynamodb/model/expressions/read.js";
import type { Condition, Operand, Path, Test } from "../../../src/dynamodb/model/expressions/tree.js";
import { APPLY_WRITE } from "../../../src/dynamodb/model/items/write-function.js";
import { readItem } from "../../../src/dynamodb/model/values/read.js";
import type { AttributeValue } from "../../../src/dynamodb/model/values/value.js";
import { rememberingRepeats } from "../../../src/runtime/workers/repeats.js";

let looks = 0;
const watched = <T extends object>(parts: T): T =>
  new Proxy(parts, {
    get: (target, name) => (looks++, Reflect.get(target, name)),
    getOwnPropertyDescriptor: (target, name) => (looks++, Reflect.getOwnPropertyDescriptor(target, name)),
  });

function looksOf(work: () => unknown): number {
  looks = 0;
  work();
  return looks;
}

const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const ONE = { N: "1" };
const mapOf = (count: number): AttributeValue => ({
  M: watched(Object.fromEntries(times(count, (at) => [`a${at}`, ONE]))),
});
const anyOf = (count: number, op: Test["op"], ...operands: Operand[]): Condition => ({
  op: "OR",
  conditions: times(count, () => ({ op, operands })),
});
const A = { path: ["a"] } as const;
const B = { path: ["b"] } as const;

test.each<[string, (size: number) => unknown]>([
  [
    "contains(list, :map)",
    (size) => holds(anyOf(1, "contains", A, { value: mapOf(size) }), { a: { L: times(size, () => ({ M: {} })) } }),
  ],
  [
    "searches of a list",
    (size) => holds(anyOf(size, "contains", A, B), { a: { L: watched(times(size, () => ({ N: "2" }))) }, b: ONE }),
  ],
  [
    "searches of a set",
    (size) => holds(anyOf(size, "contains", A, B), { a: { SS: watched(times(size, String)) }, b: { S: "" } }),
  ],
  ["sizes of a map", (size) => holds(anyOf(size, "=", { size: ["a"] }, B), { a: mapOf(size) })],
  ["comparisons of maps", (size) => holds(anyOf(size, "<>", A, B), { a: mapOf(size), b: mapOf(size) })],
  ["paths of a projection", (size) => checkDisjoint(times(size, (at) => watched<Path>(["a", at])))],
])("I523: %s: ten times the input takes about ten times the work", (_, work) => {
  expect(looksOf(() => work(300))).toBeLessThan(12 * looksOf(() => work(30)));
});

test("I523: values far beyond their limit are refused unread", () => {
  const list = { L: times(100_000, () => ONE) };
  const value = { L: [...times(21, () => list), watched(ONE)] };
  const ScanFilter = Object.fromEntries(
    value.L.map((each, at) => [at, { ComparisonOperator: "EQ" as const, AttributeValueList: [each] }]),
  );
  for (const read of [() => readItem({ value }), () => readExpressions({ ScanFilter }, "scan")])
    expect(looksOf(() => expect(read).toThrow("size has exceeded"))).toBe(0);
});

test("a long text is found exactly where the language finds it", () => {
  const rng = new Rng(1);
  const textOf = (pieces: number): string => times(pieces, () => "a".repeat(64) + rng.pick(["", "b", "ab"])).join("");
  for (let run = 0; run < 300; run++) {
    const a = textOf(30);
    const b = textOf(4);
    expect(holds(anyOf(1, "contains", A, B), { a: { S: a }, b: { S: b } })).toBe(a.includes(b));
  }
});

test("a list that is searched often finds a map in any order, and nothing of another type", () => {
  const a = { L: [...times(20, () => ONE), { M: { x: ONE, y: ONE } }] };
  const has = (b: AttributeValue): boolean => holds(anyOf(1, "contains", A, B), { a, b });
  for (let run = 0; run < 3; run++)
    expect([ONE, { M: { y: ONE, x: ONE } }, { S: "1" }, { M: { x: ONE } }].map(has)).toEqual([
      true,
      true,
      false,
      false,
    ]);
});

test("a worker applies a repeated write once, and again when the item has changed", () => {
  const run = vi.fn<typeof APPLY_WRITE.run>((input, primitives) => APPLY_WRITE.run(input, primitives));
  const remembering = rememberingRepeats({ ...APPLY_WRITE, run });
  const rules = Buffer.from(JSON.stringify({ action: "update", update: [{ op: "ADD", path: ["n"], value: ONE }] }));
  const itemOf = (n: number): Buffer => Buffer.from(`{"n":{"N":"${n}"}}`);
  for (const n of [1, 2, 1]) {
    const input = { rules, given: Buffer.from("{}"), before: itemOf(n), weight: 0 };
    expect(remembering.run(input, testPrimitives)).toMatchObject({ value: { bytes: itemOf(n + 1) } });
  }
  expect(run).toHaveBeenCalledTimes(2);
});
