/**
 * Suspects members that have been silent for too long: a phi-accrual failure detector (Dynamo §4.8.3; Hayashibara et
 * al., "The φ Accrual Failure Detector", 2004). Its verdict is local: it decides whom this node sends requests to, and
 * never moves data.
 */
import { limits } from "../base/limits.js";

export type Liveness = "up" | "suspect" | "down";

export interface DetectorOptions {
  /** The interval between a member's heartbeats. */
  readonly intervalMs: number;
  readonly samplesMax?: number;
}

/**
 * The values of phi from which a silent member is suspected, and declared down. Phi is -log10 of the probability that a
 * live member would be silent for as long as this member has been: 8 means one in a hundred million.
 */
export const PHI_SUSPECT = 8;
export const PHI_DOWN = 16;

/**
 * The fewest missed heartbeats after which a member is suspected (`DOWN_INTERVALS_MIN`: declared down), however high
 * phi is. Without this minimum, a short run of very regular heartbeats would make the detector too sensitive.
 */
const SUSPECT_INTERVALS_MIN = 4;
const DOWN_INTERVALS_MIN = 12;
/**
 * From this cluster size on, a member is suspected only after more missed heartbeats. A heartbeat is then relayed
 * through several other members, and four intervals without one are not rare.
 */
const MANY_MEMBERS = 100;
const SUSPECT_INTERVALS_MIN_AMONG_MANY = 5;

/**
 * Until enough intervals between a member's heartbeats were measured, their mean and deviation rest on an assumption (a
 * prior). The configured interval counts as this many measurements, with a standard deviation of
 * `PRIOR_DEVIATION_INTERVALS` times that interval.
 */
const PRIOR_SAMPLES = 5;
const PRIOR_DEVIATION_INTERVALS = 0.5;
const DEVIATION_INTERVALS_MIN = 0.25;

interface Rhythm {
  readonly meanMs: number;
  readonly deviationMs: number;
}

interface Watch {
  /** When the last heartbeat arrived, on a clock that excludes this node's own stalls. */
  heardAtMs: number;
  /** When the last heartbeat arrived, on the monotonic clock. Undefined while none has arrived. */
  lastHeardMs: number | undefined;
  readonly intervalsMs: number[];
  /**
   * `intervalsMs` is a ring buffer of the recent intervals between a member's heartbeats. This is where the next
   * interval is written.
   */
  next: number;
  /**
   * The cached mean and standard deviation of `intervalsMs`. They are computed only on demand, because most members are
   * never silent for long enough to need them.
   */
  rhythm: Rhythm | undefined;
}

/**
 * Judges members by the heartbeats that reach this node. The time during which this node's own event loop was stalled
 * is not counted as silence: no heartbeat could have been processed then (known disaster 22).
 */
export class FailureDetector {
  readonly #intervalMs: number;
  readonly #samplesMax: number;
  readonly #watches = new Map<number, Watch>();
  #stalledMs = 0;

  constructor(options: DetectorOptions) {
    this.#intervalMs = options.intervalMs;
    this.#samplesMax = options.samplesMax ?? limits.heartbeatSamplesMax;
  }

