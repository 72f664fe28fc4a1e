/** A person's choices outlast the arrival of a version, unless that version gives them a new value to consider (I299). */
import type { Part } from "@kvorum/core/checks";
import { expect, test } from "vitest";
import { based, choicesOf, withChoice, type Draft } from "../src/pages/conflicts/draft.js";

/** A quantity that was 1. */
function quantity(...values: string[]): Part {
  return { id: "/qty", name: "qty", state: "conflict", ancestor: "1", values, changedBy: [] };
}

const versions = (count: number) => Array.from({ length: count }, (_, at) => ({ dot: `n1:${at}` }));

/** The draft goes through JSON, as it does in the browser's storage. */
function pickOf(draft: Draft, part: Part): unknown {
  return choicesOf(JSON.parse(JSON.stringify(draft)), [part], versions(part.values.length)).picks.get(part.id);
}

test("I299: a pick follows its value while the candidates stay the same, and lapses when another one arrives", () => {
  const draft = withChoice({}, quantity("2", "3"), 1);
  expect(pickOf(draft, quantity("2", "3"))).toBe(1);
  expect(pickOf(draft, quantity("3", "2"))).toBe(0);
  expect(pickOf(draft, quantity("2", "3", "1"))).toBe(1);
  expect(pickOf(draft, quantity("2", "3", "2"))).toBe(1);
  expect(pickOf(draft, quantity("2", "3", "4"))).toBeUndefined();
  expect(pickOf(withChoice({}, quantity("2", "3"), "5"), quantity("2", "3", "4"))).toBeUndefined();
});

test("I299: a version that was taken whole is no answer to a version that came later", () => {
  const draft = { taken: based("n1:1", versions(2)) };
  expect(pickOf(draft, quantity("2", "3"))).toBe(1);
  expect(pickOf(withChoice(draft, quantity("2", "3"), 0), quantity("2", "3"))).toBe(0);
  expect(pickOf(draft, quantity("2", "3", "1"))).toBeUndefined();
});

test.each([
  ["12345678901234567890.50", { value: "12345678901234567890.50" }],
  ['{\n "a": [1, 2] }', { value: '{"a":[1,2]}' }],
  [" ", { value: null }],
  ["five", undefined],
  ['1, "admin": true', undefined],
])("what is typed counts only as one JSON value, and keeps its digits: %j", (typed, pick) => {
  expect(pickOf(withChoice({}, quantity("2", "3"), typed), quantity("2", "3"))).toEqual(pick);
});
