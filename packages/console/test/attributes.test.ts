import { expect, test } from "vitest";
import { textOf } from "../src/pages/data/tables/attributes.js";

test("a name or a string cannot be taken for the structure around it, or turn it round", () => {
  expect(textOf({ M: { größe: { N: "1" }, "a: 1, b": { N: "2" }, "": { L: [{ S: "x\u202Ey" }, { N: "3" }] } } })).toBe(
    String.raw`{größe: 1, "a: 1, b": 2, "": ["x\u202ey", 3]}`,
  );
});

test("a string that would be invisible has quotes", () => {
  expect(["", " ", "a b"].map((S) => textOf({ S }))).toEqual(['""', '" "', "a b"]);
});
