/** What a decision writes: which type and expiry it has, and that an edited text keeps its line ends. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { withLineEndsOf, withPlainLineEnds } from "../../src/resolution/line-ends.js";
import { writeBack, type ShownVersion } from "../../src/resolution/write-back.js";

const version = (value: string, contentType: string, expires?: number): ShownVersion => ({
  value,
  encoding: "utf8",
  contentType,
  expires,
});
const stays = version("1", "a/a");
const soon = version("2\r\n", "b/b", 10);
const late = version("3", "b/b", 20);

test("a chosen version keeps its own type and expiry, however it was chosen", () => {
  const shown = [stays, soon, late];
  expect(writeBack(shown, { kind: "take", from: 1 })).toEqual(soon);
  expect(writeBack(shown, { kind: "edit", from: 0, text: "2\n" })).toEqual(soon);
  expect(writeBack(shown, { kind: "value", value: "2\r\n", encoding: "utf8" })).toEqual(soon);
  expect(writeBack(shown, { kind: "take", from: 0 })).toEqual({ ...stays, expires: null });
  expect(writeBack([stays, { ...stays, expires: 5 }], { kind: "take", from: 1 })).toMatchObject({ expires: 5 });
  expect(writeBack([stays, { ...soon, deleted: true }], { kind: "take", from: 1 })).toEqual({ delete: true });
});

test("a merged or new value expires with the last version, and a first value as its bucket says", () => {
  const merge = { kind: "merge", from: 0, text: "2\n" } as const;
  expect(writeBack([soon, late, { ...stays, deleted: true }], merge)).toEqual({ ...soon, expires: 20 });
  expect(writeBack([soon, stays], merge)).toMatchObject({ contentType: "application/json", expires: null });
  expect(writeBack([soon, late], { kind: "edit", from: 0, text: "4" })).toEqual(version("4", "b/b", 20));
  expect(writeBack([], { kind: "edit", from: 0, text: "4" })).not.toHaveProperty("expires");
});

test.each([
  ["a\r\nb\r\n", "a\nnew\nb\nend\n", "a\r\nnew\r\nb\r\nend\r\n"],
  ["\uFEFFa\rb", "x\ny", "\uFEFFx\ry"],
  ["a", "a\r\nb", "a\nb"],
  ["a\r\nb\nc\r\nd\n", "a\nB\nC\nd\n", "a\r\nB\nC\r\nd\n"],
  ["a\r\nb\nc\r\nd\ne\r\n", "b\nc\nnew\nd\nE\n", "b\nc\r\nnew\r\nd\nE\r\n"],
  ["a\r\nb\nc", "a\nb\nc\nd", "a\r\nb\nc\nd"],
])("%j, edited to %j, is written as %j", (original, changed, written) => {
  expect(withLineEndsOf(original, changed)).toBe(written);
});

test("line ends never change what the editor showed, and an unchanged text keeps its bytes", async () => {
  const text = fc.array(fc.constantFrom("a", "b", "\r", "\n", "\r\n")).map((parts) => parts.join(""));
  await fc.assert(
    fc.property(text, text, (original, changed) => {
      expect(withLineEndsOf(original, withPlainLineEnds(original))).toBe(original);
      expect(withPlainLineEnds(withLineEndsOf(original, changed))).toBe(withPlainLineEnds(changed));
    }),
    { numRuns: 1_000 },
  );
});
