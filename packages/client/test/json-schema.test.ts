/** The validator of buckets' schemas (decision 126). packages/client/test/typed/bucket-schema.test.ts has it in a node. */
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { Rng } from "../../core/src/base/rng.js";
import { enforcedText, schemaIn, storedText } from "../../core/src/node/api/schema-setting.js";
import { Pattern } from "../src/values/json-schema/pattern.js";
import { judge, schemaValidator } from "../src/values/json-schema/validator.js";

const problemOf = (schema: object) => schemaValidator.problemOf(JSON.stringify(schema));
const issuesOf = (schema: object, value: unknown) =>
  schemaValidator
    .violationsOf(JSON.stringify(schema), JSON.stringify(value))
    .map(({ path, message }) => `${path} ${message}`);

describe("a pattern", () => {
  test("matches what JavaScript's engine does, in 1,000 random cases", () => {
    const rng = new Rng(1);
    const atom = (depth: number): string => {
      const kind = rng.pick(depth > 2 ? ["plain"] : ["plain", "plain", "group", "look", "edge"]);
      if (kind === "edge") return rng.pick(["^", "$", "\\b", "\\B"]);
      if (kind === "look") return `(?${rng.pick(["=", "!", "<=", "<!"])}${either(depth + 1)})`;
      const body =
        kind === "group" ? `(${either(depth + 1)})` : rng.pick(["a", "b", ".", "[^a]", "\\d", "😀", "\\p{L}"]);
      return body + rng.pick(["", "", "*", "+?", "?", "{2}", "{1,2}"]);
    };
    const some = (make: () => string) => Array.from({ length: rng.pick([1, 2, 3]) }, make);
    const either = (depth: number): string =>
      some(() => some(() => atom(depth)).join(""))
        .slice(0, 2)
        .join("|");
    for (let count = 0; count < 1_000; count++) {
      const source = either(1);
      const pattern = new Pattern(source);
      // The prefix keeps V8 from beginning a match between the two halves of a surrogate pair.
      const native = new RegExp(`^[^]*?(?:${source})`, "u");
      for (const text of some(() => some(() => rng.pick(["a", "ab", "1", " ", "é", "\n", "😀", ""])).join("")))
        expect(
          pattern.test(text, () => {}),
          `${source} on ${text}`,
        ).toBe(native.test(text));
    }
  });

  test.each([
    [String.raw`^[\w-.\_]+\@\p{Lu}$`, "a-._@É", "a,@É"],
    [String.raw`\A{\w+}]\Z`, "{a}]", "{a}]Z"],
    [String.raw`^\#.\\A$`, "#😀\\A", "#😀"],
  ])("I2830: %s keeps its meaning", (pattern, good, bad) => {
    expect([problemOf({ pattern }), issuesOf({ pattern }, good)]).toEqual([undefined, []]);
    expect(issuesOf({ pattern }, bad)).toEqual([` must match pattern "${pattern}"`]);
  });

  test("matches in a text that has more sets of states than are cached", () => {
    const rng = new Rng(1);
    const text = Array.from({ length: 30_000 }, () => rng.pick(["a", "b"])).join("");
    const pattern = new Pattern("a[ab]{20}c");
    const ends = ["a", "b"].map((first) => pattern.test(`${text}${first}${"b".repeat(20)}c`, () => {}));
    expect(ends).toEqual([true, false]);
  });
});

test.each<[z.ZodType, unknown, unknown]>([
  [z.email(), "ada@example.com", "a..b@example.com"],
  [z.url(), "https://example.com/a", "example"],
  [z.uuid(), crypto.randomUUID(), "1-2"],
  [z.iso.datetime(), "2027-01-05T10:00:00Z", "2027-02-30T10:00:00Z"],
  [z.iso.time(), "10:00", "25:00"],
  [z.iso.duration(), "P1DT2H", "P"],
  [z.hostname(), "example.com", "-a"],
  [z.ipv6(), "::1", ":::"],
  [z.base64(), "YQ==", "Y"],
  [z.nanoid(), "V1StGXR8_Z5jdHi6B-myT", "x"],
  [z.string().startsWith("a"), "ab", "b"],
  [z.number().multipleOf(0.01), 19.99, 0.001],
  [z.int().positive().default(1), 2, 1.5],
  [z.tuple([z.string(), z.number()]), ["a", 1], [1, 1]],
  [z.record(z.string().max(2), z.boolean()).readonly(), { ab: true }, { abc: true }],
  [z.discriminatedUnion("k", [z.object({ k: z.literal(1) }), z.object({ k: z.literal(2) })]), { k: 2 }, { k: 3 }],
  [z.json().describe("any"), { a: [[1]] }, undefined],
])("Zod's schema %# works as it is", (field, good, bad) => {
  const schema = z.toJSONSchema(z.object({ field }), { io: "input" });
  expect([problemOf(schema), issuesOf(schema, { field: good })]).toEqual([undefined, []]);
  expect(issuesOf(schema, { field: bad })[0]).toMatch(/^\/field/);
});

