/** The output of the benchmarks: the Markdown tables that they print, and the files that they save. */
import { mkdir, writeFile } from "node:fs/promises";
import { cpus } from "node:os";
import { dirname, relative } from "node:path";
import { fileURLToPath } from "node:url";
import type { BenchArguments } from "./arguments.js";
import { ratioText } from "./ratio.js";
import { rows, stages } from "./rows.js";
import { isSame, type Goal, type Line } from "./summary.js";
import type { SystemName } from "./systems/system.js";

/** The cells of one line, by the names of their columns. Numbers are rounded. */
export type Cells = Readonly<Record<string, string | number>>;

export const machine = {
  cpus: cpus().length,
  model: cpus()[0]?.model,
  node: process.version,
  platform: process.platform,
};

const titles: Readonly<Record<SystemName, string>> = {
  null: "baseline",
  "null-memory": "baseline in memory",
  "bare-http": "bare `node:http`",
  kvorum: "Kvorum",
  "kvorum-http": "Kvorum over HTTP",
  redis: "Redis Cluster with `WAIT 1`",
  nats: "NATS KV",
  etcd: "etcd",
  mongodb: "MongoDB",
  postgres: "PostgreSQL",
};

export function markdown(lines: readonly Cells[]): string {
  const [first = {}] = lines;
  const text = (cell: string | number): string =>
    typeof cell === "string" ? cell : Math.round(cell).toLocaleString("en");
  const rule = Object.values(first).map((cell) => (/^([\d.,]+( \(.*\))?|–)$/.test(text(cell)) ? "---:" : "---"));
  const all = [Object.keys(first), rule, ...lines.map((line) => Object.values(line).map(text))];
  return all.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

export function matrixText(lines: readonly Line[], args: BenchArguments, date: string): string {
  const hasLoads = lines.some((line) => line.rate !== undefined || line.concurrency !== lines[0]?.concurrency);
  const hasErrors = lines.some(({ errors }) => errors > 0);
  // The null runs beside every row, so it gets a column. It has a line only where no other system ran.
  const others = lines.filter(({ system }) => system !== "null");
  const baselineOf = (line: Line): Line | undefined =>
    lines.find((other) => other.system === "null" && isSame(other, line));
  const cells = lines
    .filter((line) => line.system !== "null" || !others.some((other) => isSame(other, line)))
    .map((line) => ({
      request: requestText(line),
      system: titles[line.system],
      ...(hasLoads && { load: loadText(line) }),
      "ops/s": line.opsPerSecond,
      "median, ms": line.p50Ms.toFixed(1),
      "p99, ms": line.p99Ms.toFixed(1),
      "server CPU, µs": line.serverMicrosPerOp ?? "–",
      ...(others.length < lines.length && {
        "baseline, ops/s": baselineOf(line)?.opsPerSecond ?? "–",
        "relative to the baseline": line.ofNull === null ? "–" : ratioText(line.ofNull),
      }),
      ...(hasErrors && { failed: line.errors }),
    }));
  const method = [
    `${args.members} members, ${args.records.toLocaleString("en")} keys of ${args.valueBytes.toLocaleString("en")} bytes, zipfian`,
    ...(hasLoads ? [] : [`${lines[0]?.concurrency} in flight`]),
    args.rounds === 1 ? `one round of ${args.seconds} s` : `medians of ${args.rounds} rounds of ${args.seconds} s`,
    `after ${args.warmupSeconds} s of warm-up`,
  ];
  return `${method.join(", ")}. ${machineText(date)}.\n\n${markdown(cells)}`;
}

export function machineText(date: string): string {
  return `${machine.model ?? "An unknown processor"}, ${machine.cpus} cores, Node ${machine.node}, ${date.slice(0, 10)}`;
}

/** Writes a result to `file`, or else to bench/results/`name`. */
export async function save(file: string | undefined, name: string, text: string): Promise<void> {
  const path = file ?? fileURLToPath(new URL(`../results/${name.replaceAll(":", "")}`, import.meta.url));
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, text);
  console.error(`written to ${relative(process.cwd(), path)}`);
}

export function loadText({ rate, concurrency }: Pick<Line, "rate" | "concurrency">): string {
  return rate === undefined ? `${concurrency} in flight` : `${rate} ops/s`;
}

export function goalText({ what, wanted, reached, met }: Goal): string {
  return `goal ${met ? "met" : "MISSED"}: ${what}: ${reached.toFixed(2)}, wanted ${wanted}`;
}

function requestText({ row, system, workload }: Line): string {
  const { title, stage } = rows[row];
  if (stage === "documents") return title;
  if (system.startsWith("kvorum")) return `${title}, ${stages[stage]}`;
  return Object.values(rows).find((each) => each.isPlain && each.workload === workload)?.title ?? workload;
}
