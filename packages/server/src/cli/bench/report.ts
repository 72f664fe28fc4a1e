/** The result of a benchmark run, and its text for people. With `--json`, the command prints the object itself. */
import Table from "cli-table3";
import type { LatencySummary } from "./latency.js";
import type { BucketConflicts } from "./cluster-setup.js";
import type { LoadResult } from "./load.js";
import type { WorkloadName } from "./workloads.js";

export interface BenchReport extends LoadResult {
  readonly workload: WorkloadName;
  readonly bucket: string;
  /**
   * How the bucket handles conflicts. Null for a strongly consistent bucket, which has none. Also null if peer
   * addresses (`--seeds`) were given without a URL, because the benchmark reads this setting through the HTTP API.
   */
  readonly conflicts: BucketConflicts | null;
  /** Set only for a strongly consistent bucket. */
  readonly consistency?: "consistent";
  readonly records: number;
  readonly valueBytes: number;
  readonly concurrency: number;
}

/** Formats the result of a benchmark for the terminal: its settings, a table of latencies, and any failures. */
export function reportText(report: BenchReport): string {
  const { workload, concurrency, seconds, records, valueBytes } = report;
  const head = `workload ${workload}, ${concurrency} in flight, ${seconds} s, ${records} records of ${valueBytes} bytes`;
  const table = new Table({
    head: ["operation", "ops/s", "mean ms", "p50", "p95", "p99", "p99.9", "max"],
    colAligns: ["left", "right", "right", "right", "right", "right", "right", "right"],
    style: { head: [], border: [] },
  });
  for (const op of ["read", "update", "modify"] as const) {
    if (report[op].count > 0) table.push([op, rate(report[op].count / seconds), ...latencyCells(report[op])]);
  }
  const total = `${rate(report.opsPerSecond)} ops/s`;
  return [head, conflictsText(report), table.toString(), total, ...errorLines(report)].join("\n");
}

function conflictsText({ bucket, conflicts, consistency }: BenchReport): string {
  if (consistency !== undefined) return `bucket ${bucket} is consistent: reads and writes are linearizable`;
  switch (conflicts) {
    case "lww":
      return `bucket ${bucket} is last-write-wins: updates overwrite blindly, as YCSB's do`;
    case "siblings":
      return `bucket ${bucket} keeps siblings: each blind update adds one, up to the limit; figures fall as they pile up`;
    case null:
      return `bucket ${bucket}: how it treats conflicts is not known here; give --url rather than --seeds to have it set`;
  }
}

function errorLines({ errors, firstError }: LoadResult): string[] {
  const counts = Object.entries(errors).map(([code, count]) => `failed: ${count} × ${code}`);
  return firstError === null ? counts : [...counts, `the first failure: ${firstError}`];
}

function latencyCells({ meanMs, p50Ms, p95Ms, p99Ms, p999Ms, maxMs }: LatencySummary): string[] {
  return [meanMs, p50Ms, p95Ms, p99Ms, p999Ms, maxMs].map((ms) => ms.toFixed(2));
}

function rate(perSecond: number): string {
  return Math.round(perSecond).toLocaleString("en");
}
