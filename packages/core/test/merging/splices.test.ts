// tier: short
/** A patch that is spliced into the stored bytes does what one does whose document is parsed (I2920). */
import * as fc from "fast-check";
import { afterEach, expect, it, vi } from "vitest";
import { endOfValue } from "../../src/base/json-bytes.js";
import { limits } from "../../src/base/limits.js";
import { parseJson, sameJson } from "../../src/merging/values/json.js";
import { KVORUM_PATCH_TYPE, MERGE_PATCH_TYPE } from "../../src/merging/values/patch.js";
import { Excerpt } from "../../src/merging/write/excerpt.js";
import { patchedAsWhole, PATCH_VALUE, PATCH_VERSIONS } from "../../src/merging/write/patching.js";
import { count } from "../counts.js";
import { DocumentKey } from "./document-key.js";
import { bytesOf, hashing, textOf } from "./support.js";

afterEach(() => vi.restoreAllMocks());

function withoutSplices<T>(write: () => T): T {
  const spy = vi.spyOn(Excerpt, "of").mockReturnValue(undefined);
  const result = write();
  spy.mockRestore();
  return result;
}

const RULES = { "/n": "sum", "/a/n": "sum", "/tags": "set", "/b/b": "whole", "/a/a": "newest" } as const;
const name = fc.constantFrom("a", "a", "b", "b", "n", "tags", "7", "__proto__", 'é"\n');
const scalar = fc.constantFrom(null, true, 0, -2.5, 1e21, "", "x", "\\😀", [], ["x"], [{ id: 1, a: 1 }, { id: 2 }]);
const objectOf = (member: fc.Arbitrary<unknown>) =>
  fc.array(fc.tuple(name, member), { maxLength: 5 }).map((members) => Object.fromEntries(members));
const object = objectOf(fc.oneof(scalar, objectOf(fc.oneof(scalar, objectOf(scalar)))));
const path = fc
  .array(fc.oneof(name, fc.constant("id=1")), { minLength: 1, maxLength: 3 })
  .map((names) => `/${names.join("/")}`);
const at = (argument: fc.Arbitrary<unknown>) => fc.dictionary(path, argument, { maxKeys: 2 });
const operations = fc.record(
  {
    set: at(fc.oneof(scalar, objectOf(scalar))),
    rename: at(path),
    increment: fc.constantFrom({ "/n": 2 }, { "/a/n": -1 }),
    add: fc.constant({ "/tags": ["y"] }),
    remove: fc.constant({ "/tags": ["x"] }),
  },
  { requiredKeys: [] },
);
const patch = fc.oneof(
  object.map((body) => ({ body, contentType: MERGE_PATCH_TYPE })),
  operations.map((body) => ({ body, contentType: KVORUM_PATCH_TYPE })),
);

it("it stores the same value, is refused alike, and merges in the same way with a concurrent save", async () => {
  const splices = vi.spyOn(Excerpt.prototype, "spliced");
  const history = fc.record({
    first: object,
    patches: fc.array(patch, { minLength: 1, maxLength: 4 }),
    rival: object,
    changes: fc.constantFrom(undefined, "values" as const),
  });
  const property = fc.property(history, ({ first, patches, rival, changes }) => {
    const play = (): unknown => {
      const key = new DocumentKey(RULES, changes);
      key.put(first);
      const read = key.read();
      const steps = patches.map(({ body, contentType }) => {
        const result = key.edit("patch", body, { contentType });
        return typeof result === "string" ? result : key.show().value;
      });
      key.edit("put", { ...first, ...rival }, { read, node: 2 });
      const { value, questions } = key.show();
      const conflicts = questions.map(({ path: where, kind, candidates }) => [
        where,
        [kind, candidates.map((each) => each.value)],
      ]);
      return { steps, value, conflicts: Object.fromEntries(conflicts) };
    };
    expect(play()).toEqual(withoutSplices(play));
  });
  const runs = count(500, 10_000);
  await fc.assert(property, { numRuns: runs });
  expect(splices.mock.calls.length).toBeGreaterThan(runs / 2);
});

