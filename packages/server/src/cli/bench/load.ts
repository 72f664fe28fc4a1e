/**
 * The load generator, with two kinds of load.
 *
 * In a closed loop, as in YCSB, a fixed number of callers each send the next operation when the last one was answered.
 * So a slow answer also delays the operations after it, and hides their latency.
 *
 * In an open loop, operations are due at a fixed rate, also while answers are slow. Latencies are measured from the
 * time at which an operation was due ("coordinated omission": Tene, "How NOT to Measure Latency", 2013).
 */
import { KvorumError } from "@kvorum/client/internal";
import { Latencies, type LatencySummary } from "./latency.js";
import type { Op, ValueSource, Workload } from "./workloads.js";

/**
 * The system under load. Its promises are rejected if an operation fails. Reading a missing record is a failure too.
 */
export interface Target {
  read(key: string): Promise<void>;
  update(key: string, value: Uint8Array): Promise<void>;
  /** A read-modify-write: reads the key, then writes with the causal context of that read. */
  modify(key: string, value: Uint8Array): Promise<void>;
}

export interface LoadOptions {
  readonly target: Target;
  readonly workload: Pick<Workload, "nextOp" | "nextKey">;
  readonly values: ValueSource;
  /**
   * The number of operations in flight. With a fixed `rate` (an open loop) this is the maximum: further operations
   * start late, and their waiting time counts as latency.
   */
  readonly concurrency: number;
  /**
   * The rate in ops/s at which operations are due, however slow the responses are (an open loop). If it is undefined,
   * each caller sends its next operation when its last one has ended (a closed loop).
   */
  readonly rate?: number | undefined;
  /**
   * How long to run the same load before the measurement begins, so that connections, caches and compiled code are
   * warm.
   */
  readonly warmupMs: number;
  readonly durationMs: number;
}

export interface LoadResult {
  readonly seconds: number;
  /** The number of operations that succeeded during the measurement. */
  readonly ops: number;
  readonly opsPerSecond: number;
  readonly read: LatencySummary;
  readonly update: LatencySummary;
  readonly modify: LatencySummary;
  /** The number of operations that failed after the warm-up, by error code. Their latencies are not recorded. */
  readonly errors: Readonly<Record<string, number>>;
  /**
   * The message of the first failure, which says more than its code. That failure may be from the warm-up. Null if
   * nothing failed.
   */
  readonly firstError: string | null;
}

/**
 * How long each of the benchmark's concurrent callers pauses after a failure. Without a pause, the callers of an
 * unreachable cluster would keep the event loop busy, and no timer or socket would be served.
 */
export const ERROR_PAUSE_MS = 10;

/**
 * Runs the workload, and resolves when the last operation has ended. An operation that fails with an error of the
 * client (`KvorumError`) does not end the run; after the warm-up, it is counted in the result's `errors`.
 */
export async function runLoad(options: LoadOptions): Promise<LoadResult> {
  const run = new Run(options);
  await (options.rate === undefined ? closedLoop(run, options) : openLoop(run, options, options.rate));
  return run.result();
}

/** The operations of one run, with their latencies and failures. */
class Run {
  readonly #options: LoadOptions;
  readonly #latencies: Readonly<Record<Op, Latencies>> = {
    read: new Latencies(),
    update: new Latencies(),
    modify: new Latencies(),
  };
  readonly #errors = new Map<string, number>();
  #firstError: string | null = null;
  readonly #countFrom: number;
  readonly end: number;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#countFrom = performance.now() + options.warmupMs;
    this.end = this.#countFrom + options.durationMs;
  }

  /**
   * Sends one operation of the benchmark. Its latency is measured from `dueAt`, the time at which it should have
   * started, so that a late start counts too. It is recorded only if the operation succeeds between the end of the
   * warm-up and the end of the run.
   */
  async operate(dueAt: number): Promise<void> {
    const { target, workload, values } = this.#options;
    const op = workload.nextOp();
    const key = workload.nextKey();
    try {
      await (op === "read" ? target.read(key) : target[op](key, values.next()));
      const now = performance.now();
      if (now >= this.#countFrom && now < this.end) this.#latencies[op].record(now - dueAt);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      this.#firstError ??= error.message;
      if (performance.now() >= this.#countFrom) this.#errors.set(error.code, (this.#errors.get(error.code) ?? 0) + 1);
      await pause(ERROR_PAUSE_MS);
    }
  }

  result(): LoadResult {
    const read = this.#latencies.read.summary();
    const update = this.#latencies.update.summary();
    const modify = this.#latencies.modify.summary();
    const seconds = this.#options.durationMs / 1000;
    const ops = read.count + update.count + modify.count;
    const errors = Object.fromEntries(this.#errors);
    return { seconds, ops, opsPerSecond: ops / seconds, read, update, modify, errors, firstError: this.#firstError };
  }
}

async function closedLoop(run: Run, { concurrency }: LoadOptions): Promise<void> {
  const caller = async (): Promise<void> => {
    for (let now = performance.now(); now < run.end; now = performance.now()) await run.operate(now);
  };
  await Promise.all(Array.from({ length: concurrency }, caller));
}

/**
 * Runs an open loop, in which operations are due at a fixed `rate` per second, however slow the responses are. Each of
 * the concurrent callers takes the next operation of that schedule, and waits until it is due.
 */
async function openLoop(run: Run, { concurrency }: LoadOptions, rate: number): Promise<void> {
  const start = performance.now();
  let taken = 0;
  const caller = async (): Promise<void> => {
    for (;;) {
      const dueAt = start + (taken++ * 1000) / rate;
      if (dueAt >= run.end) return;
      const earlyMs = dueAt - performance.now();
      // Timers are accurate to a millisecond, so an operation that is due in less than a millisecond starts now.
      if (earlyMs >= 1) await pause(earlyMs);
      await run.operate(Math.min(dueAt, performance.now()));
    }
  };
  await Promise.all(Array.from({ length: concurrency }, caller));
}

/** Sleeps with the global `setTimeout`, which tests replace by a fake timer. */
function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
