/** How soon a process notices that it is busy. */
import { performance } from "node:perf_hooks";
import { expect, it, onTestFinished, vi } from "vitest";
import { watchUtilization } from "../../src/base/utilization.js";

it("notices a burst after a pause within a few milliseconds, and then measures for longer", () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const loop = { idle: 0, active: 0 };
  vi.spyOn(performance, "now").mockImplementation(() => loop.idle + loop.active);
  vi.spyOn(performance, "eventLoopUtilization").mockImplementation((later = { ...loop, utilization: 0 }, earlier) => {
    const idle = later.idle - (earlier?.idle ?? 0);
    const active = later.active - (earlier?.active ?? 0);
    return { idle, active, utilization: active / (idle + active) };
  });
  const utilization = watchUtilization();
  const after = (state: "idle" | "active", ms: number): number => {
    loop[state] += ms;
    return utilization();
  };
  expect([after("idle", 1_000), after("active", 15), after("idle", 50), after("idle", 60)]).toEqual([0, 1, 1, 0]);
});
