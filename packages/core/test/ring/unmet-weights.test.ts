/** An operator is told when the shares cannot follow the weights, and why (I1432). */
import { expect, test } from "vitest";
import type { Stamp } from "../../src/base/hlc.js";
import type { MembershipEvent } from "../../src/ring/membership-log.js";
import { foldRing } from "../../src/ring/ring.js";
import { unmetWeights } from "../../src/ring/unmet-weights.js";

/** `members`: the zone and the weight of n1, n2, …, such as `a2 b1`. */
function told(members: string, leaving?: string): string | undefined {
  const events = members.split(" ").map((each, at): MembershipEvent => {
    const placing = { zone: each.slice(0, 1), weight: Number(each.slice(1)) };
    return { kind: "joined", stamp: (at + 1) as Stamp, by: 1, name: `n${at + 1}`, instance: at, ...placing };
  });
  if (leaving !== undefined) events.push({ kind: "leaving", stamp: 100 as Stamp, by: 1, name: leaving });
  return unmetWeights(foldRing(events, { partitions: 64, replicas: 3 }));
}

test.each([
  ["exactly a third", "a2 a1 a1 a1 a1"],
  ["zones of equal weight", "a3 a1 b2 b2 c4"],
  ["a shortfall of 3 %", "a11 a7 a7 a7"],
  ["equal weights in unequal zones", "a2 a2 a2 b2 c2"],
])("nothing is said of %s", (_, members) => {
  expect(told(members)).toBeUndefined();
});

test("a node cannot have more than one replica of each key", () => {
  expect(told("a1 a2 a1")).toBe(
    "The weight 2 of n2 asks for 50.0% of the replicas, but it gets 33.3% and other nodes get the rest, because a " +
      "node stores at most one replica of each key. Add nodes, or lower its weight.",
  );
});

test("a zone cannot have more than its part of the replicas", () => {
  expect(told("a1 a1 b2 b2 c1 c1")).toMatch(/n3 asks for 25.0% .* gets 16.7% .* total weight of zone b/);
});

test("a member that is leaving does not count", () => {
  expect(told("a1 a1 a1 a9", "n4")).toBeUndefined();
  expect(told("a2 a1 a1 a1 a1", "n5")).toMatch(/n1 asks for 40.0%/);
});
