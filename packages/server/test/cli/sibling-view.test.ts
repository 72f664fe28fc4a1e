/** Siblings in the terminal: side by side, readable, and without control characters. */
import { expect, test } from "vitest";
import type { SiblingView } from "../../src/rest-client/envelope.js";
import { coloursFor } from "../../src/terminal/output.js";
import { siblingTables, valueLine, valuePreview } from "../../src/cli/conflicts/sibling-view.js";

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

test("the borders stay in line beside wide letters and accents", () => {
  const values = ["a".repeat(31), "日本語😀e\u0301"];
  const text = siblingTables(
    values.map((value) => sibling(value)),
    80,
    coloursFor({} as never, {}),
  );
  const lines = text.replace("日本語😀e\u0301", "123456789").trimEnd().split("\n");
  expect([...new Set(lines.map(({ length }) => length))]).toEqual([79]);
});

const at80 = (...values: string[]): string =>
  siblingTables(
    values.map((value) => sibling(value, { contentType: "application/json" })),
    80,
    coloursFor({} as never, {}),
  );

test("long JSON is compared by fields over the whole width, and a difference is found wherever it is", () => {
  const cart = (count: number): string =>
    JSON.stringify({
      owner: "alice",
      items: Array.from({ length: 5000 }, (_, at) => ({ sku: at, count: at === 4000 ? count : 1 })),
    });
  const lines = at80(cart(7), cart(8)).split("\n");
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
  const marked = lines.flatMap((line, at) => (line.includes("^") ? [lines[at - 1]?.[line.indexOf("^")]] : []));
  expect(marked).toEqual(["7", "8"]);
  expect(lines).toEqual(expect.arrayContaining(["  items", '    owner: "alice"']));
});

test("texts that differ in every line, or only in their line ends, are shown in a page or two", () => {
  const list = (word: string, end: string): string =>
    Array.from({ length: 30_000 }, (_, at) => `${word} ${at}${end}`).join("");
  const different = at80(list("row", "\n"), list("line", "\n"));
  expect(different).toMatch(/#1 {2}row 0\n.*#2 {2}line 0\n/s);
  expect(different.split("\n").length).toBeLessThan(200);
  expect(at80(list("row", "\n"), list("row", "\r\n"))).toContain("#2  has CRLF line ends");
});

test("JSON above the limit of nesting is shown as text, with the reason", () => {
  const deep = (leaf: number): string => `${"[".repeat(10_000)}${leaf}${"]".repeat(10_000)}`;
  expect(at80(deep(1), deep(2))).toMatch(/#1 is nested more than 256 levels.*\[1\].*\[2\]/s);
});
