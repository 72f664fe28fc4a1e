import { Rng } from "@kvorum/core";
import { describe, expect, test } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { holds } from "../../../src/dynamodb/model/expressions/evaluate.js";
import { applyUpdate } from "../../../src/dynamodb/model/expressions/update.js";
import { isInRange } from "../../../src/dynamodb/model/pages/bounds.js";
import { parseStatement } from "../../../src/dynamodb/model/partiql/parser.js";
import { rowOf } from "../../../src/dynamodb/model/partiql/plan.js";
import { readsOf } from "../../../src/dynamodb/model/partiql/reads.js";
import type { Select } from "../../../src/dynamodb/model/partiql/statement.js";
import type { KeySchema } from "../../../src/dynamodb/model/values/keys.js";
import { itemOf, refusal, set, valueOf } from "./plain.js";

const SCHEMA: KeySchema = { hash: [{ name: "p", type: "N" }], range: [{ name: "s", type: "N" }] };
const parse = (source: string, ...parameters: unknown[]) => parseStatement(source, parameters.map(valueOf));

function reads(clauses: string): ReturnType<typeof readsOf> {
  const { where, order } = parse(`SELECT * FROM t ${clauses}`) as Select;
  return readsOf(where, order, SCHEMA);
}

test("literals and parameters make an item, and a ? in a string or a comment is none", () => {
  const source = `insert into "a""b" value {'s': 'it''s ?', ?: [-.5e1, null, TRUE, {}], /* ? */ 'n': <<2, 1>>, 'p': ?} -- ?`;
  const item = itemOf({ s: "it's ?", l: [-5, null, true, {}], n: set(1, 2), p: 1 });
  expect(parse(source, "l", 1)).toEqual({ kind: "insert", table: 'a"b', item });
});

test.each([
  ["name = 'x' AND \"a b\"['c'][0] != 2", true],
  ["gone IS MISSING AND name IS NOT MISSING AND z IS NULL AND name IS NOT NULL", true],
  ["n IN [1, 2] AND n NOT IN (3) AND n NOT BETWEEN 2 AND 3", true],
  ["table IS MISSING", true],
  ["BEGINS_WITH(name, 'x') = false", false],
  ["contains(name, 'y') <> true AND contains(name, 'x') != false", true],
  ["n IS NUMERIC AND name IS NOT NUMERIC AND n IS NOT BLOB", true],
  ['"a b"[c][0] = 1 AND "a b"["c"][0] = 1', true],
  ["NOT (size(name) = 1 OR missing(n))", false],
])("WHERE %s is %s", (where, expected) => {
  const item = itemOf({ name: "x", n: 1, z: null, "a b": { c: [1] } });
  expect(holds((parse(`SELECT * FROM t WHERE ${where}`) as Select).where!, item)).toBe(expected);
});

test("an UPDATE has several clauses, and changes sets by functions", () => {
  const statement = parse("UPDATE t SET n = n - 1, a = set_add(a, <<2>>) REMOVE l[0] SET b = SET_DELETE(b, ?)", set(1));
  const item = itemOf({ n: 1, a: set(1), b: set(1), l: [1, 2] });
  expect(statement.kind === "update" && applyUpdate(statement.update, item)).toEqual(
    itemOf({ n: 0, a: set(1, 2), l: [2] }),
  );
});

test("a row is flat", () => {
  const select = parse("SELECT m.x, l[1], gone FROM t") as Select;
  expect(rowOf(select, itemOf({ m: { x: 1 }, l: [0, 2] }))).toEqual(itemOf({ x: 1, "l[1]": 2 }));
});

test.each([
  ["SLECT * FROM t", "Expected data manipulation"],
  ["DELETE FROM t WHERE p = 1 s = 2", "Unexpected token after expression"],
  ["DELETE FROM t WHERE p = 1 /* AND s = 2", "wasn't well formed"],
  ["SELECT * FROM t WHERE a = 'b", "wasn't well formed"],
  ["SELECT * FROM t x", "Aliasing is not supported"],
  ['SELECT * FROM t.""', "Path component cannot be an empty string"],
  ["SELECT * FROM t WHERE a = ?", "Number of parameters"],
  ["SELECT * FROM t WHERE a < true", "operand type: BOOL"],
  ["SELECT * FROM t WHERE a = 1e999999999999", "wasn't well formed"],
  ["INSERT INTO t VALUE {'a': {'b': [0, 1e200]}}", "supported range under root.b[1]"],
  ["SELECT * FROM t WHERE NOT", "Unexpected term"],
  ["SELECT * FROM t WHERE a = 1 or", "Missing right-hand side"],
  ["SELECT * FROM t WHERE a = SET", "Unexpected keyword"],
  ["SELECT * FROM t WHERE a.select = 1", "Invalid path dot component"],
  ["SELECT * FROM t\nWHERE UPPER(a) = 'B'", "Unrecognized function: upper at 2:7:5"],
  ["SELECT count(a) FROM t", "Unexpected path component at 1:8:5"],
  ["SELECT * FROM t WHERE size() = 1", "number of operands: 0"],
  ["FROM t REMOVE a WHERE p = 1", "Unexpected token after expression"],
  ["INSERT INTO t VALUE {'a': <<1, 'b'>>}", "Unsupported data type in Bag"],
  ["INSERT INTO t VALUE {'a': 1, 'a': 2}", "Duplicate keys"],
  ["UPDATE t SET a = set_add(b, <<1>>)", "must equal the assignment value at 1:18:7"],
  ["UPDATE t SET a = 1 REMOVE a.b", "overlap"],
  ["UPDATE t REMOVE a, b", "Unexpected token after expression"],
  ["UPDATE t SET l = list_append(l, [0, ?])", "Unsupported data type: Parameter under key root[1] at 1:37:1"],
  ["INSERT INTO t VALUE {'a': {'b': ?}}", "Unsupported data type: Parameter under key root.b at 1:33:1"],
  ["SELECT m.x, n.x FROM t", "Duplicate identifiers in select clause: x"],
  ["SELECT l, l[0] FROM t", "path one: [l, [0]], path two: [l]"],
  ["SELECT * FROM t WHERE a IN []", "of type Seq with at least one member"],
  ["DELETE FROM t RETURNING MODIFIED NEW *", "Invalid returning clause: RETURNING MODIFIED NEW *."],
])("%s is refused", (source, message) => expect(refusal(() => parse(source))).toContain(message));

