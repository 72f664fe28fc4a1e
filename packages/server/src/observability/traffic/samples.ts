/**
 * Request rates and latencies of the last hour, in memory. Every 15 seconds, the increase of the node's counters is
 * stored as a sample. So requests cost no more than the metrics alone.
 */
import type { Clock } from "@kvorum/core";
import type { NodeMetrics, Operation } from "../metrics/node-metrics.js";

export const SAMPLE_MS = 15_000;
export const SAMPLES_MAX = 240;
/**
 * A report of the traffic includes the current, unfinished sample only once that covers this much time, because its
 * rates would be too inaccurate before.
 */
const PART_MS = 1_000;

/**
 * Whether a request's result is an error that the cluster caused, as opposed to a success or a mistake in the request.
 */
export type IsFault = (result: string) => boolean;

/**
 * The node's counts of reads and writes of single keys since its start. A sample of the traffic is the difference
 * between two of these.
 */
interface Totals {
  readonly reads: number;
  readonly writes: number;
  readonly failed: number;
  readonly refused: number;
  readonly conflicts: number;
  /**
   * The number of reads, and of writes, in each bucket of the metrics' latency histogram. Percentiles are estimated
   * from them.
   */
  readonly readTimes: Float64Array;
  readonly writeTimes: Float64Array;
}

/**
 * The fields of a sample, which describes a node's reads and writes of single keys during one interval. The first five
 * are requests per second. Of these, `refused` are those rejected as `overloaded`, `failed` those with another server
 * error, and `conflicts` the reads that found siblings (without those of the DynamoDB API). The others are latency
 * percentiles in milliseconds, which are null if there was no such request. All fields are null for an interval that
 * was not sampled.
 */
export const sampleFields = [
  "reads",
  "writes",
  "failed",
  "refused",
  "conflicts",
  "readP50",
  "readP99",
  "writeP50",
  "writeP99",
] as const;
export type Sample = { readonly [Field in (typeof sampleFields)[number]]: number | null };

/** A series of samples as columns: one list for each field, all of the same length. */
export type SampleColumns = { readonly [Field in keyof Sample]: readonly (number | null)[] };

export interface TrafficReport extends SampleColumns {
  readonly everyMs: number;
  /**
   * When the first sample began, in milliseconds since the epoch. It is a multiple of `everyMs`, so that the samples of
   * different members line up.
   */
  readonly since: number;
}

const reads: readonly Operation[] = ["get", "GetItem"];
const writes: readonly Operation[] = ["put", "patch", "delete", "PutItem", "UpdateItem", "DeleteItem"];
const BLANK = Object.fromEntries(sampleFields.map((field) => [field, null])) as Sample;

export class TrafficSamples {
  readonly #samples: Sample[] = [];
  /**
   * The number of the sample that is being collected: the wall-clock time of its beginning, divided by
   * {@link SAMPLE_MS}.
   */
  #next: number;
  #before: Totals;
  #beforeAtMs: number;

  constructor(
    readonly metrics: NodeMetrics,
    readonly clock: Clock,
    readonly isFault: IsFault,
  ) {
    this.#next = slotAt(clock.wallMs());
    this.#before = totalsOf(metrics, isFault);
    this.#beforeAtMs = clock.monotonicMs();
  }

  /** Milliseconds until the next sample is complete. */
  get dueInMs(): number {
    return SAMPLE_MS - (this.clock.wallMs() % SAMPLE_MS);
  }