it("the bucket's rules refuse the same patches, also where the stored value violates them already", async () => {
  const codes = new Set<string>();
  const property = fc.property(object, patch, fc.boolean(), (stored, { body, contentType }, isLww) => {
    const input = {
      old: { bytes: bytesOf(JSON.stringify(stored)), contentType: "application/json" },
      patch: { type: contentType, bytes: bytesOf(JSON.stringify(body)) },
      valueBytesMax: 10_000,
      demands: { rules: RULES, isLww },
    };
    const [own, whole] = [PATCH_VALUE.run(input, hashing), patchedAsWhole(input, hashing)].map((result) =>
      result.ok ? { value: JSON.parse(textOf(result.value.bytes)) } : { code: result.failure.code },
    );
    expect(own).toEqual(whole);
    codes.add(own.code ?? "ok");
  });
  await fc.assert(property, { numRuns: count(2_000, 30_000) });
  expect([...codes]).toEqual(expect.arrayContaining(["ok", "bad-value", "unpatchable"]));
});

function patchedValue(stored: string | Uint8Array, body: string): string {
  const old = { bytes: typeof stored === "string" ? bytesOf(stored) : stored, contentType: "application/json" };
  const input = { old, patch: { type: MERGE_PATCH_TYPE, bytes: bytesOf(body) }, valueBytesMax: 10_000 } as const;
  const result = PATCH_VALUE.run(input, hashing);
  return result.ok ? textOf(result.value.bytes) : result.failure.code;
}

it.for([
  ['{"a":1.50,"b":"\\u00e9","c":1}\n', '{"c":2}', '{"a":1.50,"b":"\\u00e9","c":2}\n'],
  ['{"\\u0061":1,"b":2}', '{"a":null}', '{"b":2}'],
  ['{"a":1,"b":2,"a":3}', '{"a":null}', '{"b":2}'],
  ['{"a":1}', '{"a":null}', "{}"],
  ["{}", '{"a":{"b":null}}', '{"a":{}}'],
  ['{"a": 1, "b": 2}', '{"b":3}', '{"a":1,"b":3}'],
  ['{\n  "a": 1\n}', '{"b":3}', '{\n  "a": 1,\n  "b": 3\n}'],
  ['{"a":1,"b":tru}', '{"a":2}', "unpatchable"],
  ['{"a":1}}', '{"a":2}', "unpatchable"],
  [`{"a":1,"b":${"[".repeat(256)}${"]".repeat(256)}}`, '{"a":2}', "unpatchable"],
  [Uint8Array.of(...bytesOf('{"a":1,"b":"'), 0xff, ...bytesOf('"}')), '{"a":2}', "unpatchable"],
] as const)(
  "case %#: bytes that the patch does not name stay, and bytes that are no JSON are refused",
  ([stored, body, result]) => {
    expect(patchedValue(stored, body)).toBe(result);
  },
);

it("the scan accepts compact bytes exactly if the parser does", async () => {
  const damage = fc.tuple(fc.nat(), fc.nat(2), fc.constantFrom("", ...'"\\{}[],:-+.0e9Eutn\t'.split("")));
  const property = fc.property(object, damage, (value, [place, length, inserted]) => {
    const whole = JSON.stringify(value).replace("😀", "\\ud83d");
    const from = place % whole.length;
    const text = (whole.slice(0, from) + inserted + whole.slice(from + length)).toWellFormed();
    const parsed = parseJson(text);
    const isScanned = endOfValue(bytesOf(text), 0, 0) === bytesOf(text).length;
    expect(isScanned).toBe(parsed.ok && !text.includes("\t"));
    if (!isScanned || !parsed.ok || !text.startsWith("{")) return;
    const patched = parseJson(patchedValue(text, "{}"));
    expect(patched.ok && sameJson(patched.value, parsed.value)).toBe(true);
  });
  await fc.assert(property, { numRuns: count(3_000, 50_000) });
});

it("a small change of a large value is light work, and a change of its large part is not", () => {
  const key = new DocumentKey();
  key.put({ status: "new", lines: Array.from({ length: 20_000 }, (_, line) => line) });
  const weightOf = (body: string, schema?: string): number => {
    const argument = { patch: { type: KVORUM_PATCH_TYPE, bytes: bytesOf(body) } };
    const input = { argument, versions: key.read().versions, rules: {}, demands: { rules: {}, schema } };
    return PATCH_VERSIONS.weightOf(input as never, hashing);
  };
  expect(weightOf('{"set":{"/status":"paid"}}')).toBeLessThan(limits.inlineWorkBytesMax);
  expect(weightOf('{"set":{"/status":"paid"}}', "{}")).toBeGreaterThan(limits.inlineWorkBytesMax);
  expect(weightOf('{"set":{"/lines/3":0}}')).toBeGreaterThan(limits.inlineWorkBytesMax);
});
