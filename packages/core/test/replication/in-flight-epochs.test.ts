/** Epochs of states in flight, by which a member tells whether older states may still arrive (I50). */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { InFlightEpochs, type InFlightEpoch } from "../../src/replication/in-flight-epochs.js";
import { count } from "../counts.js";

const LIFE_MS = 10;

type Step =
  | { readonly kind: "enter" | "turn" | "tick" | "stall" }
  | { readonly kind: "end" | "giveUp"; readonly at: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ kind: fc.constantFrom("enter" as const, "turn" as const, "tick" as const) }),
  fc.record({ kind: fc.constantFrom("end" as const, "giveUp" as const), at: fc.nat(5) }),
);

/** One unit of work in the reference model. */
interface Work {
  readonly epoch: InFlightEpoch;
  readonly turnsBefore: number;
  overAtMs: number | undefined;
}

describe("epochs", () => {
  it("have drained exactly when all work of theirs and of earlier ones has ended, and given-up messages can't arrive any more", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        let nowMs = 100;
        const epochs = new InFlightEpochs(LIFE_MS, nowMs);
        const all: Work[] = [];
        const marks: number[] = [];
        for (const each of steps) {
          const open = all.filter(({ overAtMs }) => overAtMs === undefined);
          if (each.kind === "tick") nowMs += 4;
          if (each.kind === "turn") marks.push(epochs.turn());
          if (each.kind === "enter")
            all.push({ epoch: epochs.enter(), turnsBefore: marks.length, overAtMs: undefined });
          const work = "at" in each ? open[each.at] : undefined;
          if (work !== undefined && each.kind === "end") {
            epochs.leave(work.epoch);
            work.overAtMs = nowMs;
          } else if (work !== undefined) {
            epochs.giveUp(work.epoch, nowMs);
            work.overAtMs = nowMs + LIFE_MS;
          }
          for (const [turn, mark] of marks.entries()) {
            const before = all.filter(({ turnsBefore }) => turnsBefore <= turn);
            const isDrained = before.every(({ overAtMs = Infinity }) => overAtMs <= nowMs) && nowMs >= 100 + LIFE_MS;
            expect(epochs.stateOf(mark, nowMs) === "drained").toBe(isDrained);
          }
        }
      }),
      { numRuns: count(300, 10_000) },
    );
  });

  it("are open while they are current, and so are unknown ones", () => {
    const epochs = new InFlightEpochs(LIFE_MS, 0);
    expect(epochs.stateOf(0, 1_000)).toBe("open");
    expect(epochs.stateOf(epochs.turn(), 1_000)).toBe("drained");
    expect(epochs.stateOf(7, 1_000)).toBe("open");
  });

  it("wait for messages that may still arrive after the process was stalled or started", () => {
    const epochs = new InFlightEpochs(LIFE_MS, 100);
    const first = epochs.turn();
    expect(epochs.stateOf(first, 109)).toBe("given-up");
    expect(epochs.stateOf(first, 110)).toBe("drained");
    epochs.stalled(200);
    const second = epochs.turn();
    expect(epochs.stateOf(second, 205)).toBe("given-up");
    expect(epochs.stateOf(second, 210)).toBe("drained");
  });
});
