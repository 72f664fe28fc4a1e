/** `bench`: the options of the load generator. The generator itself is in cli/bench. */
import { InvalidArgumentError, Option, type Command } from "commander";
import type { BenchOptions } from "../bench/run-bench.js";
import type { WorkloadName } from "../bench/workloads.js";
import { parseDuration } from "@kvorum/core/checks";
import { parseSize } from "../../config/size.js";
import { addClientCommand, urlOf, wholeNumber, type Cli, type ClientOptions } from "../cli.js";
import { exitCodes, usageError } from "../../terminal/exit.js";

interface BenchCommandOptions extends ClientOptions {
  readonly workload: WorkloadName;
  readonly records: number;
  readonly valueSize: number;
  readonly concurrency: number;
  readonly rate?: number;
  readonly seconds: number;
  readonly warmup: number;
  readonly seeds?: string;
  readonly bucket?: string;
  readonly consistent?: boolean;
  readonly load: boolean;
  readonly seed: number;
}

const WHOLE_MAX = 0xffff_ffff;

export function addBenchCommand(program: Command, cli: Cli): void {
  addClientCommand(
    program,
    "bench",
    "run a YCSB-style benchmark over the peer protocol, and report throughput and latency percentiles",
  )
    .addOption(
      new Option(
        "--workload <name>",
        "a: 50% reads, 50% updates; b: 95% reads; c: only reads; f: 50% reads, 50% read-modify-writes; w: only " +
          "updates",
      )
        .choices(["a", "b", "c", "f", "w"])
        .default("a"),
    )
    .option(
      "--records <count>",
      "the number of keys, which are accessed with a Zipfian skew of 0.99",
      wholeNumber(1, WHOLE_MAX),
      100_000,
    )
    .option("--value-size <bytes>", "the size of each value, such as 100 or 4KiB", sizeOf, 1024)
    .option("--concurrency <count>", "the number of operations in flight", wholeNumber(1, 65_536), 64)
    .option(
      "--rate <per-second>",
      "send this many operations per second, even when responses are slow",
      wholeNumber(1, WHOLE_MAX),
    )
    .option("--seconds <seconds>", "how long to measure, in seconds or as a duration such as 2m", secondsOf, 10)
    .option("--warmup <seconds>", "how long to run at full load before measuring", secondsOf, 2)
    .option("--seeds <host:port,…>", "the nodes' peer addresses (default: discovered through --url)")
    .option("--bucket <bucket>", "the bucket to use (default: bench, which is set to last write wins)")
    .option(
      "--consistent",
      "benchmark a strongly consistent bucket, and create it if necessary (default: bench-consistent)",
    )
    .option("--no-load", "skip loading the records, because an earlier run has stored them")
    .option(
      "--seed <number>",
      "the random seed; runs with the same seed access the same keys",
      wholeNumber(0, WHOLE_MAX),
      1,
    )
    .action((options: BenchCommandOptions) => runBench(cli, options));
}

async function runBench(cli: Cli, options: BenchCommandOptions): Promise<void> {
  let lastSaid = "";
  let reported = false;
  const exit = await cli.services.runBench(benchOptions(cli, options), {
    stdout: (line) => {
      reported = true;
      cli.io.stdout.write(`${line}\n`);
    },
    stderr: (line) => {
      lastSaid = line;
      cli.say(line);
    },
  });
  if (options.json === true && !reported) {
    await cli.printJson({ type: "urn:kvorum:bench-failed", title: "The benchmark has no results", detail: lastSaid });
  }
  cli.exit = exit === 0 ? exitCodes.done : exit === 2 ? exitCodes.usage : exitCodes.failed;
}

function benchOptions(cli: Cli, options: BenchCommandOptions): BenchOptions {
  const { workload, records, valueSize, concurrency, rate, seconds, warmup, load, seed, seeds, bucket, json } = options;
  const credentials = cli.credentials(options);
  const url =
    options.url ?? cli.io.env["KVORUM_URL"] ?? (credentials.tls && seeds === undefined ? urlOf(cli.io, options) : "");
  return {
    workload,
    records,
    concurrency,
    credentials,
    seconds,
    load,
    seed,
    valueBytes: valueSize,
    warmupSeconds: warmup,
    ...(rate === undefined ? {} : { rate }),
    ...(url === "" ? {} : { url }),
    ...(seeds === undefined ? {} : { seeds: seedList(seeds) }),
    ...(bucket === undefined ? {} : { bucket }),
    ...(options.consistent === true && { consistent: true }),
    ...(json === undefined ? {} : { json }),
  };
}

function seedList(text: string): string[] {
  const seeds = text.split(",").map((seed) => seed.trim());
  if (seeds.every((seed) => seed.includes(":"))) return seeds;
  throw usageError(`--seeds is ${JSON.stringify(text)}: expected comma-separated peer addresses as HOST:PORT`);
}

function sizeOf(text: string): number {
  return wholeNumber(1, WHOLE_MAX)(String(parseSize(text)));
}

function secondsOf(text: string): number {
  const value = Number(/[a-z]$/i.test(text.trim()) ? (parseDuration(text) ?? Number.NaN) / 1_000 : text);
  if (text.trim() !== "" && Number.isFinite(value) && value >= 0) return value;
  throw new InvalidArgumentError("It is a number of seconds, or a duration such as 2m.");
}
