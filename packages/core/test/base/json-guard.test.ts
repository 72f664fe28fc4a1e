/** The guard of JSON bodies, against `JSON.parse` (I510). */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { guardedJson, withoutPause, type Extent } from "../../src/base/json-guard.js";
import { count } from "../counts.js";

function parsing(text: string, pieceBytes: number, most: Partial<Extent> = {}) {
  const guard = {
    most: { levels: 1e9, members: 1e9, elements: 1e9, parts: 1e9, ...most },
    decode: (bytes: Uint8Array) => Buffer.from(bytes).toString(),
    refusal: (why: string) => new Error(why),
  };
  return guardedJson(Buffer.from(text), guard, pieceBytes);
}

function outcomeOf(parse: () => unknown): string {
  try {
    return JSON.stringify(parse());
  } catch {
    return "refused";
  }
}

it("in pieces, it takes and refuses what JSON.parse does", async () => {
  const token = fc.constantFrom(...'[]{},: "\\1'.split(""), "", '"__proto__":[1,2],', '"a":1,"a":[2,3],', "[1,2]");
  const edits = fc.array(fc.tuple(fc.nat(), fc.nat(2), token), { maxLength: 2 });
  await fc.assert(
    fc.property(fc.jsonValue(), fc.nat(1), edits, fc.nat(30), (value, indent, changes, pieceBytes) => {
      let text = JSON.stringify({ a: [value, [], { é: value }], b: value }, null, indent);
      for (const [at, cut, put] of changes)
        text = text.slice(0, at % text.length) + put + text.slice((at % text.length) + cut);
      expect(outcomeOf(() => withoutPause(parsing(text, pieceBytes)))).toBe(outcomeOf(() => JSON.parse(text)));
    }),
    { numRuns: count(2_000, 200_000) },
  );
});

it.each([
  ["levels", "[[[]]]", "[[[["],
  ["members", '{"a":1,"b":2,"c":"],,"}', '{"a":1,"b":2,"c":3,'],
  ["elements", "[[1,2,3],2,3]", "[1,2,3,"],
  ["parts", '\ufeff[{"a":"1"},[]]', '[{"1":1},'],
])("refuses too many %s before it parses", (what, fitting, beyond) => {
  expect(withoutPause(parsing(fitting, 0, { [what]: 3 }))).toEqual(JSON.parse(fitting.trim()));
  expect(() => withoutPause(parsing(beyond, 0, { [what]: 3 }))).toThrow(what);
});

it("pauses after each piece, however deep the bulk lies", () => {
  expect([...parsing(`{"a":[{"b":[${"1,".repeat(5_000)}1]}]}`, 100)].length).toBeGreaterThan(90);
});
