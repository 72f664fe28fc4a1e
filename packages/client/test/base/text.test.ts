import * as fc from "fast-check";
import { diff3Merge } from "node-diff3";
import { describe, expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { mergeText, textHunks } from "../../src/values/merging/text.js";

const numbered = (length: number): string[] => Array.from({ length }, (_, at) => `line ${at}\n`);

describe("merging texts by lines", () => {
  it("takes the changes of any number of sides, and keeps the ends of lines", () => {
    const texts = ["A\r\nb\nc\nd\ne", "a\r\nb\nd\ne", "a\r\nb\nc\nd\ne\nf"];
    expect(mergeText("a\r\nb\nc\nd\ne", texts)).toBe("A\r\nb\nd\ne\nf");
  });

  it("tells for each run of lines what it replaced, and leaves only true conflicts open", () => {
    expect(textHunks("a\nb\nc\n", ["b\nX\n", "a\nb\nY\n"])).toEqual([
      { ancestor: "a\n", texts: ["", "a\n"], merged: "" },
      { ancestor: "b\n", texts: ["b\n", "b\n"], merged: "b\n" },
      { ancestor: "c\n", texts: ["X\n", "Y\n"], merged: undefined },
    ]);
    expect(mergeText("", ["a", "a"])).toBe("a");
    expect(mergeText("", ["a", "b"])).toBeUndefined();
  });

  it("gives what the library's diff3 gives for two sides", async () => {
    const base = numbered(12);
    const edits = fc.array(fc.tuple(fc.nat(12), fc.nat(2), fc.subarray(["x\n", "y\n"])), { maxLength: 3 });
    const side = edits.map((all) => all.reduce((lines, [at, cut, added]) => lines.toSpliced(at, cut, ...added), base));
    const agrees = fc.property(side, side, (a, b) => {
      const blocks = diff3Merge(a, base, b);
      if (blocks.some(({ conflict }) => conflict)) return;
      expect(mergeText(base.join(""), [a.join(""), b.join("")])).toBe(blocks.flatMap(({ ok }) => ok).join(""));
    });
    await fc.assert(agrees, { numRuns: count(300, 20_000) });
  });

  it("loses no line of any text in its hunks", async () => {
    const text = fc.string({ unit: fc.constantFrom("a", "b", "\n") });
    const isWhole = fc.property(text, fc.array(text, { minLength: 1, maxLength: 3 }), (ancestor, texts) => {
      const hunks = textHunks(ancestor, texts);
      expect(hunks.map((hunk) => hunk.ancestor).join("")).toBe(ancestor);
      expect(texts.map((_, at) => hunks.map((hunk) => hunk.texts[at]).join(""))).toEqual(texts);
    });
    await fc.assert(isWhole, { numRuns: count(300, 20_000) });
  });

  it("merges long texts in which every second line is empty", () => {
    const base = numbered(5_000).join("\n");
    const one = (text: string): string => text.replace("line 1\n", "first\n").replace("line 4998\n", "last\n");
    const other = (text: string): string => text.replace("line 2500\n", "");
    expect(mergeText(base, [one(base), other(base)])).toBe(one(other(base)));
  });

  it("reports a conflict instead of matching texts that only repeat a few lines", () => {
    const base = Array.from({ length: 5_000 }, (_, at) => `${(at * at) % 7}\n`);
    const texts = [base.with(0, "a\n").with(-1, "a\n"), base.with(2_500, "b\n")];
    expect(
      mergeText(
        base.join(""),
        texts.map((lines) => lines.join("")),
      ),
    ).toBeUndefined();
  });
});
