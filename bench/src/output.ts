/** The Markdown tables that the benchmarks print. */
import { cpus } from "node:os";
import type { BenchArguments } from "./arguments.js";
import { rows, stages } from "./rows.js";
import type { Goal, Line } from "./summary.js";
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
  ...{ null: "durable null Dynamo", "null-memory": "null Dynamo in memory", "bare-http": "bare `node:http`" },
  ...{ kvorum: "Kvorum", "kvorum-http": "Kvorum over HTTP" },
  ...{ before: "the other checkout", "before-http": "the other checkout over HTTP" },
  ...{ redis: "Redis Cluster with `WAIT 1`", nats: "NATS KV", etcd: "etcd" },
};

export function markdown(lines: readonly Cells[]): string {
  const [first = {}] = lines;
  const text = (cell: string | number): string =>
    typeof cell === "string" ? cell : Math.round(cell).toLocaleString("en");
  const rule = Object.values(first).map((cell) => (/^([\d.,]+|–)$/.test(text(cell)) ? "---:" : "---"));
  const all = [Object.keys(first), rule, ...lines.map((line) => Object.values(line).map(text))];
  return all.map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

export function matrixText(lines: readonly Line[], args: BenchArguments, date: string): string {
  const hasLoads = args.concurrencies.length > 1 || args.rates.length > 0;
  const hasErrors = lines.some(({ errors }) => errors > 0);
  // The null runs beside every row, but does the same for many of them.
  const keyOf = (line: Line): string => `${line.workload} ${loadText(line)}`;
  const isRepeated = (line: Line): boolean =>
    line.system === "null" && line !== lines.find((other) => other.system === "null" && keyOf(other) === keyOf(line));
  const cells = lines
    .filter((line) => !isRepeated(line))
    .map((line) => ({
      request: requestText(line),
      system: titles[line.system],
      ...(hasLoads && { load: loadText(line) }),
      "a second": line.opsPerSecond,
      "share of the null": line.ofNull?.toFixed(2) ?? "–",
      ...(args.before !== undefined && { "multiple of the other checkout": line.ofBefore?.toFixed(2) ?? "–" }),
      "servers' µs": line.serverMicrosPerOp ?? "–",
      "median, ms": line.p50Ms.toFixed(2),
      "p99, ms": line.p99Ms.toFixed(1),
      ...(hasErrors && { failed: line.errors }),
    }));
  const method = [
    `${args.members} members, ${args.records.toLocaleString("en")} keys of ${args.valueBytes.toLocaleString("en")} bytes, zipfian`,
    ...(hasLoads ? [] : [`${args.concurrencies.join()} in flight`]),
    args.rounds === 1 ? `one round of ${args.seconds} s` : `medians of ${args.rounds} rounds of ${args.seconds} s`,
    `after ${args.warmupSeconds} s of warm-up`,
  ];
  const where = `${machine.model ?? "An unknown processor"}, ${machine.cpus} cores, Node ${machine.node}, ${date.slice(0, 10)}`;
  return `${method.join(", ")}. ${where}.\nShares and multiples compare the rounds that ran next to each other.\n\n${markdown(cells)}`;
}

export function loadText({ rate, concurrency }: Pick<Line, "rate" | "concurrency">): string {
  return rate === undefined ? `${concurrency} in flight` : `${rate} a second`;
}

export function goalText({ what, wanted, reached, met }: Goal): string {
  return `goal ${met ? "met" : "MISSED"}: ${what}: ${reached.toFixed(2)}, wanted ${wanted}`;
}

function requestText({ row, system, workload }: Line): string {
  if (/^(kvorum|before)/.test(system)) return `${rows[row].title}, ${stages[rows[row].stage]}`;
  return Object.values(rows).find((each) => each.isPlain && each.workload === workload)?.title ?? workload;
}
