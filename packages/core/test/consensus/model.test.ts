// tier: more
/** In every order of events that a small model allows, the rules of registers give answers that lie on one chain (I396). */
import { describe, expect, it } from "vitest";
import { count } from "../counts.js";
import { keyOf, RegisterModel, type Bounds, type Mistake } from "./register-model.js";

/** Explores all reachable states until one is violated. `longest`: the most writes that an answer contained. */
function explore(model: RegisterModel): { isViolated: boolean; longest: number } {
  const seen = new Set<string>();
  const pending = [model.start];
  let longest = 0;
  for (let reached = pending.pop(); reached !== undefined; reached = pending.pop()) {
    const state = model.judged(reached);
    if (state.isViolated) return { isViolated: true, longest };
    longest = Math.max(longest, state.told.length);
    for (const next of model.next(state)) {
      if (next.isViolated || seen.size < seen.add(keyOf(next)).size) pending.push(next);
    }
  }
  return { isViolated: false, longest };
}

describe("a register in a small model", () => {
  it.each<Bounds>([
    { event: "wipe", terms: count(2, 3), proposals: count(2, 3) },
    { event: "exchange", terms: 1, proposals: count(1, 2) },
    { event: "exchange in step", terms: count(1, 2), proposals: 2 },
  ])("is linearizable with $terms terms and $proposals proposals; event: $event", (bounds) => {
    expect(explore(new RegisterModel(bounds))).toEqual({ isViolated: false, longest: bounds.proposals });
  });

  it.each<[Mistake, Bounds]>([
    ["no read round", { event: "none", terms: 2, proposals: 2 }],
    ["copy counts as a vote", { event: "none", terms: 2, proposals: 2 }],
    ["vote before the refill", { event: "wipe", terms: 1, proposals: 1 }],
    ["refill only copies the promise", { event: "wipe", terms: 1, proposals: 1 }],
    ["one set is enough", { event: "exchange in step", terms: 1, proposals: 1 }],
    ["votes of an old epoch are read", { event: "exchange in step", terms: 2, proposals: 2 }],
  ])("is not with the mistake: %s", (mistake, bounds) => {
    expect(explore(new RegisterModel(bounds, mistake)).isViolated).toBe(true);
  });
});