  take(): void {
    // The number of the sample that has just ended. The timer may fire a little early, so the time is rounded to the
    // nearest boundary between samples.
    const slot = slotAt(this.clock.wallMs() + SAMPLE_MS / 2) - 1;
    // Intervals for which no sample was taken, as when the machine was asleep, get blank ones. A sample's time follows
    // from its position in the list, so later ones would otherwise be misdated.
    for (let missed = Math.min(SAMPLES_MAX, slot - this.#next); missed > 0; missed--) this.#add(BLANK);
    this.#add(this.#current());
    this.#next = Math.max(this.#next, slot + 1);
    this.#before = totalsOf(this.metrics, this.isFault);
    this.#beforeAtMs = this.clock.monotonicMs();
  }

  /**
   * The stored samples of the traffic, oldest first, followed by the unfinished one if that covers at least `PART_MS`.
   */
  report(): TrafficReport {
    const isPart = this.clock.monotonicMs() - this.#beforeAtMs >= PART_MS;
    const samples = isPart ? [...this.#samples, this.#current()] : this.#samples;
    const columns = sampleFields.map((field) => [field, samples.map((sample) => rounded(sample[field]))]);
    const since = (this.#next - this.#samples.length) * SAMPLE_MS;
    return { everyMs: SAMPLE_MS, since, ...(Object.fromEntries(columns) as unknown as SampleColumns) };
  }

  #add(sample: Sample): void {
    this.#samples.push(sample);
    if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
  }

  #current(): Sample {
    const now = totalsOf(this.metrics, this.isFault);
    const before = this.#before;
    const seconds = Math.max(0.001, (this.clock.monotonicMs() - this.#beforeAtMs) / 1_000);
    const rate = (of: "reads" | "writes" | "failed" | "refused" | "conflicts"): number =>
      (now[of] - before[of]) / seconds;
    const { bounds } = this.metrics.seconds;
    const reading = now.readTimes.map((count, at) => count - (before.readTimes[at] ?? 0));
    const writing = now.writeTimes.map((count, at) => count - (before.writeTimes[at] ?? 0));
    return {
      reads: rate("reads"),
      writes: rate("writes"),
      failed: rate("failed"),
      refused: rate("refused"),
      conflicts: rate("conflicts"),
      readP50: percentileMs(reading, bounds, 0.5),
      readP99: percentileMs(reading, bounds, 0.99),
      writeP50: percentileMs(writing, bounds, 0.5),
      writeP99: percentileMs(writing, bounds, 0.99),
    };
  }
}

function slotAt(wallMs: number): number {
  return Math.floor(wallMs / SAMPLE_MS);
}

function rounded(value: number | null): number | null {
  return value === null ? null : Number(value.toPrecision(3));
}

function totalsOf({ answers, seconds, siblings }: NodeMetrics, isFault: IsFault): Totals {
  const count = (operations: readonly Operation[], isCounted: (result: string) => boolean): number => {
    let sum = 0;
    for (const operation of operations)
      for (const [result, times] of answers.get(operation) ?? []) if (isCounted(result)) sum += times;
    return sum;
  };
  const all = [...reads, ...writes];
  const found = siblings.countsOf("");
  return {
    reads: count(reads, () => true),
    writes: count(writes, () => true),
    failed: count(all, (result) => isFault(result) && result !== "overloaded"),
    refused: count(all, (result) => result === "overloaded"),
    // The number of reads that found siblings, from the histogram of values per read, in which the DynamoDB API's reads
    // are not counted. Its first bucket is left out, since that has the reads that found one value.
    conflicts: found.reduce((sum, times, at) => (at === 0 ? sum : sum + times), 0),
    readTimes: added(reads.map((operation) => seconds.countsOf(operation))),
    writeTimes: added(writes.map((operation) => seconds.countsOf(operation))),
  };
}

function added(lists: readonly Float64Array[]): Float64Array {
  const sum = new Float64Array(lists[0]?.length ?? 0);
  for (const list of lists) for (const [at, count] of list.entries()) sum[at] = (sum[at] as number) + count;
  return sum;
}

/**
 * Estimates a latency percentile in milliseconds, such as the p99 for a `share` of 0.99; null if there were no
 * requests. `counts` is a histogram with the upper `bounds` in seconds. Within a bucket, the result is interpolated
 * linearly.
 */
export function percentileMs(counts: Float64Array, bounds: readonly number[], share: number): number | null {
  const wanted = share * counts.reduce((sum, count) => sum + count, 0);
  if (wanted === 0) return null;
  let below = 0;
  for (const [at, count] of counts.entries()) {
    if (count > 0 && below + count >= wanted) {
      const from = bounds[at - 1] ?? 0;
      const to = bounds[at] ?? from;
      return 1_000 * (from + (to - from) * ((wanted - below) / count));
    }
    below += count;
  }
  return 1_000 * (bounds.at(-1) ?? 0);
}
