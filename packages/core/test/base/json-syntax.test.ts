/** The search for a syntax error agrees with `JSON.parse` (I1244). */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { syntaxErrorIn } from "../../src/base/json-syntax.js";
import { count } from "../counts.js";

const isJson = (text: string): boolean => {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
};

test("I1244: a text has a syntax error exactly if JSON.parse refuses it", async () => {
  const typo = fc.constantFrom("", ...'{}[],:"\\ \n0-.eu'.split(""));
  await fc.assert(
    fc.property(fc.json(), fc.nat(), fc.nat(2), typo, (json, place, removed, typed) => {
      const at = place % json.length;
      const text = json.slice(0, at) + typed + json.slice(at + removed);
      expect(syntaxErrorIn(text) === undefined).toBe(isJson(text));
    }),
    { numRuns: count(1_000, 100_000) },
  );
});

test("the search gives up in a very long text", () => {
  expect(syntaxErrorIn(`[${"1,".repeat(200_000)}]`)).toBeUndefined();
});
