/** `kvorum bench`: finds the cluster, writes the records, runs one workload and prints the result. */
import { connect, KvorumError } from "@kvorum/client";
import { limits } from "@kvorum/core";
import { clientTarget } from "./client-target.js";
import {
  BENCH_BUCKET,
  discover,
  prepareBucket,
  SetupError,
  type BucketConflicts,
  type Credentials,
} from "./cluster-setup.js";
import { loadRecords } from "./load-records.js";
import { runLoad, type Target } from "./load.js";
import { reportText, type BenchReport } from "./report.js";
import { ValueSource, Workload, workloadNames, type WorkloadName } from "./workloads.js";

export interface BenchOptions {
  readonly workload: WorkloadName;
  readonly records: number;
  readonly valueBytes: number;
  readonly concurrency: number;
  /**
   * The rate in ops/s at which operations are due, even while responses are slow. They start late if `concurrency` of
   * them are already in flight. Without a rate, `concurrency` operations are kept in flight: when one ends, the next
   * starts.
   */
  readonly rate?: number;
  readonly seconds: number;
  /** Seconds of full load before the measurement; 2 by default. */
  readonly warmupSeconds?: number;
  /**
   * The `host:port` addresses at which the benchmark's client connects to members, with the peer protocol. By default
   * the member at `url` is asked for them.
   */
  readonly seeds?: readonly string[];
  /** The HTTP address of any member. */
  readonly url?: string;
  /** The token and the TLS settings with which to connect to the cluster. */
  readonly credentials?: Credentials;
  readonly bucket?: string;
  /**
   * Benchmarks a strongly consistent bucket. If the bucket is new or empty, it is made strongly consistent. One that
   * already is so is recognized without this option.
   */
  readonly consistent?: boolean;
  /** Whether to write the records first. Set it to false if they exist from an earlier run. */
  readonly load?: boolean;
  /**
   * The seed of the random generator. Runs with the same seed and the same number of records draw the same sequence of
   * keys.
   */
  readonly seed?: number;
  /** Print one JSON document instead of a table. */
  readonly json?: boolean;
  readonly timeoutMs?: number;
}

/** Receives the result on `stdout` and messages on `stderr`. Each text comes without a final newline. */
export interface BenchOutput {
  stdout(line: string): void;
  stderr(line: string): void;
}

const DEFAULT_URL = "http://127.0.0.1:7400";
const WARMUP_SECONDS = 2;
const LOAD_CONCURRENCY_MIN = 64;
const LOAD_STEPS = 10;

const processOutput: BenchOutput = {
  stdout: (line) => void process.stdout.write(`${line}\n`),
  stderr: (line) => void process.stderr.write(`${line}\n`),
};

/**
 * Runs the benchmark, and resolves to the exit code: 0 if all went well, 1 if the run failed or an operation after the
 * warm-up did, and 2 for invalid options.
 */
export async function runBench(options: BenchOptions, output: BenchOutput = processOutput): Promise<number> {
  const problem = optionProblem(options);
  if (problem !== undefined) {
    output.stderr(problem);
    return 2;
  }
  try {
    const report = await bench(options, output);
    output.stdout(options.json === true ? JSON.stringify(report) : reportText(report));
    return Object.keys(report.errors).length === 0 ? 0 : 1;
  } catch (error) {
    if (!(error instanceof KvorumError || error instanceof SetupError)) throw error;
    output.stderr(`bench: ${error.message}`);
    return 1;
  }
}

async function bench(options: BenchOptions, output: BenchOutput): Promise<BenchReport> {
  const { workload, records, valueBytes, concurrency, rate, seconds, consistent = false, seed = 1 } = options;
  const { bucket = consistent ? `${BENCH_BUCKET}-consistent` : BENCH_BUCKET } = options;
  const { seeds, conflicts } = await findCluster(options, bucket);
  const client = await connect(seeds, {
    timeout: options.timeoutMs ?? limits.requestTimeoutMs,
    ...options.credentials,
  });
  try {
    const isConsistent = consistent || (await client.configuration(bucket)).consistency === "consistent";
    const target = clientTarget(client, bucket, valueBytes, isConsistent);
    const values = new ValueSource(valueBytes, seed);
    if (options.load !== false) await load(target, records, values, concurrency, output);
    const result = await runLoad({
      target,
      workload: new Workload(workload, records, seed),
      values,
      concurrency,
      rate,
      warmupMs: (options.warmupSeconds ?? WARMUP_SECONDS) * 1000,
      durationMs: seconds * 1000,
    });
    const kind = isConsistent ? ({ conflicts: null, consistency: "consistent" } as const) : { conflicts };
    return { workload, bucket, ...kind, records, valueBytes, concurrency, ...result };
  } finally {
    await client.close();
  }
}

async function findCluster(
  { seeds, url, credentials, consistent }: BenchOptions,
  bucket: string,
): Promise<{ readonly seeds: readonly string[]; readonly conflicts: BucketConflicts | null }> {
  if (seeds !== undefined && url === undefined) return { seeds, conflicts: null };
  const found = await discover(url ?? DEFAULT_URL, credentials);
  const conflicts = consistent === true ? null : await prepareBucket(bucket, found.urls, credentials);
  return { seeds: seeds ?? found.seeds, conflicts };
}

async function load(
  target: Target,
  records: number,
  values: ValueSource,
  concurrency: number,
  output: BenchOutput,
): Promise<void> {
  const started = performance.now();
  const step = Math.max(1, Math.ceil(records / LOAD_STEPS));
  await loadRecords(target, records, values, Math.max(concurrency, LOAD_CONCURRENCY_MIN), (done) => {
    if (done % step === 0 || done === records) output.stderr(`wrote ${done} of ${records} records`);
  });
  const seconds = (performance.now() - started) / 1000;
  output.stderr(`loading took ${seconds.toFixed(1)} s, ${Math.round(records / seconds)} records a second`);
}

/** Describes the first invalid option; undefined if all are valid. */
function optionProblem(options: BenchOptions): string | undefined {
  const { workload, records, valueBytes, concurrency, rate = 1, seconds, warmupSeconds = 0 } = options;
  const whole = (value: number, max: number): boolean => Number.isInteger(value) && value >= 1 && value <= max;
  if (!workloadNames.includes(workload)) return `the workload is one of ${workloadNames.join(", ")}, not ${workload}`;
  if (!whole(records, 0xffff_ffff)) return `the number of records is a whole number from 1, not ${records}`;
  if (!whole(valueBytes, limits.valueBytesCeiling))
    return `a value has 1 to ${limits.valueBytesCeiling} bytes, not ${valueBytes}`;
  if (!whole(concurrency, limits.requestsInFlightMax)) {
    return `the concurrency is 1 to ${limits.requestsInFlightMax}, not ${concurrency}`;
  }
  if (!(rate > 0 && Number.isFinite(rate))) return `the rate is more than 0 operations a second, not ${rate}`;
  if (!(seconds > 0 && Number.isFinite(seconds))) return `the duration is more than 0 seconds, not ${seconds}`;
  if (!(warmupSeconds >= 0 && Number.isFinite(warmupSeconds)))
    return `the warm-up is 0 seconds or more, not ${warmupSeconds}`;
  return undefined;
}
