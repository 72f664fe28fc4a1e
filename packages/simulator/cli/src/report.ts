/** Prints the totals, as text or as one JSON document. */
import { excuses } from "@kvorum/simulator";
import { latencyLines } from "./latency-report.js";
import type { Totals } from "./totals.js";

export interface Spent {
  /** Wall-clock time. */
  readonly seconds: number;
  /** CPU time of all threads. */
  readonly cpuSeconds: number;
  readonly commit: string;
}

export function jsonReport(totals: Totals, spent: Spent): string {
  const { seeds, steps, virtualMs, acknowledged, unknown, violations, digest } = totals;
  return JSON.stringify({
    seeds,
    steps,
    virtualSeconds: Math.round(virtualMs / 1000),
    violations,
    digest,
    acknowledged,
    unknown,
    faults: sorted(totals.faults),
    sometimes: sorted(totals.sometimes),
    excused: sorted(totals.excused),
    void: totals.void,
    commit: spent.commit,
    speed: speedOf(totals, spent),
  });
}

export function textReport(totals: Totals, spent: Spent): string {
  const { seeds, acknowledged, unknown, virtualMs, steps, violations } = totals;
  const speed = speedOf(totals, spent);
  const inTables = new Set(totals.latencies.map(({ invariant }) => invariant));
  const listed = violations.filter(({ invariant }) => !inTables.has(invariant));
  return [
    ...latencyLines(totals.latencies),
    ...listed
      .slice(0, VIOLATIONS_SHOWN)
      .flatMap(({ seed, invariant, what, replay }) => [
        `VIOLATED ${invariant} at seed ${seed}, commit ${spent.commit}`,
        `  ${what}`,
        `  ${replay}`,
      ]),
    ...(listed.length > VIOLATIONS_SHOWN ? [`… and ${listed.length - VIOLATIONS_SHOWN} more`] : []),
    `${seeds} seeds, ${violations.length} violations, digest ${totals.digest}`,
    `${acknowledged} acknowledged writes (${(acknowledged / Math.max(1, seeds)).toFixed(0)} a seed), ${unknown} of unknown outcome`,
    `${steps} events in ${(virtualMs / 1000).toFixed(0)} virtual seconds; took ${spent.seconds.toFixed(1)} s: ${speed.seedsPerMinute} seeds a minute, ${speed.eventsPerCpuSecond} events a second of CPU, ${speed.virtualPerRealSecond} virtual seconds a second`,
    `faults that bit: ${words(totals.faults)}`,
    `sometimes: ${words(totals.sometimes)}`,
    ...(totals.options.includes("--slow") ? [] : excusedLines(totals)),
    ...totals.void.map((reason) => `VOID: ${reason}`),
  ].join("\n");
}

const VIOLATIONS_SHOWN = 10;

const HEADINGS = [
  ["findings", "excused findings, each a violation but for its exception:"],
  ["skipped checks", "skipped checks, whose result is unknown:"],
] as const;

/** A line for each excuse that applied, and one for all others. */
function excusedLines({ excused }: Totals): string[] {
  const all = Object.entries(excuses);
  const width = Math.max(...all.map(([name]) => name.length));
  const applied = HEADINGS.flatMap(([kind, heading]) => {
    const rows = all.flatMap(([name, { counts, anchor }]) => {
      const { times, runs } = excused.get(name) ?? {};
      if (counts !== kind || times === undefined) return [];
      const inRuns = `in ${runs} ${runs === 1 ? "run" : "runs"}`;
      return `  ${name.padEnd(width)} ${String(times).padStart(6)} ${inRuns.padEnd(12)} SPEC.md#${anchor}`;
    });
    return rows.length === 0 ? [] : [heading, ...rows];
  });
  const unused = all.flatMap(([name]) => (excused.has(name) ? [] : name));
  return [...applied, `excuses that never applied (see --excuses): ${unused.join(", ") || "none"}`];
}

function speedOf(totals: Totals, spent: Spent): Record<string, number> {
  const seconds = Math.max(spent.seconds, 0.001);
  return {
    seconds: Math.round(seconds * 10) / 10,
    seedsPerMinute: Math.round((totals.seeds * 60) / seconds),
    eventsPerCpuSecond: Math.round(totals.steps / Math.max(spent.cpuSeconds, 0.001)),
    virtualPerRealSecond: Math.round(totals.virtualMs / 1000 / seconds),
  };
}

function sorted<T>(counts: ReadonlyMap<string, T>): Record<string, T> {
  return Object.fromEntries([...counts].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function words(counts: ReadonlyMap<string, number>): string {
  return Object.entries(sorted(counts))
    .map(([name, count]) => `${name} ${count}`)
    .join(", ");
}
