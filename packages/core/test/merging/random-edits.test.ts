// tier: more
/** Three sites edit at random, from current values and from stale forms, and never look at conflicts (I905, I906). */
import { describe, expect, it } from "vitest";
import { count } from "../counts.js";
import { MODELS, play } from "./random-edits.js";

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

describe.each(Object.entries(MODELS))("%s", (_, model) => {
  it("lose nothing, and double nothing", () => {
    const seeds = upTo(count(12, 1_000));
    expect(
      seeds.flatMap((seed) => play(model, seed, { steps: upTo(10 + ((seed * 7) % 60)) }).faults.slice(0, 1)),
    ).toEqual([]);
  });
});

const CONTESTED = ["two lines that everybody types in", "two to-dos that everybody changes"];

it.each(CONTESTED)("the conflicting values of %s stay few and small", (name) => {
  // 1,550 steps have more than 1,000 edits.
  const { faults, candidatesMax, siblingsMax, bytesMax } = play(MODELS[name]!, 1, { steps: upTo(count(150, 1_550)) });
  expect(faults).toEqual([]);
  // A write leaves six, and a read may meet the concurrent writes of three sites and their stale forms.
  expect(candidatesMax).toBeGreaterThanOrEqual(6);
  expect(candidatesMax).toBeLessThanOrEqual(24);
  expect(siblingsMax).toBeLessThanOrEqual(48);
  expect(bytesMax).toBeLessThan(count(1_000, 10_000));
});
