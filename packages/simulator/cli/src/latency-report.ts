/** Prints which requests of `--slow` were late or have failed: by kind, by fault, and the worst one of each kind. */
import type { LatencyCount } from "@kvorum/simulator";

export interface SeedsLatency extends LatencyCount {
  readonly seed: number;
  /** The command that tells the messages of the worst request. */
  readonly replay: string;
}

type Label = (count: SeedsLatency) => string;

export function latencyLines(counts: readonly SeedsLatency[]): string[] {
  if (counts.length === 0) return [];
  const bad = counts.filter(({ invariant }) => invariant !== undefined);
  const examples = [...groupsOf(bad, ({ invariant, kind }) => `${invariant}, ${kind}`)].flatMap(([name, group]) => {
    const { seed, nodes, rate, worst, replay } = worstOf(group);
    const seeds = new Set(group.map((each) => each.seed)).size;
    return [
      `VIOLATED ${name}: ${sum(group)} requests in ${seeds} seeds; the worst in seed ${seed}, with ${nodes} members and ${rate} requests a second`,
      `  ${worst.what}`,
      `  ${replay}`,
    ];
  });
  return [
    ...examples,
    "late or failed requests / those that were judged, and the longest time in ms:",
    ...table(
      counts,
      ({ kind }) => kind,
      ({ entrance }) => entrance,
    ),
    ...table(
      counts,
      ({ fault }) => fault,
      ({ nodes }) => `${nodes} members`,
    ),
    ...table(
      counts,
      ({ rate }) => `${rate} a second`,
      ({ entrance }) => entrance,
    ),
  ];
}

function table(counts: readonly SeedsLatency[], rowOf: Label, columnOf: Label): string[] {
  const columns = [...groupsOf(counts, columnOf).keys()];
  const line = (name: string, cells: readonly string[]): string =>
    `  ${name.padEnd(16)}${cells.map((cell) => cell.padStart(22)).join("")}`;
  const rows = [...groupsOf(counts, rowOf)].map(([name, row]) =>
    line(
      name,
      columns.map((column) => cellOf(row.filter((count) => columnOf(count) === column))),
    ),
  );
  return [line("", columns), ...rows, ""];
}

function cellOf(counts: readonly SeedsLatency[]): string {
  if (counts.length === 0) return "";
  const bad = sum(counts.filter(({ invariant }) => invariant !== undefined));
  return `${bad || "-"}/${sum(counts)} ${worstOf(counts).worst.tookMs.toFixed(0).padStart(5)}`;
}

function groupsOf(counts: readonly SeedsLatency[], labelOf: Label): Map<string, SeedsLatency[]> {
  const labels = [...new Set(counts.map(labelOf))].sort(new Intl.Collator("en", { numeric: true }).compare);
  return new Map(labels.map((label) => [label, counts.filter((count) => labelOf(count) === label)]));
}

function worstOf(counts: readonly SeedsLatency[]): SeedsLatency {
  return counts.reduce((a, b) => (b.worst.tookMs > a.worst.tookMs ? b : a));
}

function sum(counts: readonly SeedsLatency[]): number {
  return counts.reduce((all, { count }) => all + count, 0);
}
