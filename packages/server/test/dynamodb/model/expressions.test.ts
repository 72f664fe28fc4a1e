import { describe, expect, test } from "vitest";
import { holds } from "../../../src/dynamodb/model/expressions/evaluate.js";
import { keyRangeOf } from "../../../src/dynamodb/model/expressions/key-condition.js";
import { project } from "../../../src/dynamodb/model/expressions/project.js";
import { type Expressions, readExpressions } from "../../../src/dynamodb/model/expressions/read.js";
import { RESERVED_WORDS } from "../../../src/dynamodb/model/expressions/reserved-words.js";
import { applyUpdate } from "../../../src/dynamodb/model/expressions/update.js";
import type { KeySchema } from "../../../src/dynamodb/model/values/keys.js";
import { bytes, itemOf, refusal, set, valueOf } from "./plain.js";

const KINDS = { Condition: "condition", Update: "update", Projection: "projection", KeyCondition: "query" } as const;

/** `:0` stands for the first of the values. The trees go through JSON, as on their way to another node. */
function parse(kind: keyof typeof KINDS, source: string, values: unknown[] = []): Expressions {
  const given = Object.fromEntries(values.map((value, at) => [`:${at}`, valueOf(value)]));
  const request = { [`${kind}Expression`]: source, ...(values.length > 0 && { ExpressionAttributeValues: given }) };
  return JSON.parse(JSON.stringify(readExpressions(request, KINDS[kind]))) as Expressions;
}

describe("conditions", () => {
  const item = itemOf({ s: "a😀", n: 10, b: bytes(1, 2, 3), z: null, ns: set(1, 2), l: [1, { x: "y" }], m: { k: 10 } });

  test.each<[string, unknown[], boolean]>([
    ["n > :0", [9], true],
    ["n > :0", ["9"], false],
    ["n <= :0", ["9"], false],
    ["n <> :0", ["10"], true],
    ["gone <> :0", [1], true],
    ["gone = away", [], false],
    ["gone <> away", [], true],
    ["n = m.k", [], true],
    ["s > :0", ["a\uFFFF"], true],
    ["(n) between :0 and (:1)", [10, 10], true],
    ["n IN (gone, :0, :1)", ["10", 10], true],
    ["gone IN (away, :0)", [1], false],
    ["attribute_exists (z) AND attribute_not_exists(l[2]) AND attribute_not_exists(toString)", [], true],
    ["attribute_type(z, :0)", ["NULL"], true],
    ["begins_with(b, :0) AND contains(b, :1)", [bytes(1), bytes(2, 3)], true],
    ["contains(ns, :0) AND contains(l, :1)", [2, { x: "y" }], true],
    ["contains(ns, :0)", ["2"], false],
    ["size(s) = :0 AND size(b) = :0 AND size(l) > size(m)", [3], true],
    ["size(n) >= :0", [0], false],
    ["NOT n = :0 AND n = :1", [1, 2], false],
    ["n = :0 OR n = :1 AND n = :1", [10, 2], true],
    ["((n = :0) OR n = :1) AND (n = :1)", [10, 2], false],
  ])("%s with %j is %s", (source, values, expected) => {
    expect(holds(parse("Condition", source, values).condition!, item)).toBe(expected);
  });

  test.each<[string, unknown[], string]>([
    ["", [], "The expression can not be empty;"],
    ["a = = b", [], 'Syntax error; token: "=", near: "= = b"'],
    ["a", [], 'Syntax error; token: "<EOF>", near: "a"'],
    ["\t= a = b", [], 'token: "=", near: "\t= a"'],
    [" a = b OR  ", [], 'token: "<EOF>", near: "OR  "'],
    ["(a) AND b = c", [], 'Syntax error; token: "AND"'],
    ["_a = b", [], 'Syntax error; token: "_", near: "_a"'],
    ["a.Name = :9", [], "reserved keyword: Name"],
    ["((a = b))", [], "redundant parentheses"],
    ["#a = b", [], "is not defined; attribute name: #a"],
    ["a = :9 AND begins_with(b, :0)", [1], "is not defined; attribute value: :9"],
    ["begins_with(b, :0) AND a = :9", [1], "begins_with, operand type: N"],
    ["SIZE(a) = b", [], "Invalid function name; function: SIZE"],
    ["size(a)", [], "not allowed to be used this way in an expression; function: size"],
    ["contains(a, b) = c", [], "not allowed to be used this way in an expression; function: contains"],
    ["(a = b) = c", [], "not allowed to be used this way"],
    ["if_not_exists(a, b) = c", [], "not allowed in a condition expression"],
    ["contains(a)", [], "number of operands: 1"],
    ["attribute_exists(:0)", [1], "requires a document path"],
    ["a[1] = a[1]", [], "operator: =, first operand: [a, [1]]"],
    ["begins_with(a, :0)", [1], "begins_with, operand type: N"],
    ["a < :0", [true], "<, operand type: BOOL"],
    ["attribute_type(a, :0)", ["STRING"], "Invalid attribute type name found"],
    ["a BETWEEN :0 AND :1", [10, 9], "upper bound to be greater than or equal to lower bound"],
    ["a BETWEEN :0 AND :1", [1, "2"], "same data type"],
  ])("%j is refused", (source, values, message) => {
    const found = refusal(() => parse("Condition", source, values));
    expect(found).toMatch(/^Invalid ConditionExpression: /);
    expect(found).toContain(message);
  });
});