test("a WHERE has at most 300 operators, and those of a SET don't count", () => {
  const update = `UPDATE t SET n = n + 1 WHERE NOT ${Array(150).fill("a = 1").join(" OR ")}`;
  expect(parse(update).kind).toBe("update");
  expect(refusal(() => parse(`${update} OR a = 2`))).toContain("too many operators; operator count: 301");
});

test.each(["(", "[", "NOT ", "size(", "{'a':", "<<"])("I461: %s without end is refused", (opening) => {
  refusal(() => parse(`SELECT * FROM t WHERE ${opening.repeat(8_000 / opening.length)}`));
});

describe("I460: a SELECT reads each item that its WHERE selects, once", () => {
  function condition(rng: Rng, depth: number): string {
    const name = rng.pick(["p", "p", "s", "s", "x"]);
    const value = (): number => rng.below(4);
    const sign = rng.pick(["=", "=", "=", "<", "<=", ">", ">=", "<>"]);
    const tests = [`${name} ${sign} ${value()}`, `${value()} ${sign} ${name}`, `${name} IN [${value()}, ${value()}]`];
    if (depth === 0) return rng.pick(tests);
    return `(${condition(rng, depth - 1)} ${rng.pick(["AND", "AND", "OR", "AND NOT"])} ${condition(rng, rng.below(depth))})`;
  }

  test("for random conditions", () => {
    const rng = new Rng(1);
    const items = Array.from({ length: 16 }, (_, at) => itemOf({ p: at >> 2, s: at & 3, x: rng.below(4) }));
    let queries = 0;
    for (let i = 0; i < count(1_000, 100_000); i++) {
      const source = rng.pick(["", "p IN [1, 2] AND "]) + condition(rng, rng.below(4));
      const { where } = parse(`SELECT * FROM t WHERE ${source}`) as Select;
      const { ranges } = readsOf(where, [], SCHEMA) ?? {};
      if (ranges === undefined) continue;
      queries++;
      const selected = items.filter((item) => holds(where!, item));
      expect(
        ranges.flatMap((range) => selected.filter((item) => isInRange(item, SCHEMA, range))),
        source,
      ).toEqual(selected);
    }
    expect(queries).toBeGreaterThan(100);
  });

  test("and no more than its keys and bounds ask for", () => {
    const one = valueOf(1);
    const two = valueOf(2);
    const last = { name: "s", operator: "BETWEEN", values: [one, two] };
    expect(reads("WHERE p IN [1, 2, 1.0] AND s > 1 AND 2 >= s ORDER BY p DESC, s")).toEqual({
      ranges: [two, one].map((value) => ({ hash: [value], equal: [], last })),
      isForward: true,
    });
    expect(reads("WHERE p = 1 AND (s <= 2 OR s >= 2)")?.ranges).toEqual([{ hash: [one], equal: [] }]);
    expect(reads("WHERE p = 2 AND s = 1 OR p = 1 AND s = 2")?.ranges).toEqual([
      { hash: [one], equal: [two] },
      { hash: [two], equal: [one] },
    ]);
    expect(reads("WHERE p = 1 AND (s < 1 OR s > 2 OR s = 2) ORDER BY s DESC")?.ranges).toEqual([
      { hash: [one], equal: [], last: { name: "s", operator: ">", values: [two] } },
      { hash: [one], equal: [two] },
      { hash: [one], equal: [], last: { name: "s", operator: "<", values: [one] } },
    ]);
    expect(reads("WHERE p = 1 OR x = 1")).toBeUndefined();
  });

  test.each([
    ["begins_with(s, 'b') OR begins_with(s, 'a')", 2],
    ["begins_with(s, 'a') OR s = 'ab'", 1],
    ["begins_with(s, 'a') OR s > 'a'", 1],
  ])("%s is read as %i", (branches, length) => {
    const { where } = parse(`SELECT * FROM t WHERE p = 1 AND (${branches})`) as Select;
    expect(readsOf(where, [], { ...SCHEMA, range: [{ name: "s", type: "S" }] })?.ranges).toHaveLength(length);
  });

  test.each([
    ["ORDER BY s", "Must have WHERE clause"],
    ["WHERE p = 1 ORDER BY x", "must be part of the primary key"],
    ["WHERE p IN [1, 2] ORDER BY s", "Must have hash key in ORDER BY"],
    ["WHERE p = 1 ORDER BY s, p", "in their order"],
    ["WHERE p = '1'", "should match its data type"],
  ])("%s is refused", (clauses, message) => expect(refusal(() => reads(clauses))).toContain(message));
});
