/** The validator of buckets' schemas (decision 113). packages/client/test/typed/bucket-schema.test.ts has it in a node. */
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { Rng } from "../../core/src/base/rng.js";
import { Pattern } from "../src/values/json-schema/pattern.js";
import { schemaValidator } from "../src/values/json-schema/validator.js";

const problemOf = (schema: object) => schemaValidator.problemOf(JSON.stringify(schema));
const issuesOf = (schema: object, value: unknown) =>
  schemaValidator
    .violationsOf(JSON.stringify(schema), JSON.stringify(value))
    .map(({ path, message }) => `${path} ${message}`);

describe("a pattern", () => {
  test("matches what JavaScript's engine does, in 2,000 random cases", () => {
    const rng = new Rng(1);
    const atom = (depth: number): string => {
      const kind = rng.pick(depth > 2 ? ["plain"] : ["plain", "plain", "group", "look", "edge"]);
      if (kind === "edge") return rng.pick(["^", "$", "\\b"]);
      if (kind === "look") return `(?${rng.pick(["=", "!"])}${either(depth + 1)})`;
      const body =
        kind === "group" ? `(${either(depth + 1)})` : rng.pick(["a", "b", ".", "[^a]", "\\d", "😀", "\\p{L}"]);
      return body + rng.pick(["", "", "*", "+?", "?", "{2}", "{1,2}"]);
    };
    const some = (make: () => string) => Array.from({ length: rng.pick([1, 2, 3]) }, make);
    const either = (depth: number): string =>
      some(() => some(() => atom(depth)).join(""))
        .slice(0, 2)
        .join("|");
    for (let count = 0; count < 2_000; count++) {
      const source = either(1);
      const text = some(() => rng.pick(["a", "ab", "1", " ", "é", "\n", ""])).join("");
      expect(new Pattern(source, () => {}).test(text), `${source} on ${text}`).toBe(new RegExp(source, "u").test(text));
    }
    expect(new Pattern("^.😀$", () => {}).test("😀😀")).toBe(true);
  });

  test("I1785: takes ten times the steps for ten times the text, although it would backtrack", () => {
    const stepsFor = (length: number): number => {
      let steps = 0;
      expect(new Pattern("^(a+)+$", (more) => (steps += more)).test(`${"a".repeat(length)}!`)).toBe(false);
      return steps;
    };
    expect(stepsFor(10_000) / stepsFor(1_000)).toBeCloseTo(10, 1);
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
    "/address/x is not a field of the schema",
    "/address/zip must be 1 or 2",
  ]);
});

test.each([
  [{ properties: { a: { minLenght: 1 } } }, '"minLenght" at #/properties/a'],
  [{ unevaluatedProperties: false }, '"unevaluatedProperties"'],
  [{ format: "credit-card" }, '"credit-card"'],
  [{ $ref: "https://example.com/a.json" }, '"$ref"'],
  [{ $ref: "#/$defs/none" }, "#/$defs/none"],
  [{ $ref: "#" }, "circle"],
  [{ pattern: "(a)\\1" }, "\\1 is not supported"],
  [{ pattern: "((a{99}){99}){99}" }, "repeats too much"],
  [{ pattern: "(" }, '"pattern"'],
  [{ type: "text" }, "#/type"],
  [{ minimum: "1" }, "#/minimum"],
])("I1785: the schema %j is refused by name", (schema, text) => {
  expect(problemOf(schema)).toContain(text);
});

describe("I1785: a check ends", () => {
  const TOO_COSTLY = [" takes too many steps to check against the schema"];

  test("with its result for 100,000 unique elements, and for as many errors", () => {
    const many = Array.from({ length: 100_000 }, (_, id) => ({ id }));
    expect(issuesOf({ uniqueItems: true }, many)).toEqual([]);
    expect(issuesOf({ uniqueItems: true }, [...many, { id: 5 }])).toEqual([" must not have equal elements"]);
    const schema = { items: { $ref: "#/$defs/A" }, $defs: { A: { required: ["name"] } } };
    expect(issuesOf(schema, many)[0]).toBe("/0/name is required");
  });

  test("with a refusal if the schema doubles the work at each level of the value", () => {
    const schema = { allOf: [{ items: { $ref: "#" } }, { items: { $ref: "#" } }] };
    expect(issuesOf(schema, JSON.parse("[".repeat(100) + "]".repeat(100)))).toEqual(TOO_COSTLY);
  });

  test("with a refusal if a pattern looks ahead to the end at each character", () => {
    expect(issuesOf({ pattern: "^((?=a*$)a)*$" }, "a".repeat(100_000))).toEqual(TOO_COSTLY);
  });
});