test("an issue names the field, also inside an optional object", () => {
  const address = {
    type: "object",
    required: ["a/b"],
    properties: { zip: { enum: [1, 2] } },
    additionalProperties: false,
  };
  const schema = {
    properties: { address: { anyOf: [{ $ref: "#/$defs/A" }, { type: "null" }] } },
    $defs: { A: address },
  };
  expect(issuesOf(schema, { address: { zip: 3, x: 1 } })).toEqual([
    "/address/a~1b is required",
    "/address/zip must be 1 or 2",
    "/address/x is not a field of the schema",
  ]);
});

test.each([
  [{ properties: { a: { minLenght: 1 } } }, '"minLenght" at #/properties/a'],
  [{ unevaluatedProperties: false }, '"unevaluatedProperties"'],
  [{ format: "credit-card" }, '"credit-card"'],
  [{ $ref: "https://example.com/a.json" }, '"$ref"'],
  [{ $ref: "#/$defs/none" }, "#/$defs/none"],
  [{ $ref: "#" }, "circle"],
  [{ properties: { a: { anyOf: [{ type: "null" }, { $ref: "#/properties/a" }] } } }, "circle"],
  [{ $ref: "A", $defs: { a: { $id: "A" }, b: { $id: "A", type: "null" } } }, '"$ref"'],
  [{ $schema: "https://example.com/dialect" }, '"$schema"'],
  [{ additionalItems: false }, '"additionalItems"'],
  ...["\\h", "\\pL", "\\p{Greek}", "\\x{41}", "[[:alpha:]]", "[]a]", "a{,3}", "(?i)a"].map(
    (pattern) => [{ pattern }, '"pattern" at #'] as const,
  ),
  [{ allOf: Array.from({ length: 30 }, (_, at) => ({ pattern: `${at}a{9000}` })) }, "repeats too much"],
  [{ pattern: "(a)\\1" }, "\\1 is not supported"],
  [{ pattern: "((a{99}){99}){99}" }, "repeats too much"],
  [{ pattern: "(" }, '"pattern"'],
  [{ type: "text" }, "#/type"],
  [{ minimum: "1" }, "#/minimum"],
])("I1785: the schema %j is refused by name", (schema, text) => {
  expect(problemOf(schema)).toContain(text);
});

test.each<[object, unknown, unknown]>([
  [{ items: { $ref: "#/$defs/a~1b%20c" }, $defs: { "a/b c": { type: "null" } } }, [null], [1]],
  [{ items: { $ref: "#/$defs/a/items" }, $defs: { a: { items: { type: "null" } } } }, [null], [1]],
  [{ items: { $ref: "#leaf" }, $defs: { a: { $anchor: "leaf", type: "null" } } }, [null], [1]],
  [{ items: { $id: "inner", type: "array", maxItems: 1, items: { $ref: "#" } } }, [[], [[]]], [[[[], []]]]],
  [
    { prefixItems: ["null", "string"].map((type) => ({ $ref: "Node", $defs: { Node: { $id: "Node", type } } })) },
    [null, "a"],
    [null, null],
  ],
  [{ items: [{ type: "null" }], additionalItems: { type: "string" } }, [null, "a"], [null, null]],
  [{ contains: { const: 1 }, minContains: 0, maxContains: 1 }, [], [1, 1]],
  [{ enum: [{ a: [1], b: 2 }, "1"] }, { b: 2, a: [1] }, 1],
  [{ uniqueItems: true }, [[], {}, "[", ["a,b"], ["a", "b"], [[]]], [{ a: [1] }, { a: [1] }]],
  [{ maxLength: 1 }, "😀", "ab"],
  [{ required: ["constructor"], properties: { toString: false } }, { constructor: 1 }, {}],
  [{ patternProperties: { "^a": { type: "null" } }, additionalProperties: { const: 1 } }, { a: null, b: 1 }, { a: 1 }],
  [{ dependentRequired: { a: ["b"] }, dependentSchemas: { a: { maxProperties: 2 } } }, { a: 1, b: 1 }, { a: 1 }],
  // oxlint-disable-next-line unicorn/no-thenable -- it is a keyword of JSON Schema
  [{ if: { type: "string" }, then: { minLength: 1 }, else: { type: "null" } }, "a", 1],
  [{ oneOf: [{ properties: { k: { const: 1 } } }, { properties: { k: { const: 2 } } }] }, { k: 1 }, {}],
  [{ anyOf: [{ const: 1 }, { const: 2 }, { type: "string" }] }, "a", 3],
  [{ format: "email" }, '"a b"@[IPv6:::1]', "a b@example.com"],
])("I2830: the schema %j tells two values apart", (schema, good, bad) => {
  expect([problemOf(schema), issuesOf(schema, good)]).toEqual([undefined, []]);
  expect(issuesOf(schema, bad)).not.toEqual([]);
});

