/** The work of comparing versions is bounded, and the pieces are always the whole text. */
import { expect, test } from "vitest";
import { Comparer } from "../../src/resolution/comparer.js";

test("all comparisons of a conflict share one bound", () => {
  let steps = 0;
  const comparer = new Comparer(
    (old, now, { maxEditLength }) => void (steps += maxEditLength * (old.length + now.length)),
  );
  const a = "a ".repeat(10_000);
  const b = "b ".repeat(10_000);
  for (let field = 0; field < 1000; field++)
    expect(
      comparer
        .parts(a, b)
        .map(({ text }) => text)
        .join(""),
    ).toBe(a);
  expect(steps).toBeGreaterThan(0);
  expect(steps).toBeLessThanOrEqual(100_000_000);
});

test.each([
  ["back in 14 days", "back in 13 days", "14"],
  ["a 😀 b", "a 😁 b", "😀"],
])("beyond the bound, %j differs from %j in whole words", (text, beside, differing) => {
  const parts = new Comparer(() => undefined).parts(text, beside);
  expect(parts.map((part) => part.text).join("")).toBe(text);
  expect(parts.map((part) => (part.differs ? part.text : "")).join("")).toBe(differing);
});
