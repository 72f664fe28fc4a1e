/**
 * How many requests a client or a node keeps in flight during a flood (decision 115). If requests are costly, hundreds
 * of them delay each other for seconds, however fresh they were when they began. So the limit falls to the number that
 * ends in a short time (Little's law). If that lowers the rate of responses, the requests were waiting for a disk or a
 * long line and not for each other, and the limit rises again.
 */
import type { FloodWatch } from "./flood-watch.js";

const SAMPLE_MS = 500;
/** The time for which a request should be in flight. */
const IN_FLIGHT_MS = 250;
const LIMIT_MIN = 16;
/** The limit rises while the rate of responses is below this share of the rate that a higher limit has reached. */
const RATE_SHARE = 0.75;
/** The factors by which the time in flight may change with one sample. */
const FALL_MAX = 0.9;
const RISE_MAX = 2;

export class FloodLimit {
  #limit: number;
  #inFlightMs = IN_FLIGHT_MS;
  /** The responses per millisecond that the cluster has shown it can give. */
  #capacity = 0;
  #served = 0;
  /** Whether the rate of the current sample may be low because too many requests were in flight, and not too few. */
  #isCongested = false;
  /** Undefined while there is no flood. */
  #sampledAtMs: number | undefined;

  /** `usual` is the limit while `watch` sees no flood. */
  constructor(
    readonly usual: number,
    private readonly watch: FloodWatch,
  ) {
    this.#limit = usual;
  }

  get limit(): number {
    return this.#limit;
  }

  /** Whether {@link ended} has last seen a flood. */
  get isActive(): boolean {
    return this.#sampledAtMs !== undefined;
  }

  /** Call this when a request has ended, and `running` others remain. `hasFailed` means for lack of time or room. */
  ended(nowMs: number, running: number, hasFailed: boolean): void {
    if (!this.watch.isFlooded(nowMs)) {
      this.#limit = this.usual;
      this.#inFlightMs = IN_FLIGHT_MS;
      this.#served = 0;
      this.#sampledAtMs = undefined;
      return;
    }
    if (!hasFailed) this.#served++;
    this.#isCongested ||= hasFailed || running > 2 * this.#limit;
    const sampleMs = nowMs - (this.#sampledAtMs ??= nowMs);
    if (sampleMs < SAMPLE_MS) return;
    this.#adjust(this.#served / sampleMs);
    this.#served = 0;
    this.#isCongested = false;
    this.#sampledAtMs = nowMs;
  }

  #adjust(rate: number): void {
    this.#capacity = this.#limit === this.usual ? rate : Math.max(this.#capacity, (this.#capacity + rate) / 2);
    const wanted = this.#isCongested ? 0 : (RATE_SHARE * this.#capacity) / rate;
    const factor = Math.min(RISE_MAX, Math.max(FALL_MAX, wanted));
    this.#inFlightMs = Math.max(IN_FLIGHT_MS, this.#inFlightMs * factor);
    this.#limit = Math.min(this.usual, Math.max(LIMIT_MIN, Math.ceil(this.#capacity * this.#inFlightMs)));
  }
}
