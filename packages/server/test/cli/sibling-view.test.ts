/** Siblings in the terminal: side by side, readable, and without control characters. */
import { expect, test } from "vitest";
import type { SiblingView } from "../../src/cli/api.js";
import { coloursFor } from "../../src/cli/output.js";
import { siblingTables, valueLine, valuePreview } from "../../src/cli/sibling-view.js";

function sibling(value: string, more: Partial<SiblingView> = {}): SiblingView {
  return {
    value,
    encoding: "utf8",
    contentType: "text/plain",
    dot: "a:1",
    timestamp: 0,
    clock: { a: 1, b: 2 },
    origin: { node: "n1", fallback: true, context: false },
    ...more,
  };
}

test("control characters in a value are escaped", () => {
  for (const show of [(s: SiblingView) => valuePreview(s), (s: SiblingView) => valueLine(s, 40)]) {
    expect(show(sibling("\u001b]0;x\u0007\u202eevil"))).toBe("\\u001b]0;x\\u0007\\u202eevil");
  }
});

test("JSON is indented, unless parsing it would change a value", () => {
  expect(valuePreview(sibling('{"a":1}'))).toBe('{\n  "a": 1\n}');
  expect(valuePreview(sibling('{"a":12345678901234567891}'))).toBe('{"a":12345678901234567891}');
  expect(valuePreview(sibling("{broken"))).toBe("{broken");
});

test("a preview on one line shows the beginning of a value, also if it is not text", () => {
  expect(valueLine(sibling('{"a":1}'), 40)).toBe('{"a":1}');
  expect(valueLine(sibling("x".repeat(100)), 10)).toBe(`${"x".repeat(9)}…`);
  expect(valueLine(sibling("one\ntwo"), 40)).toBe("one\\ntwo");
  expect(valueLine(sibling("AP8=", { encoding: "base64" }), 40)).toBe("2 B: 00 ff");
});

test("each label is on one line, also with colours", () => {
  const text = siblingTables([sibling("one"), sibling("two")], 90, coloursFor({ isTTY: true } as never, {}));
  for (const label of ["value", "type", "written", "origin", "dot", "clock"]) {
    expect(text).toMatch(new RegExp(`^│ ${label} +│`, "m"));
  }
});

test("siblings are shown side by side if the terminal is wide enough, with the numbers that --pick takes", () => {
  const plain = coloursFor(process.stdout, { NO_COLOR: "1" });
  const text = siblingTables([sibling("one"), sibling("two"), sibling("three")], 90, plain);
  const heads = text.split("\n").filter((line) => line.includes("#"));
  expect(heads.map((line) => line.match(/#\d/g))).toEqual([["#1", "#2"], ["#3"]]);
  expect(text.split("\n").every((line) => line.length <= 90)).toBe(true);
  for (const part of ["n1 (fallback), blind", "a:1", "b:2"]) expect(text).toContain(part);
});

test("the borders stay in line beside long values, wide letters and accents", () => {
  const values = ["a".repeat(530_000), "日本語😀e\u0301"];
  const text = siblingTables(
    values.map((value) => sibling(value)),
    80,
    coloursFor({} as never, {}),
  );
  const lines = text.replace("日本語😀e\u0301", "123456789").trimEnd().split("\n");
  expect([...new Set(lines.map(({ length }) => length))]).toEqual([79]);
});
