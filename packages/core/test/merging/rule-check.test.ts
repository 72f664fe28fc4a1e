/** Which merge rules are reported as not applying to a value, and how much is checked (I1480, I1481). */
import { expect, test } from "vitest";
import type { TextCodec } from "../../src/base/bytes.js";
import type { MergeRules } from "../../src/merging/values/rules.js";
import { RuleCheck } from "../../src/merging/write/rule-check.js";

const text = { decode: (bytes, from, end) => Buffer.from(bytes.subarray(from, end)).toString() } as TextCodec;
const written = (value: unknown) => ({ value: Buffer.from(JSON.stringify(value)), contentType: "application/json" });
const textsOf = (merge: MergeRules, version: ReturnType<typeof written>, conflicts?: "lww"): string[] =>
  new RuleCheck(text).warnings("b", { merge, conflicts }, () => version).map((warning) => warning.text);

const VOTES = { "/o/*/v": "sum" } as const;
const BY = { "/o": { by: "name" } } as const;

test.each<[string, MergeRules, unknown, RegExp]>([
  ["no ids", VOTES, [{ v: 0 }], /sum for "\/o\/\*\/v" in the bucket b does not apply: .* at \/o .* add ids/],
  ["one id is missing", VOTES, [{ id: 1, v: 0 }, { v: 0 }], /add ids/],
  ["repeated ids", VOTES, [{ id: 1, v: 0 }, { id: 1 }], /add ids/],
  ["ids that are objects", VOTES, [{ id: {}, v: 0 }], /add ids/],
  ["an outer array without ids", { "/o/*/l/*/v": "max" }, [{ l: [{ id: 1, v: 0 }] }], /at \/o have/],
  ["an inner array without ids", { "/o/*/l/*/v": "newest" }, [{ id: 1, l: [{ v: 0 }] }], /at \/o\/\*\/l have/],
  ["an array of counters", { "/o/*": "sum" }, [0, 0], /add ids/],
  ["an index", { "/o/0/v": "sum" }, [{ id: 1, v: 0 }], /use \*/],
  ["an id in the path", { "/o/id=1": "whole" }, [{ id: 1 }], /use \*/],
  ["a forgotten *", { "/o/v": "sum" }, [{ id: 1, v: 0 }], /use \*/],
  ["by, missing", BY, [{ id: 1 }], /by:name .* field "name"/],
  ["by, repeated", BY, [{ name: "a" }, { name: "a" }], /field "name"/],
  ["by, on an object", BY, {}, /not an array/],
  ["sum, on a string", { "/o": "sum" }, "5", /not a number/],
  ["sum, on an object", { "/o": "sum" }, { a: 1 }, /not a number/],
  ["* and a number in quotes", { "/*": "sum" }, "5", /not a number/],
  ["* and deeper numbers", { "/*": "sum" }, { pen: 1 }, /not a number/],
  ["set, on an object", { "/o": "set" }, { a: true }, /not an array/],
  ["text, on an array", { "/o": "text" }, ["a"], /not a string/],
  ["union, with ids", { "/o": "union" }, [{ id: 1 }], /have ids/],
  ["below whole", { "/o": "whole", "/o/v": "sum" }, { v: 0 }, /rule whole for \/o covers/],
  ["below set", { "/o": "set", ...VOTES }, [{ id: 1, v: 0 }], /rule set for \/o covers/],
])("%s is reported", (_, rules, o, words) => {
  expect(textsOf(rules, written({ o }))).toEqual([expect.stringMatching(words)]);
});

test.each<[string, MergeRules, unknown]>([
  ["ids", VOTES, [{ id: "a", v: 0 }, { id: 1 }]],
  ["another usual id", VOTES, [{ sku: "a", v: 0 }]],
  ["by", { ...BY, ...VOTES }, [{ name: "a", v: 0 }]],
  ["an object instead of an array", VOTES, { a: { v: 0 } }],
  ["a member called 0", { "/o/0": "sum" }, { 0: 1 }],
  ["an empty array", { ...BY, ...VOTES, "/o/0": "sum" }, []],
  ["elements without the counter", VOTES, ["a", { w: 1 }]],
  ["null", { "/o": "sum" }, null],
  ["a title among counters", { "/o/*": "sum" }, { title: "a", tags: ["b"], pen: 1 }],
  ["an exception to *", { "/o/*": "sum", "/o/zip": "ask" }, { zip: "123" }],
  ["counters on two levels", { "/*": "sum", "/*/*": "sum" }, { pen: 1 }],
  ["an array beside the objects that * means", { "/*/v": "sum" }, ["a"]],
  ["whole elements without ids", { "/o/*": "whole" }, [{ v: 0 }]],
  ["inherited rules", { "": "newest", "/o": "max" }, { a: [{ v: 0 }] }],
  ["a set of objects", { "/o": "set" }, [{ id: 1 }, { id: 1, v: 2 }]],
  ["a union of strings", { "/o": "union" }, ["a"]],
  ["a table's item", { "": "attributes" }, { L: [{ N: "1" }] }],
])("%s gives no warning", (_, rules, o) => {
  expect(textsOf(rules, written({ o }))).toEqual([]);
});

test("rules need JSON and siblings, unless they take the value as a whole", () => {
  const [bytes, lines] = ["application/msgpack", "text/plain"].map((contentType) => ({ ...written(1), contentType }));
  expect(textsOf({ "": "newest", "/n": "sum" }, bytes!)).toEqual([expect.stringMatching(/sum .* not JSON/)]);
  expect(textsOf({ "": "text" }, lines!)).toEqual([]);
  expect(textsOf({ "/a": "newest", "/n": "sum" }, written({}), "lww")).toEqual([expect.stringMatching(/sum .* lww/)]);
});

test("a busy bucket is sampled, and takes nothing from the others", () => {
  let nowMs = 0;
  let parsed = 0;
  const check = new RuleCheck(text, () => nowMs);
  const write = (bucket: string) =>
    check.warnings(bucket, { merge: VOTES }, () => (parsed++, written({ o: [{ v: 0 }] })));
  expect([write("busy"), write("busy")]).toMatchObject([[{ isNew: true }], [{ isNew: false }]]);
  for (let count = 0; count < 10_000; count++) write("busy");
  expect(parsed).toBeGreaterThan(240);
  expect(parsed).toBeLessThan(260);
  expect([write("busy"), write("quiet")]).toMatchObject([[], [{ isNew: true }]]);
  nowMs += 100;
  expect(write("busy")).toHaveLength(1);
});