describe("I459: an update means the item as it was", () => {
  const before = { a: 1, b: 2, l: [0, 1, 2], m: { x: 1 }, ss: set("p", "q") };
  const updated = (source: string, values: unknown[], plain: object = before): unknown => {
    const item = itemOf(plain);
    const result = applyUpdate(parse("Update", source, values).update!, item);
    expect(item).toEqual(itemOf(plain));
    return result;
  };

  test.each<[string, unknown[], object]>([
    ["SET a = b, b = a", [], { a: 2, b: 1 }],
    ["REMOVE l[0], l[1], gone, m.gone, l[7]", [], { l: [2] }],
    ["SET l[9] = :0, l[5] = :1, l[1] = l[0] REMOVE l[0]", [9, 5], { l: [0, 2, 5, 9] }],
    ["set m.y = (a - :0), c = if_not_exists(c, b) + a", [0.5], { m: { x: 1, y: 0.5 }, c: 3 }],
    ["SET l = list_append(:0, list_append(l, l))", [[7]], { l: [7, 0, 1, 2, 0, 1, 2] }],
    ["ADD a :0, c :0, ss :1", [5, set("a", "p")], { a: 6, c: 5, ss: set("a", "p", "q") }],
    ["DELETE ss :0, gone :0", [set("p", "z")], { ss: set("q") }],
  ])("%s", (source, values, changed) => expect(updated(source, values)).toEqual(itemOf({ ...before, ...changed })));

  test("an emptied set disappears", () => expect(updated("DELETE s :0", [set(1)], { s: set(1) })).toEqual({}));

  test.each<[string, unknown[], string]>([
    ["SET a = b SET c = b", [], 'The "SET" section can only be used once'],
    ["SET m = a REMOVE m.x", [], "overlap with each other"],
    ["REMOVE m.x, m[0]", [], "conflict with each other"],
    ["SET a = a + b + b", [], 'Syntax error; token: "+"'],
    ["SET a = size(l)", [], "not allowed in an update expression"],
    ["SET a = a + :0", ["1"], "operator or function: +, operand type: S"],
    ["ADD l :0", [[1]], "operator: ADD, operand type: LIST"],
    ["DELETE a :0", [1], "operator: DELETE, operand type: NUMBER"],
    ["SET gone.x = a", [], "invalid for update"],
    ["REMOVE m[0]", [], "invalid for update"],
    ["SET a = gone", [], "does not exist in the item"],
    ["SET a = list_append(l, m)", [], "incorrect data type"],
    ["ADD ss :0", [set(1)], "incorrect data type"],
  ])("%s is refused", (source, values, message) => expect(refusal(() => updated(source, values))).toContain(message));

  test("it cannot nest an item too deeply", () => {
    const deep = Array.from({ length: 31 }).reduce<unknown>((inner) => [inner], 1);
    updated("SET a = :0", [deep]);
    expect(refusal(() => updated("SET m.x = :0", [deep]))).toBe("Nesting Levels have exceeded supported limits");
  });

  test("a placeholder is one name, which may have dots or be __proto__", () => {
    const request = { UpdateExpression: "SET #a = #b", ExpressionAttributeNames: { "#a": "__proto__", "#b": "x.y" } };
    const item = applyUpdate(readExpressions(request, "update").update!, itemOf({ "x.y": 1 }));
    expect(JSON.stringify(item)).toBe('{"x.y":{"N":"1"},"__proto__":{"N":"1"}}');
  });
});

