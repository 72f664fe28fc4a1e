/**
 * How many requests a client or a node keeps in flight during a flood (decision 115). If requests are costly, hundreds
 * of them delay each other for seconds, however fresh they were when they began. So the limit falls to the number that
 * ends in a short time (Little's law). If that lowers the rate of responses, the requests were waiting for a disk or a
 * long line and not for each other, and the limit rises again. If they then only take longer, the cluster cannot give
 * the rate that was expected of it, and that is measured anew.
 */

const SAMPLE_MS = 500;
/** A longer sample includes a time in which nothing was counted, so it shows no rate. */
const GAP_MS = 3_000;
/** The time for which a request should be in flight. */
const IN_FLIGHT_MS = 250;
/** The limit rises no further than to this time. Later responses would be of little use, and would cause retries. */
const IN_FLIGHT_MAX_MS = 500;
const LIMIT_MIN = 16;
/** The limit rises while the rate of responses is below this share of the rate that a higher limit has reached. */
const RATE_SHARE = 0.75;
/** If more requests than this share fail, the cluster can no longer give what it has given, and that is measured anew. */
const FAILED_SHARE = 0.1;
/**
 * The capacity is also measured anew if requests take this many times longer than they did at best, and than they
 * should. A sample overestimates it if responses come in a batch, or only for the cheap first steps of calls.
 */
const SLOWDOWN_MAX = 1.5;
/** The factors by which the time in flight may change with one sample. */
const FALL_MAX = 0.9;
const RISE_MAX = 2;

export class FloodLimit {
  #limit: number;
  #inFlightMs = IN_FLIGHT_MS;
  /** The responses per millisecond that the cluster has shown it can give. */
  #capacity = 0;
  /** The recent responses per millisecond. It is smoothed, because responses come in batches. */
  #rate: number | undefined;
  /** The lowest mean time in flight of any sample since the capacity was measured anew. */
  #bestMs = Infinity;
  #served = 0;
  /** The time in flight of the requests that were served in the current sample, added up. */
  #spentMs = 0;
  #failed = 0;
  /** Whether the rate of the current sample may be low because too many requests were in flight, and not too few. */
  #isCongested = false;
  #sampledAtMs = -Infinity;
  #isActive = false;

  /** `usual` is the limit while `applies` returns false. */
  constructor(
    readonly usual: number,
    private readonly applies: (nowMs: number) => boolean,
  ) {
    this.#limit = usual;
  }

  get limit(): number {
    return this.#limit;
  }

  /** Whether {@link ended} has last found that the limit applies. */
  get isActive(): boolean {
    return this.#isActive;
  }

  isFarExceededBy(running: number): boolean {
    return running > 2 * this.#limit;
  }

  /** Call this when the process is short of CPU time. More requests in flight would then only delay each other. */
  overloaded(): void {
    this.#isCongested = true;
  }

  /**
   * Call this when a request that was in flight since `sinceMs` has ended, and `running` others remain. `hasFailed`
   * means for lack of time or room.
   */
  ended(nowMs: number, sinceMs: number, running: number, hasFailed: boolean): void {
    if (hasFailed) this.#failed++;
    else {
      this.#served++;
      this.#spentMs += nowMs - sinceMs;
    }
    this.#isCongested ||= hasFailed || this.isFarExceededBy(running);
    const isDue = nowMs - this.#sampledAtMs >= SAMPLE_MS;
    // The rate is measured before a flood too. Then the limit can fall at once, and does not rest on a rate that the
    // flood has already ruined.
    if (isDue) this.#measure(nowMs);
    const wasActive = this.#isActive;
    this.#isActive = this.applies(nowMs);
    if (!this.#isActive) {
      this.#limit = this.usual;
      this.#startOver();
    } else if (this.#rate !== undefined && (isDue || !wasActive)) this.#adjust(this.#rate);
    if (isDue) this.#isCongested = false;
  }

  #measure(nowMs: number): void {
    const sampleMs = nowMs - this.#sampledAtMs;
    const rate = this.#served / sampleMs;
    this.#rate = sampleMs > GAP_MS ? undefined : ((this.#rate ?? rate) + rate) / 2;
    const meanMs = this.#spentMs / Math.max(1, this.#served);
    const hasSlowed = meanMs > SLOWDOWN_MAX * Math.max(IN_FLIGHT_MS, this.#bestMs);
    if (hasSlowed || this.#failed > FAILED_SHARE * this.#served) this.#startOver();
    else if (meanMs < this.#bestMs) {
      // While requests still get faster, the effect of the last limit has not shown yet.
      this.#isCongested ||= meanMs < FALL_MAX * this.#bestMs;
      this.#bestMs = meanMs;
    }
    this.#served = this.#spentMs = this.#failed = 0;
    this.#sampledAtMs = nowMs;
  }

  #startOver(): void {
    this.#capacity = 0;
    this.#bestMs = Infinity;
    this.#inFlightMs = IN_FLIGHT_MS;
  }

  #adjust(rate: number): void {
    this.#capacity = this.#limit < this.usual ? Math.max(this.#capacity, rate) : rate;
    const wanted = this.#isCongested ? 0 : (RATE_SHARE * this.#capacity) / rate;
    const factor = Math.min(RISE_MAX, Math.max(FALL_MAX, wanted));
    this.#inFlightMs = Math.min(IN_FLIGHT_MAX_MS, Math.max(IN_FLIGHT_MS, this.#inFlightMs * factor));
    this.#limit = Math.min(this.usual, Math.max(LIMIT_MIN, Math.ceil(this.#capacity * this.#inFlightMs)));
  }
}
