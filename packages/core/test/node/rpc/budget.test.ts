/** Requests of clients slow down background work, but never stop it (I39). */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { Scope } from "../../../src/base/scope.js";
import { Budget } from "../../../src/node/rpc/budget.js";
import { Timeline } from "../timeline.js";

const KIB = 1024;

function world() {
  const timeline = new Timeline();
  const clock = {
    monotonicMs: () => timeline.nowMs,
    wallMs: () => timeline.nowMs,
    after: (delayMs, run) => timeline.after(delayMs, run),
  };
  const scope = new Scope(clock);
  const budget = new Budget(clock, scope);
  const sent = { bytes: 0 };
  /** Requests budget without end, 64 KiB at a time. */
  const pump = (): void => void budget.spend("transfers", 64 * KIB, () => ((sent.bytes += 64 * KIB), pump()));
  /**
   * Runs for a second in which a client's request ends every 10 ms with this latency, and returns the bytes of
   * background work.
   */
  const second = (latencyMs: number): number => {
    const before = sent.bytes;
    for (let i = 0; i < 100; i++) {
      budget.answered(latencyMs);
      timeline.run(10);
    }
    return sent.bytes - before;
  };
  return { timeline, scope, budget, pump, second };
}

describe("the budget for background work", () => {
  it("allows a first burst at once, and then a limited number of bytes per second", () => {
    const { timeline, budget } = world();
    let went = 0;
    for (let i = 0; i < 1_000; i++) budget.spend("hints", 128 * KIB, () => went++);
    expect(went).toBe(limits.backgroundBurstBytes / (128 * KIB));
    timeline.run(1_000);
    expect(went).toBeGreaterThan(400);
    expect(went * 128 * KIB).toBeLessThanOrEqual(limits.backgroundBytesPerSecondMax + limits.backgroundBurstBytes);
  });

  it("shrinks to a minimum while clients' requests become slower, and grows again afterwards", () => {
    const { pump, second } = world();
    pump();
    const calm = second(1);
    for (let i = 0; i < 5; i++) second(10);
    const felt = second(10);
    expect(felt).toBeLessThan(calm / 20);
    expect(felt).toBeGreaterThanOrEqual(limits.backgroundBytesPerSecondMin / 2);
    for (let i = 0; i < 10; i++) second(1);
    expect(second(1)).toBeGreaterThan(calm / 2);
  });

  it("alternates between kinds of work, so that a hint does not wait for a whole transfer", () => {
    const { timeline, budget } = world();
    const order: string[] = [];
    for (let i = 0; i < 50; i++) budget.spend("transfers", 512 * KIB, () => order.push("transfer"));
    for (let i = 0; i < 3; i++) budget.spend("hints", KIB, () => order.push("hint"));
    timeline.run(1_000);
    expect(order.length).toBe(53);
    expect(order.lastIndexOf("hint")).toBeLessThan(10);
  });

  it("does not start cancelled work, and nothing after it was stopped", () => {
    const { timeline, scope, budget } = world();
    const went: string[] = [];
    budget.spend("repair", 10 * limits.backgroundBurstBytes, () => went.push("large"));
    const cancel = budget.spend("repair", 1, () => went.push("cancelled"));
    budget.spend("repair", 1, () => went.push("small"));
    cancel();
    timeline.run(2_000);
    expect(went).toEqual(["large", "small"]);
    budget.spend("repair", 10 * limits.backgroundBurstBytes, () => {});
    budget.spend("repair", 1, () => went.push("too late"));
    scope.stop();
    timeline.run(10_000);
    expect(went).toEqual(["large", "small"]);
    expect(budget.waiting).toBe(0);
  });
});