test("a projection keeps the shape, and closes up lists in the order of their indexes", () => {
  const item = itemOf({ id: 1, l: [0, { x: 1, y: 2 }, 2], m: { x: 1 } });
  const projected = (source: string): unknown => project(parse("Projection", source).projection!, item);
  expect(projected("l[2], l[1].y, l[9], m.gone")).toEqual(itemOf({ l: [{ y: 2 }, 2] }));
  expect(projected("gone, id[0]")).toEqual({});
  expect(refusal(() => projected("id, id"))).toContain("overlap");
});

describe("key conditions", () => {
  const numbers = (...names: string[]): KeySchema["hash"] => names.map((name) => ({ name, type: "N" }));
  const table = { hash: numbers("p"), range: numbers("s") };
  const index = { hash: numbers("p", "q"), range: numbers("s", "t", "u") };
  const rangeOf = (source: string, schema: KeySchema, values: unknown[] = [1]): unknown =>
    keyRangeOf(parse("KeyCondition", source, values).keyCondition!, schema);

  test("may come in any order, with the value on the left", () => {
    const one = { N: "1" };
    const two = { N: "2" };
    expect(rangeOf("(:1 < t) AND q = :1 AND s = :0 AND :0 = p", index, [1, 2])).toEqual({
      hash: [one, two],
      equal: [one],
      last: { name: "t", operator: ">", values: [two] },
    });
  });

  test.each<[string, KeySchema, string]>([
    ["p = :0 OR s = :0", table, "Invalid operator used in KeyConditionExpression: OR"],
    ["p = :0 AND s <> :0", table, "Invalid operator used in KeyConditionExpression: <>"],
    ["p.x = :0", table, "nested attributes"],
    ["p = :0 AND s > :0 AND s < :0", table, "one condition per key"],
    ["s = :0", table, "missed key schema element: p"],
    ["p = :0 AND x = :0", table, "missed key schema element: s"],
    ["p > :0", table, "not supported"],
    ["p = :0", { hash: [{ name: "p", type: "S" }], range: [] }, "does not match schema type"],
    ["p = :0 AND s = :0", index, "missed key schema element: q"],
    ["p = :0 AND q = :0 AND t = :0", index, "RANGE key attributes s must have equality conditions"],
    ["p = :0 AND q = :0 AND s > :0 AND t = :0", index, "a condition is present on key attribute t"],
  ])("%s is refused", (source, schema, message) => expect(refusal(() => rangeOf(source, schema))).toContain(message));
});

