/**
 * The load generator sends exactly the operations of its workload, and measures them correctly in closed and open
 * loops.
 */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { OverloadedError, ValidationError } from "@kvorum/client/internal";
import { Latencies } from "../../../src/cli/bench/latency.js";
import { loadRecords } from "../../../src/cli/bench/load-records.js";
import { runLoad, type LoadOptions, type Target } from "../../../src/cli/bench/load.js";
import { recordKey, ValueSource, Workload, type WorkloadName } from "../../../src/cli/bench/workloads.js";

/** Counts the operations, answers them after a millisecond, and fails on request. */
class CountingTarget implements Target {
  inFlight = 0;
  inFlightMax = 0;
  reads = 0;
  updates = 0;
  readonly written = new Map<string, Uint8Array>();
  failures: (() => Error | undefined) | undefined;

  read(): Promise<void> {
    this.reads++;
    return this.#answer();
  }

  async update(key: string, value: Uint8Array): Promise<void> {
    this.updates++;
    await this.#answer();
    this.written.set(key, value);
  }

  async modify(key: string, value: Uint8Array): Promise<void> {
    await this.read();
    await this.update(key, value);
  }

  async #answer(): Promise<void> {
    this.inFlightMax = Math.max(this.inFlightMax, ++this.inFlight);
    await new Promise((resolve) => setTimeout(resolve, 1));
    this.inFlight--;
    const failure = this.failures?.();
    if (failure !== undefined) throw failure;
  }
}

function options(target: Target, name: WorkloadName, more: Partial<LoadOptions> = {}): LoadOptions {
  const workload = new Workload(name, 100, 1);
  return { target, workload, values: new ValueSource(16, 1), concurrency: 8, warmupMs: 0, durationMs: 60, ...more };
}

describe("runLoad", () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());
  const run = async (load: LoadOptions) => (await Promise.all([runLoad(load), vi.runAllTimersAsync()]))[0];

  test("keeps exactly the requested number of operations in flight", async () => {
    const target = new CountingTarget();
    await run(options(target, "a", { concurrency: 5 }));
    expect(target.inFlightMax).toBe(5);
    expect(target.inFlight).toBe(0);
  });

  test.each([
    ["a", 0.5],
    ["b", 0.95],
    ["c", 1],
    ["f", 0.5],
    ["w", 0],
  ] as const)("makes workload %s read in a share of %d of its operations", (name, share) => {
    const workload = new Workload(name, 100, 1);
    const ops = Array.from({ length: 20_000 }, () => workload.nextOp());
    expect(ops.filter((op) => op === "read").length / ops.length).toBeCloseTo(share, 1.5);
  });

  test("with a rate, starts operations on schedule and measures latency from the scheduled time", async () => {
    const target = new CountingTarget();
    const free = target.read.bind(target);
    // One read takes long, and there is only one caller. The operations that became due in the meantime have waited,
    // although each is then answered immediately.
    target.read = async () => {
      if (target.reads === 20) await new Promise((resolve) => setTimeout(resolve, 100));
      await free();
    };
    const result = await run(options(target, "c", { rate: 200, concurrency: 1, durationMs: 500 }));
    expect(result.ops).toBe(100);
    expect(result.read.p95Ms).toBeGreaterThan(50);
    const closed = await run(options(new CountingTarget(), "c", { durationMs: 100 }));
    expect(closed.read.p50Ms).toBeLessThan(50);
  });

  test("counts only operations that succeeded", async () => {
    const target = new CountingTarget();
    const result = await run(options(target, "a", { durationMs: 200 }));
    expect(result.read.count).toBeGreaterThan(0);
    // Operations that were still running at the end were sent but do not count.
    expect(target.reads + target.updates - result.ops).toBeLessThanOrEqual(8);
    expect(result.opsPerSecond).toBeCloseTo(result.ops / 0.2, 5);
    expect(result.errors).toEqual({});
  });

  test("does not count the operations of the warm-up", async () => {
    const target = new CountingTarget();
    const result = await run(options(target, "c", { warmupMs: 100, durationMs: 100 }));
    expect([target.reads, result.ops]).toEqual([8 * 200, 8 * 100]);
  });

  test("counts failed operations by error code, and pauses after each", async () => {
    const target = new CountingTarget();
    target.failures = () => new OverloadedError("slow down", undefined);
    const result = await run(options(target, "c", { durationMs: 100 }));
    expect(result.ops).toBe(0);
    expect(result.errors["overloaded"]).toBe(target.reads);
    expect(result.firstError).toBe("slow down");
    expect(target.reads).toBeLessThanOrEqual(8 * 12);
  });

  test("stops with an error that is a mistake in the program, instead of counting it", async () => {
    const target = new CountingTarget();
    target.failures = () => new TypeError("a mistake");
    await expect(run(options(target, "c"))).rejects.toThrow(TypeError);
  });

  test("sends the same operations for the same seed", () => {
    const asked = (seed: number): string[] => {
      const workload = new Workload("a", 1_000, seed);
      return Array.from({ length: 200 }, () => `${workload.nextOp()} ${workload.nextKey()}`);
    };
    expect(asked(7)).toEqual(asked(7));
    expect(asked(7)).not.toEqual(asked(8));
  });
});

describe("loadRecords", () => {
  test("writes every record once, with different values of the requested size", async () => {
    const target = new CountingTarget();
    await loadRecords(target, 100, new ValueSource(64, 1), 7);
    expect([...target.written.keys()].sort()).toEqual(Array.from({ length: 100 }, (_, i) => recordKey(i)).sort());
    expect(target.updates).toBe(100);
    expect(target.inFlightMax).toBe(7);
    expect([...target.written.values()].every((value) => value.length === 64)).toBe(true);
    expect(new Set([...target.written.values()].map((value) => value.toString())).size).toBe(100);
  });

  test("repeats a write until it succeeds", async () => {
    const target = new CountingTarget();
    let calls = 0;
    target.failures = () => (++calls % 3 === 0 ? new OverloadedError("slow down", undefined) : undefined);
    await loadRecords(target, 20, new ValueSource(8, 1), 4);
    expect(target.written.size).toBe(20);
  });

  test("stops if a record cannot be written at all", async () => {
    const target = new CountingTarget();
    target.failures = () => new TypeError("a mistake");
    await expect(loadRecords(target, 3, new ValueSource(8, 1), 1)).rejects.toThrow(TypeError);
    target.failures = () => new ValidationError("bad-parameter", "never");
    await expect(loadRecords(target, 3, new ValueSource(8, 1), 1)).rejects.toMatchObject({ code: "bad-parameter" });
  });
});

describe("a summary of latencies", () => {
  test("has percentiles with an error below 1 %", () => {
    const latencies = new Latencies();
    for (let ms = 1; ms <= 1_000; ms++) latencies.record(ms);
    const { count, meanMs, p50Ms, p95Ms, p99Ms, p999Ms, maxMs } = latencies.summary();
    expect(count).toBe(1_000);
    const near = (value: number, wanted: number): void => expect(Math.abs(value / wanted - 1)).toBeLessThan(0.01);
    near(meanMs, 500.5);
    near(p50Ms, 500);
    near(p95Ms, 950);
    near(p99Ms, 990);
    near(p999Ms, 999);
    near(maxMs, 1_000);
  });

  test("is zero without any measurement", () => {
    expect(new Latencies().summary()).toMatchObject({ count: 0, p50Ms: 0, maxMs: 0 });
  });

  test("counts values that are out of range as the nearest possible ones", () => {
    const latencies = new Latencies();
    latencies.record(0);
    latencies.record(1e12);
    expect(latencies.summary().count).toBe(2);
  });
});
