/** The quiescence check: members are asked in several rounds, until no older copy of a state can still be in flight (I50). */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { EVERYONE } from "../../src/replication/copy-notes.js";
import { QuiescenceCheck, NEW_MARK, type PartitionReply } from "../../src/replication/quiescence-check.js";
import { InFlightEpochs, type InFlightEpoch } from "../../src/replication/in-flight-epochs.js";
import { count } from "../counts.js";

const names = ["a", "b", "c"];
const ROUNDS = 5;

const newCheck = (hasDepartures = false): QuiescenceCheck => new QuiescenceCheck(names, [0, 1], hasDepartures);

function answerAll(check: QuiescenceCheck, isDrained: boolean, boot = 1, epoch = check.round): void {
  for (const name of names)
    check.take(name, { boot, epoch, isDrained, waitsFor: isDrained ? "" : "hints", partitions: [] });
}

describe("a quiescence check", () => {
  it("passes when every member has confirmed in every round, and not earlier", () => {
    const check = newCheck();
    for (let round = 1; round <= ROUNDS; round++) {
      expect([check.isPassed, check.round, check.markOf("a")]).toEqual([false, round, NEW_MARK]);
      answerAll(check, false);
      expect(check.markOf("a")).toEqual({ boot: 1, epoch: round });
      answerAll(check, false);
      expect([check.round, check.why("a")]).toEqual([round, "hints"]);
      check.take("a", { boot: 1, epoch: round, isDrained: true, waitsFor: "", partitions: [] });
      expect(check.waitingFor).toEqual(["b", "c"]);
      answerAll(check, true);
    }
    expect([check.isPassed, check.waitingFor]).toEqual([true, []]);
  });

  it("does not accept a member's first reply, which only begins the epoch", () => {
    const check = newCheck();
    for (let i = 0; i < 3; i++) answerAll(newCheck(), true);
    answerAll(check, true);
    expect(check.round).toBe(1);
    expect(check.waitingFor).toEqual(names);
  });

  it("asks a member again that restarted in between", () => {
    const check = newCheck();
    answerAll(check, false);
    check.take("a", { boot: 2, epoch: 1, isDrained: true, waitsFor: "", partitions: [] });
    expect(check.markOf("a")).toEqual({ boot: 2, epoch: 1 });
    expect(check.waitingFor).toContain("a");
  });

  /** Lets each member confirm in this round, with what it says about partitions. */
  function confirm(check: QuiescenceCheck, said: Record<string, PartitionReply[] | undefined>): void {
    const { round, waitingFor } = check;
    for (const name of [...waitingFor, ...waitingFor]) {
      const partitions = name in said ? said[name] : [];
      check.take(name, { boot: 1, epoch: round, isDrained: true, waitsFor: "", partitions });
    }
  }

  const nothing = { partition: 0, isHeld: false, isProven: false, noted: [] };

  it("waits for a partition that a member holds, or goes on with the others", () => {
    const check = newCheck();
    confirm(check, { b: [{ ...nothing, isHeld: true }] });
    expect([check.round, check.waitingFor]).toEqual([1, ["b"]]);
    check.leaveOutHeld();
    expect([check.round, [...check.partitions], [...check.leftOut]]).toEqual([2, [1], [[0, "b"]]]);
  });

  it("begins again when it includes a member, and forgets what a skipped one has said", () => {
    const check = newCheck();
    confirm(check, { a: [{ ...nothing, noted: ["d"] }], b: [{ ...nothing, noted: ["e"] }] });
    check.skip("b", "does not answer");
    expect([check.round, [...check.noted(0)], [...check.noted(1)]]).toEqual([2, ["d"], []]);
    check.include(["d"]);
    expect([check.round, check.waitingFor]).toEqual([1, ["a", "c", "d"]]);
  });

  it("counts everyone as noted if a member keeps no notes, or none has made up for members that have left", () => {
    const earlier = newCheck();
    const departed = newCheck(true);
    confirm(earlier, { a: undefined });
    confirm(departed, { a: [{ ...nothing, isProven: true }] });
    expect([earlier.noted(0), departed.noted(0), departed.noted(1)].map((each) => [...each])).toEqual([
      [EVERYONE],
      [],
      [EVERYONE],
    ]);
  });

  /**
   * A copy moves between members while they are asked one by one in any order. Each holder counts it as in flight until
   * the next one has it. After the longest possible way it ends.
   */
  it("never passes while an older copy is in flight", async () => {
    const HOLDERS_MAX = 5;
    const move = fc.record({ kind: fc.constant("pass" as const), to: fc.nat(2) });
    const ask = fc.record({ kind: fc.constant("ask" as const), whom: fc.nat(2) });
    const steps = fc.array(fc.oneof({ weight: 1, arbitrary: move }, { weight: 6, arbitrary: ask }), {
      minLength: 40,
      maxLength: 160,
      size: "max" as const,
    });
    let passed = 0;
    await fc.assert(
      fc.property(steps, fc.nat(2), (moves, first) => {
        const epochs = names.map(() => new InFlightEpochs(0, 0));
        let holder: { readonly at: number; readonly epoch: InFlightEpoch } | undefined = {
          at: first,
          epoch: (epochs[first] as InFlightEpochs).enter(),
        };
        let holders = 1;
        const check = newCheck();
        for (const each of moves) {
          if (each.kind === "ask") {
            const name = names[each.whom] as string;
            const own = epochs[each.whom] as InFlightEpochs;
            const mark = check.markOf(name);
            const isNew = mark.boot === 0;
            const epoch = isNew ? own.turn() : mark.epoch;
            check.take(name, {
              boot: 1,
              epoch,
              isDrained: !isNew && own.stateOf(epoch, 1) === "drained",
              waitsFor: "",
              partitions: [],
            });
          } else if (holder !== undefined) {
            const before = holder;
            holder =
              holders++ < HOLDERS_MAX ? { at: each.to, epoch: (epochs[each.to] as InFlightEpochs).enter() } : undefined;
            (epochs[before.at] as InFlightEpochs).leave(before.epoch);
          }
          if (check.isPassed) expect(holder).toBeUndefined();
        }
        passed += Number(check.isPassed);
      }),
      { numRuns: count(2_000, 100_000) },
    );
    expect(passed).toBeGreaterThan(0);
  });
});