  /** Reports that a new heartbeat of `instance` reached this node at `nowMs`, on the monotonic clock. */
  heard(instance: number, nowMs: number): void {
    const awakeMs = nowMs - this.#stalledMs;
    const watch = this.#watches.get(instance);
    if (watch === undefined) {
      this.#watches.set(instance, this.#newWatch(awakeMs, nowMs));
      return;
    }
    const wasExpected = watch.lastHeardMs === undefined;
    watch.lastHeardMs = nowMs;
    const intervalMs = Math.max(0, awakeMs - watch.heardAtMs);
    watch.heardAtMs = Math.max(watch.heardAtMs, awakeMs);
    // Do not learn from a long silence: an outage says nothing about a healthy member's heartbeat intervals, and as a
    // sample it would delay the detection of the next outage. Do not learn from the time between `expect` and the first
    // heartbeat either, because that is not an interval between two heartbeats.
    if (!wasExpected && intervalMs < DOWN_INTERVALS_MIN * this.#intervalMs) this.#learn(watch, intervalMs);
  }

  /**
   * Starts watching a member that this node knows from its disk, but has not heard from yet. The member's silence is
   * counted from now, as if a heartbeat had just arrived.
   */
  expect(instance: number, nowMs: number): void {
    if (!this.#watches.has(instance)) this.#watches.set(instance, this.#newWatch(nowMs - this.#stalledMs, undefined));
  }

  forget(instance: number): void {
    this.#watches.delete(instance);
  }

  /**
   * Reports that this node's event loop was stalled for `lagMs`. Call it before handling the messages that arrived
   * during the stall.
   */
  observerStalled(lagMs: number): void {
    this.#stalledMs += Math.max(0, lagMs);
  }

  /** When the last new heartbeat of `instance` arrived (monotonic milliseconds). For display. */
  lastHeard(instance: number): number | undefined {
    return this.#watches.get(instance)?.lastHeardMs;
  }

  /** How long `instance` has been silent, without the time that this node was stalled. */
  silenceMs(instance: number, nowMs: number): number | undefined {
    const watch = this.#watches.get(instance);
    return watch === undefined ? undefined : Math.max(0, nowMs - this.#stalledMs - watch.heardAtMs);
  }

  /** Phi for the present silence of `instance`: rises without bound. Infinite for an unknown instance. */
  phi(instance: number, nowMs: number): number {
    const watch = this.#watches.get(instance);
    const silenceMs = this.silenceMs(instance, nowMs);
    if (watch === undefined || silenceMs === undefined) return Number.POSITIVE_INFINITY;
    const { meanMs, deviationMs } = this.#rhythmOf(watch);
    return phiOf((silenceMs - meanMs) / deviationMs);
  }

  status(instance: number, nowMs: number): Liveness {
    const silenceMs = this.silenceMs(instance, nowMs);
    if (silenceMs === undefined) return "down";
    const missed = silenceMs / this.#intervalMs;
    const isAmongMany = this.#watches.size >= MANY_MEMBERS;
    if (missed < (isAmongMany ? SUSPECT_INTERVALS_MIN_AMONG_MANY : SUSPECT_INTERVALS_MIN)) return "up";
    const phi = this.phi(instance, nowMs);
    if (missed >= DOWN_INTERVALS_MIN && phi >= PHI_DOWN) return "down";
    return phi >= PHI_SUSPECT ? "suspect" : "up";
  }

  #newWatch(awakeMs: number, lastHeardMs: number | undefined): Watch {
    return { heardAtMs: awakeMs, lastHeardMs, intervalsMs: [], next: 0, rhythm: undefined };
  }

  #learn(watch: Watch, intervalMs: number): void {
    watch.intervalsMs[watch.next] = intervalMs;
    watch.next = (watch.next + 1) % this.#samplesMax;
    watch.rhythm = undefined;
  }

  /** Computes mean and deviation from the whole window: running sums would accumulate rounding errors over months. */
  #rhythmOf(watch: Watch): Rhythm {
    if (watch.rhythm !== undefined) return watch.rhythm;
    const prior = this.#intervalMs;
    const weight = PRIOR_SAMPLES + watch.intervalsMs.length;
    let sum = PRIOR_SAMPLES * prior;
    for (const each of watch.intervalsMs) sum += each;
    const meanMs = sum / weight;
    let squares = PRIOR_SAMPLES * ((PRIOR_DEVIATION_INTERVALS * prior) ** 2 + (prior - meanMs) ** 2);
    for (const each of watch.intervalsMs) squares += (each - meanMs) ** 2;
    watch.rhythm = { meanMs, deviationMs: Math.max(Math.sqrt(squares / weight), DEVIATION_INTERVALS_MIN * prior) };
    return watch.rhythm;
  }
}

/**
 * -log10 of the probability that a normally distributed value exceeds its mean by more than `deviations`. Uses the
 * logistic approximation of Akka's detector, in a form that neither underflows nor overflows for long silences.
 */
function phiOf(deviations: number): number {
  const exponent = deviations * (1.5976 + 0.070566 * deviations * deviations);
  if (exponent > 0) return (exponent + Math.log1p(Math.exp(-exponent))) / Math.LN10;
  return Math.log1p(Math.exp(exponent)) / Math.LN10;
}
