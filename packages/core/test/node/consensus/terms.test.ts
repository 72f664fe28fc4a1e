/** A candidacy of n1 that n2 has refused, because it asks for the same term. The response of n3 is still missing. */
import { expect, test } from "vitest";
import { NO_BALLOT } from "../../../src/consensus/ballot.js";
import type { Listener } from "../../../src/node/consensus/owners.js";
import { Tenure, Terms } from "../../../src/node/consensus/terms.js";

function refusedCandidacy(isThirdSlow: boolean) {
  const reads = ["n1", "n2", "n3"];
  const asked = new Map<string, Listener>();
  const whenBehind = new Set<() => void>();
  const results: unknown[] = [];
  const terms = new Terms({
    environment: { self: "n1", clock: { monotonicMs: () => 0 } },
    deadlines: { at: () => ({ cancel() {} }) },
    placements: { of: () => ({ epoch: 1, reads }) },
    promises: { of: () => NO_BALLOT },
    proposers: { nameOf: () => "n3" },
    owners: {
      electorateOf: () => ({ epoch: 1, readers: reads, writers: reads }),
      prepare: (member: string, _partition: number, _term: unknown, listener: Listener) => asked.set(member, listener),
    },
    slowMembers: {
      isSlow: () => isThirdSlow,
      whenBehind(_name: string, run: () => void) {
        whenBehind.add(run);
        return () => whenBehind.delete(run);
      },
    },
    pace: { worked() {} },
    stats: {},
    boot: { isFirst: true },
    scope: { onStop() {} },
  } as never);
  terms.hold(0, (result) => results.push(result));
  asked.get("n1")!.hear("n1", { kind: "agreed" });
  asked.get("n2")!.hear("n2", { kind: "outranked", promise: { epoch: 1, round: 1 }, proposer: "n2" });
  return { results, whenBehind, third: asked.get("n3")! };
}

const OUTRANKED = [expect.objectContaining({ isOutranked: true })];

test("I1450: it ends at once if the third owner is slow", () => {
  expect(refusedCandidacy(true).results).toEqual(OUTRANKED);
});

test("I1450: it ends when the third owner falls behind", () => {
  const { results, whenBehind } = refusedCandidacy(false);
  expect(results).toEqual([]);
  for (const run of whenBehind) run();
  expect(results).toEqual(OUTRANKED);
});

test("a prompt third owner decides it", () => {
  const { results, whenBehind, third } = refusedCandidacy(false);
  third.hear("n3", { kind: "agreed" });
  expect([results, whenBehind.size]).toEqual([[expect.any(Tenure)], 0]);
});
