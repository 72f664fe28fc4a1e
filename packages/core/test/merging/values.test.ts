/** Exact numbers, rules and patches (I274). */
import { describe, expect, it } from "vitest";
import { KVORUM_PATCH_TYPE, MERGE_PATCH_TYPE, applyPatch, parsePatch, patchRulesProblem } from "../../src/checks.js";
import { mergeRulesProblem, parseJson, printJson, sameJson, type Json, type PatchType } from "../../src/checks.js";
import { addDecimals, compareDecimals, numberOf } from "../../src/merging/values/decimal.js";

const json = (text: string): Json => (parseJson(text) as { value: Json }).value;

describe("numbers", () => {
  it.each([
    "1.50",
    "1.0",
    "-0",
    "-0.0",
    "1e3",
    "1E400",
    "0.0000001",
    "9007199254740993",
    "0.1000000000000000055",
    "12.5",
  ])("%s keeps its digits", (number) => {
    for (const text of [number, `{"a":"1.0","b":[${number},2]}`]) expect(printJson(json(text))).toBe(text);
  });

  it("are equal by their values", () => {
    expect(sameJson(json("[1.50,1e3,-0,1e21,1e-7]"), json("[1.5,1000,0,1e+21,0.0000001]"))).toBe(true);
    expect(sameJson(json("9007199254740993"), json("9007199254740992"))).toBe(false);
  });

  it.each([
    ["0.1", "0.2", "0.3"],
    ["9007199254740991", "2", "9007199254740993"],
    ["-1.25", "1.25", "0"],
    ["-0.5", "1e21", "999999999999999999999.5"],
  ])("%s + %s is %s", (a, b, sum) => {
    expect(String(addDecimals(numberOf(a), numberOf(b)))).toBe(sum);
  });

  it("are ordered exactly", () => {
    const sorted = ["-1e400", "-10.0", "-9.50", "0.0", "1e-400", "9007199254740992", "9007199254740993", "1e400"];
    expect(sorted.toReversed().map(numberOf).sort(compareDecimals).map(String)).toEqual(sorted);
  });
});

it.each([
  [[], "an object"],
  [{ stock: "sum" }, "not a JSON Pointer"],
  [{ "/a~2": "sum" }, "not a JSON Pointer"],
  [{ "/stock": "add" }, 'not "add"'],
  [{ "/lines": { by: "" } }, '{"by":"FIELD"}'],
  [{ [`/${"ä".repeat(1600)}`]: "sum" }, "the limit is 3072"],
])("refuses the rules %#", (rules, words) => {
  expect(mergeRulesProblem(rules)).toContain(words);
});

describe("patches", () => {
  function patched(value: string | undefined, type: PatchType, text: string): string {
    const parsed = parsePatch(type, text);
    const old = value === undefined ? undefined : json(value);
    const result = parsed.ok ? applyPatch(old, parsed.patch) : parsed;
    if (old !== undefined) expect(printJson(old)).toBe(value);
    return result.ok ? printJson(result.value) : result.reason;
  }

  it.each([
    [
      '{"n":1,"at":"a"}',
      '{"increment":{"/n":2},"set":{"/at":null,"/by/name":"Ada"}}',
      '{"n":3,"at":null,"by":{"name":"Ada"}}',
    ],
    ['{"n":1}', '{"increment":{"/n":2},"set":{"/n":10}}', '{"n":12}'],
    ['{"l":[{"id":"a"}]}', '{"set":{"/l/id=a":{"id":"b"},"/l/id=b/n":1}}', '{"l":[{"id":"b","n":1}]}'],
  ])("assigns in %s with %s", (value, patch, result) => {
    expect(patched(value, KVORUM_PATCH_TYPE, patch)).toBe(result);
  });

  it.each([
    ['{"a":"b","c":{"d":1,"e":2}}', '{"a":null,"c":{"d":null,"f":{"g":null}}}', '{"c":{"e":2,"f":{}}}'],
    ['{"a":[1]}', '{"a":[null]}', '{"a":[null]}'],
    ["[1]", '{"__proto__":1.10}', '{"__proto__":1.10}'],
    ['{"a":1}', "null", "null"],
  ])("merges %s and %s", (value, patch, result) => {
    expect(patched(value, MERGE_PATCH_TYPE, patch)).toBe(result);
  });

  it.each([
    [undefined, '{"increment":{"/a/n":2,"/a/m":0.1},"remove":{"/t":[1]}}', '{"a":{"n":2,"m":0.1}}'],
    ['{"t":["a","b"]}', '{"add":{"/t":["a","c","c"]},"remove":{"/t":["b"]}}', '{"t":["a","c"]}'],
    ['[{"sku":"pen","n":1}]', '{"increment":{"/sku=pen/n":1,"/0/n":1}}', '[{"sku":"pen","n":3}]'],
    ["{}", '{"increment":{"/__proto__/n":1}}', '{"__proto__":{"n":1}}'],
    ['{"n":"1"}', '{"increment":{"/n":1}}', '"/n" is a string, not a number'],
    ['{"n":null}', '{"add":{"/n/t":[1]}}', '"/n" is null, not an object'],
    ["{}", '{"increment":{"/n":"1"}}', "needs a number"],
    ["{}", '{"increment":{"/n":1e999999}}', "too many digits"],
    ["{}", '{"add":{"t":[1]}}', "JSON Pointer"],
    ["{}", '{"append":{}}', 'has "append"'],
    ["{}", "{", "the patch is not JSON"],
  ])("applies to %s the patch %s", (value, patch, result) => {
    expect(patched(value, KVORUM_PATCH_TYPE, patch)).toContain(result);
  });

  it("names the rule that a patch needs", () => {
    const parsed = parsePatch(KVORUM_PATCH_TYPE, '{"increment":{"/a/n":1}}');
    if (!parsed.ok) throw new Error(parsed.reason);
    expect(patchRulesProblem(parsed.patch, { "/*/n": "sum" }, "b")).toBeUndefined();
    expect(patchRulesProblem(parsed.patch, { "/*/n": "sum", "/a/n": "max" }, "b")).toContain('"sum" at "/a/n"');
  });
});

it.each(["\n", "\r\n"])("a value is printed with the indentation and the line ends of its model: %j", (end) => {
  const layout = (value: unknown): string => JSON.stringify(value, null, 2).replaceAll("\n", end);
  expect(printJson({ a: [1, 2], b: true }, layout({ a: [] }))).toBe(layout({ a: [1, 2], b: true }));
});
