/** Puts load on servers, and measures what it costs. */
import { createWriteStream } from "node:fs";
import { pipeline } from "node:stream/promises";
import { runLoad, type LoadOptions, type LoadResult } from "../../packages/server/dist/cli/bench/load.js";
import { cpuMicros } from "./cpu-time.js";
import { median } from "./median.js";
import { ratioOf, type Ratio } from "./ratio.js";

export const IN_FLIGHT = 64;

export interface Measured extends LoadResult {
  /** The user and system time for one operation: of all servers together, and of this process. Null if the system does not tell. */
  readonly serverMicrosPerOp: number | null;
  readonly clientMicrosPerOp: number | null;
}

export async function measureLoad(pids: readonly number[], load: LoadOptions): Promise<Measured> {
  if (load.warmupMs > 0) await runLoad({ ...load, warmupMs: 0, durationMs: load.warmupMs });
  const before = cpuMicros(pids);
  const client = process.cpuUsage();
  const result = await runLoad({ ...load, warmupMs: 0 });
  const after = cpuMicros(pids);
  const { user, system } = process.cpuUsage(client);
  const isKnown = before !== undefined && after !== undefined && result.ops > 0;
  return {
    ...result,
    serverMicrosPerOp: isKnown ? (after - before) / result.ops : null,
    clientMicrosPerOp: result.ops > 0 ? (user + system) / result.ops : null,
  };
}

/** If several kinds of operations run together, tables show the latency of the slowest kind. */
export function slowest({ read, update, modify }: LoadResult, percentile: "p50Ms" | "p99Ms" | "p999Ms"): number {
  return Math.max(read[percentile], update[percentile], modify[percentile]);
}

/** The median throughput of some rounds, in operations per second. */
export function throughputOf(rounds: readonly Pick<Measured, "opsPerSecond">[]): number {
  return median(rounds.map(({ opsPerSecond }) => opsPerSecond));
}

/** Compares the throughputs of rounds that ran next to each other. */
export function shareOf(own: readonly Measured[], others: readonly Measured[]): Ratio {
  const rates = (rounds: readonly Measured[]): number[] => rounds.map(({ opsPerSecond }) => opsPerSecond);
  return ratioOf(rates(own), rates(others));
}

export function failuresOf({ errors }: LoadResult): number {
  return Object.values(errors).reduce((sum, count) => sum + count, 0);
}

/** Calls `operation` with the numbers below `count`, `inFlight` at a time. */
export async function repeat(
  count: number,
  operation: (number: number) => Promise<unknown>,
  inFlight = IN_FLIGHT,
): Promise<void> {
  let next = 0;
  const caller = async (): Promise<void> => {
    while (next < count) await operation(next++);
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
}

/** Returns the seconds that `work` took, and its result. */
export async function timed<T>(work: () => Promise<T>): Promise<[seconds: number, result: T]> {
  const beganMs = performance.now();
  const result = await work();
  return [(performance.now() - beganMs) / 1_000, result];
}

/** Writes a file for `kvorum import`. */
export function writeLines(file: string, count: number, lineOf: (at: number) => string): Promise<void> {
  function* lines(): Generator<string> {
    for (let at = 0; at < count; at++) yield `${lineOf(at)}\n`;
  }
  return pipeline(lines(), createWriteStream(file));
}
