/**
 * Each start of an instance has a number and a random value. Two starts with the same number and different random
 * values come from two copies of its data folder (I55).
 */
import { describe, expect, it } from "vitest";
import { decodeAddressFact, encodeAddressFact } from "../../../src/node/membership/facts/facts.js";
import { KnownBoots } from "../../../src/node/membership/members/known-boots.js";
import { testPrimitives as primitives } from "../../primitives.js";

const INSTANCE = 7;
const first = { boot: 2, start: 11 };
const copy = { boot: 2, start: 22 };
const second = { boot: 3, start: 33 };

/**
 * Tells a member of these starts one after the other, and returns how it judges the starts that an asking node reports.
 */
function judged(
  heard: readonly { boot: number; start: number }[][],
  asking: readonly { boot: number; start: number }[],
) {
  let boot: number | undefined;
  const known = new KnownBoots(() => boot);
  for (const starts of heard) {
    boot = Math.max(boot ?? 0, starts.at(-1)?.boot ?? 0);
    known.heard(INSTANCE, starts);
  }
  return known.judge(INSTANCE, asking);
}

describe("a member that is asked about the starts of an instance", () => {
  it('answers "unknown" if it has heard of none', () => {
    expect(judged([], [first])).toBe("unknown");
  });

  it("accepts the start that it knows and the one after it", () => {
    expect(judged([[first]], [first])).toBe("fine");
    expect(judged([[first]], [first, second])).toBe("fine");
    expect(judged([[first]], [second])).toBe("fine");
    expect(judged([[first], [first, second]], [first, second])).toBe("fine");
  });

  it("refuses an earlier start, and another one with the same number", () => {
    expect(judged([[second]], [first])).toBe("later");
    expect(judged([[first]], [copy])).toBe("later");
    expect(judged([[first]], [copy, second])).toBe("later");
  });

  it("refuses a copy also if it heard of the copy's next start before it was asked", () => {
    expect(judged([[first], [copy, second]], [copy, second])).toBe("later");
  });

  it("knows them from the address fact, which older versions read as having only the last start", () => {
    const fact = { name: "n1", address: "a:1", http: "a:2", starts: [copy, second] };
    const bytes = encodeAddressFact(primitives, fact);
    expect(decodeAddressFact(primitives, bytes)).toEqual(fact);
    const before = bytes.subarray(0, bytes.length - 7);
    expect(decodeAddressFact(primitives, before)).toEqual({ ...fact, starts: [second] });
  });
});
