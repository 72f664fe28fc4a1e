/** The Markdown tables that the benchmarks print. */
import { cpus } from "node:os";
import type { BenchArguments } from "./arguments.js";
import { isLastWriteWins, rows } from "./rows.js";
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
      "servers' µs": line.serverMicrosPerOp ?? "–",
      "median, ms": line.p50Ms.toFixed(1),
      "p99, ms": line.p99Ms.toFixed(1),
      ...(hasErrors && { failed: line.errors }),
    }));
  const method = [
    `${args.members} members, ${args.records.toLocaleString("en")} keys of ${args.valueBytes.toLocaleString("en")} bytes, zipfian`,
    ...(hasLoads ? [] : [`${args.concurrencies.join()} in flight`]),
    args.rounds === 1 ? `one round of ${args.seconds} s` : `medians of ${args.rounds} rounds of ${args.seconds} s`,
  ];
  const where = `${machine.model ?? "An unknown processor"}, ${machine.cpus} cores, Node ${machine.node}, ${date.slice(0, 10)}`;
  return `${method.join(", ")}. ${where}.\nEach share is of the null's rate in the rounds beside that row.\n\n${markdown(cells)}`;
}

export function loadText({ rate, concurrency }: Pick<Line, "rate" | "concurrency">): string {
  return rate === undefined ? `${concurrency} in flight` : `${rate} a second`;
}

export function goalText({ what, wanted, reached, met }: Goal): string {
  return `goal ${met ? "met" : "MISSED"}: ${what}: ${reached.toFixed(2)}, wanted ${wanted}`;
}

function requestText({ row, system, workload }: Line): string {
  const bucket = isLastWriteWins(row) ? "last-write-wins" : "default bucket";
  if (system.startsWith("kvorum")) return `${rows[row].title}, ${bucket}`;
  return Object.values(rows).find((each) => each.isPlain && each.workload === workload)?.title ?? workload;
}