describe("a request", () => {
  const one = { N: "1" };

  test.each<[Parameters<typeof readExpressions>[0], string]>([
    [{ ExpressionAttributeNames: { "#a": "a" } }, "can only be specified when using expressions"],
    [{ UpdateExpression: "REMOVE a", ExpressionAttributeValues: {} }, "ExpressionAttributeValues must not be empty"],
    [{ UpdateExpression: "REMOVE a", ExpressionAttributeNames: { a: "a" } }, 'invalid key: Syntax error; key: "a"'],
    [{ UpdateExpression: "REMOVE a", ExpressionAttributeNames: { "#a": "a" } }, "unused in expressions: keys: {#a}"],
    [{ UpdateExpression: "REMOVE a", ExpressionAttributeValues: { ":v": {} } }, "supported datatypes for key :v"],
    [{ UpdateExpression: "REMOVE a", Expected: {} }, "Non-expression parameters: {Expected}"],
    [{ Expected: { a: { Exists: true } } }, "Value must be provided when Exists is true for Attribute: a"],
    [{ Expected: { a: { ComparisonOperator: "BETWEEN", Value: one } } }, "Invalid number of argument(s)"],
    [{ Expected: { a: { Exists: false } }, ConditionalOperator: "OR" }, "two or more elements"],
    [{ AttributeUpdates: { a: { Action: "ADD" } } }, "Only DELETE action is allowed"],
  ])("%j is refused", (request, message) =>
    expect(refusal(() => readExpressions(request, "update"))).toContain(message),
  );

  test.each([
    [0, "Empty attribute name"],
    [65_536, "Attribute name is too large, must be less than 65536 bytes"],
  ])("is told which placeholder has a name of %i bytes", (length, problem) => {
    const request = { UpdateExpression: "REMOVE #a", ExpressionAttributeNames: { "#a": "x".repeat(length) } };
    const message = `ExpressionAttributeNames contains invalid value: ${problem} for key #a`;
    expect(refusal(() => readExpressions(request, "update"))).toBe(message);
  });

  test("with older parameters has literal names", () => {
    const { condition, update } = readExpressions(
      {
        Expected: { "a.b": { Value: one }, gone: { ComparisonOperator: "NOT_CONTAINS", Value: one } },
        ConditionalOperator: "OR",
        AttributeUpdates: { "a.b": { Action: "DELETE" }, list: { Action: "ADD", Value: { L: [one] } } },
      },
      "update",
    );
    expect([holds(condition!, itemOf({ "a.b": 1 })), holds(condition!, itemOf({ a: { b: 1 } }))]).toEqual([
      true,
      false,
    ]);
    expect(applyUpdate(update!, itemOf({ "a.b": 1, list: [0] }))).toEqual(itemOf({ list: [0, 1] }));
  });

  test("may not use any of the 573 reserved words", () => {
    expect(RESERVED_WORDS.size).toBe(573);
    for (const word of RESERVED_WORDS) refusal(() => parse("Projection", `a.${word.toLowerCase()}`));
  });
});

describe("I461: an expression beyond a limit is refused", () => {
  const times = (count: number, text: string, between = ""): string => Array(count).fill(text).join(between);

  test.each<[string, (over: number) => string, string]>([
    ["bytes", (over) => "a = :0".padEnd(4096 + over), "expression size: 4097"],
    ["operators", (over) => `${times(299 + over, "NOT ")}a = :0`, "operator count: 301"],
    ["operands of IN", (over) => `a IN (${times(100 + over, ":0", ",")})`, "number of operands: 101"],
    ["levels", (over) => `${times(32 + over, "a", ".")} = :0`, "nesting levels: 33"],
    ["parentheses", (over) => `${times(149 + over * 1_500, "(")}a=:0${times(149, " OR a=:0)")}`, "Syntax error"],
  ])("%s", (_, source, message) => {
    parse("Condition", source(0), [1]);
    expect(refusal(() => parse("Condition", source(1), [1]))).toContain(message);
  });

  test("only a condition or a filter is told its size", () => {
    for (const kind of ["Update", "Projection", "KeyCondition"] as const)
      expect(refusal(() => parse(kind, "a".repeat(4097)))).toMatch(/maximum allowed size;$/);
  });

  test("a wrong operand comes before the number of operators", () => {
    expect(refusal(() => parse("Condition", `${times(300, "NOT ")}a = :0`))).toContain("not defined");
  });

  test("substitutions, counted for each use", () => {
    expect(refusal(() => parse("Condition", `a IN (${times(9, ":0", ",")})`, ["x".repeat(300_000)]))).toContain("2 MB");
  });

  test("a list that an update multiplies", () => {
    const doubled = Array.from({ length: 8 }).reduce<string>((inner) => `list_append(${inner},${inner})`, "l");
    const item = itemOf({ l: Array(10_000).fill(null) });
    expect(refusal(() => applyUpdate(parse("Update", `SET l = ${doubled}`).update!, item))).toContain("Item size");
  });
});