describe("I2833: a schema that release 0.7 has stored", () => {
  const takes = (stored: string, json: string): boolean =>
    schemaValidator.violationsOf(enforcedText(schemaIn(stored) ?? {}), json).length === 0;

  test.each([
    [{ pattern: "^\\h+$" }, '"hh"', '" "'],
    [{ type: "null", $defs: { unused: { $ref: "#/$defs/none" } } }, "null", "1"],
    [{ type: "object", properties: { a: { $ref: "#/properties/a" } } }, "{}", '{"a":1}'],
    [{ $schema: "https://example.com/dialect", type: "null" }, "null", "1"],
  ])("is enforced and can be restored, although %j cannot be set any more", (schema, good, bad) => {
    const text = JSON.stringify(schema);
    expect([problemOf(schema), schemaValidator.problemOf(text, true)]).toEqual([expect.any(String), undefined]);
    expect([takes(text, good), takes(text, bad)]).toEqual([true, false]);
  });

  test("still takes the integer that it has rounded, also after it was stored again", () => {
    const old = '{"const":1152921504606847000}';
    const verdicts = [old, storedText(schemaIn(old) ?? {}), storedText(JSON.parse(old))].map((stored) =>
      ["1152921504606846977", "1"].map((json) => takes(stored, json)),
    );
    expect(verdicts).toEqual([
      [true, false],
      [true, false],
      [false, false],
    ]);
  });
});

test.each([
  [{ properties: { items: { items: [true] } } }, "items"],
  [{ anyOf: [{ $id: "A" }] }, "$id"],
  [{ not: { items: { $ref: "#/not" } } }, "$ref"],
  [{ patternProperties: { "(?<!a)b": true } }, "patternProperties"],
  [{ $id: "A", properties: { $anchor: { items: { $ref: "#" }, const: { items: [] }, pattern: "\\_" } } }, undefined],
])("I2833: in %j, release 0.7 cannot read %s", (schema, keyword) => {
  expect([problemOf(schema), schemaValidator.unknownToRelease07(JSON.stringify(schema))]).toEqual([undefined, keyword]);
});

describe("I1785: ten times the value takes ten times the steps", () => {
  const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
  const nested = (depth: number, leaf: unknown): unknown => (depth === 0 ? leaf : [nested(depth - 1, leaf), depth]);
  const list = { items: { $ref: "#" } };
  const doubling = times(40, (at) => [at, { allOf: times(2, () => ({ $ref: `#/$defs/${at + 1}` })) }]);

  test.each<[string, object, (size: number) => unknown, isValid: boolean]>([
    ["a pattern that would backtrack", { pattern: "^(a+)+$" }, (size) => `${"a".repeat(size * 500)}!`, false],
    ["a lookahead at each character", { pattern: "^((?=a*$)a)*$" }, (size) => "a".repeat(size * 500), true],
    ["a pattern with many paths", { pattern: "[a-z]{1,200}@" }, (size) => `${"a".repeat(size * 5_000)}@`, true],
    ["unique elements", { uniqueItems: true }, (size) => times(size * 100, (at) => ({ id: 10_000 + at })), true],
    ["unique elements at each level", { uniqueItems: true, ...list }, (size) => nested(size, 0), true],
    ["a violation in each element", { items: { required: ["a"] } }, (size) => times(size * 100, () => ({})), false],
    ["work that doubles at each level", { allOf: [list, list] }, (size) => nested(size, 0), true],
    [
      "a violation below unions without a tag",
      { anyOf: [...times(6, (at) => ({ type: "array", ...list, maxItems: 2 + at })), { type: "number" }] },
      (size) => nested(size, "a"),
      false,
    ],
    [
      "references that double",
      { items: { $ref: "#/$defs/0" }, $defs: { ...Object.fromEntries(doubling), 40: { type: "number" } } },
      (size) => times(size, (at) => at),
      true,
    ],
    [
      "a union of 500 constants",
      { items: { oneOf: times(500, (at) => ({ const: at })) } },
      (size) => times(size * 500, () => 499),
      true,
    ],
  ])("for %s", (_, schema, valueOf, isValid) => {
    // The first check also builds the automata of patterns.
    const [, small, large] = [20, 20, 200].map((size) => judge(JSON.stringify(schema), JSON.stringify(valueOf(size))));
    expect(large?.violations.length === 0).toBe(isValid);
    expect(large?.violations.filter(({ kind }) => kind === undefined)).toEqual([]);
    expect(large?.steps).toBeLessThan(12 * (small?.steps ?? 0));
  });

  test("or the value is refused, if the schema tests each part hundreds of times", () => {
    const schema = { items: { allOf: times(500, (at) => ({ minimum: -at })) } };
    const ones = times(5_000, () => 1);
    expect(issuesOf(schema, ones)).toEqual([" takes too many steps to check against the schema"]);
  });

  test("and if listing the violations takes too many, some are reported, and no edit may keep them", () => {
    const schema = { items: { $ref: "#/$defs/A" }, $defs: { A: { required: times(100, String) } } };
    const { violations } = judge(JSON.stringify(schema), JSON.stringify(times(2_000, () => ({}))));
    expect([violations.length, violations[0]]).toEqual([100, { path: "/0/0", message: "is required" }]);
  });
});
