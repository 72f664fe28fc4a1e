/**
 * The rule by which a queue of requests sheds load (decision 115). Clients and nodes share it, and the Python client
 * has a copy in `_flood.py`.
 *
 * A long queue is no sign of overload: `Promise.all` makes one, and it drains. A *flood* is a queue that keeps growing
 * although it is served. There, every request would wait for nearly its whole timeout. So during a flood, the queue
 * refuses each request that has waited for more than a moment, and serves the fresh ones behind it. No request overtakes
 * another, so those on one key keep their order.
 */

/** How often the length of the queue is sampled. */
const SAMPLE_MS = 500;
/**
 * A sample is a *rise* if it exceeds the last rise by this share of the requests that were served since the sample
 * before, and by at least `RISE_MIN`. Callers that each wait for their last response cause only smaller changes.
 */
const RISE_SHARE = 1 / 4;
const RISE_MIN = 4;
/** A burst causes one or two rises, and a flood at least this many. */
const RISES = 4;
/** After this many rises, a flood is *suspected*, until the queue stops growing, or has not risen for `SUSPECTED_MS`. */
const RISES_SUSPECTED = 2;
const SUSPECTED_MS = 1_500;
/** A flood begins only when a request has waited for this share of its timeout. */
const ONSET_SHARE = 1 / 4;
/** During a flood, a request may wait for this share of its timeout, but at least for what that is by default. */
const WAIT_SHARE = 1 / 50;
const WAIT_MIN_MS = 100;
/** By default, a flood has ended when no request was shed for this long. */
const CALM_MS = 1_000;

export class FloodWatch {
  /**
   * The requests that have arrived since the last rise, minus those that were served. Requests that timed out still
   * count, because otherwise their timeouts would hide the growth.
   */
  #growth = 0;
  /**
   * The requests that have arrived since the last rise. The queue cannot have grown by more, however many have failed.
   * So a burst is no flood, even if the cluster is so slow that its requests time out.
   */
  #arrivals = 0;
  #adjustment = 0;
  #served = 0;
  #sampledAtMs = 0;
  #rises = 0;
  #isGrowing = false;
  #shedAtMs = -Infinity;
  #suspectedAtMs = -Infinity;

  constructor(private readonly calmMs: number = CALM_MS) {}

  isFlooded(nowMs: number): boolean {
    return nowMs - this.#shedAtMs < this.calmMs;
  }

  /** Whether there is a flood, or the queue grows as at the start of one. That is too little to refuse a request. */
  isSuspected(nowMs: number): boolean {
    return this.isFlooded(nowMs) || nowMs - this.#suspectedAtMs < SUSPECTED_MS;
  }

  /** Call this when a request joins the queue. `isFirst` says that the queue was empty. */
  arrived(nowMs: number, isFirst: boolean): void {
    if (isFirst) this.#forgetGrowth(nowMs);
    this.#growth++;
    this.#arrivals++;
  }

  /** Call this when a request leaves the queue in order to run. */
  served(): void {
    this.#growth--;
    this.#served++;
  }

  /** Call this when a request that has left the queue has failed for lack of time or room, so was not served after all. */
  failed(): void {
    this.#growth++;
  }

  /**
   * From now on, the queue counts as longer by `count`, in place of the last such number. That adds requests which wait
   * elsewhere or, if negative, leaves some out.
   */
  adjust(count: number): void {
    this.#growth += count - this.#adjustment;
    this.#arrivals += Math.max(0, count - Math.max(0, this.#adjustment));
    this.#adjustment = count;
  }

  /** Whether the queue must refuse its oldest request. Ask this whenever the queue might move. */
  sheds(nowMs: number, waitedMs: number, timeoutMs: number): boolean {
    const isFlooded = this.isFlooded(nowMs);
    if (!isFlooded && !this.isGrowing(nowMs)) return false;
    if (waitedMs <= Math.max(WAIT_MIN_MS, timeoutMs * (isFlooded ? WAIT_SHARE : ONSET_SHARE))) return false;
    this.confirm(nowMs);
    return true;
  }

  /** Whether the queue has kept growing for longer than a burst would explain. */
  isGrowing(nowMs: number): boolean {
    if (nowMs - this.#sampledAtMs >= SAMPLE_MS) this.#sample(nowMs);
    return this.#isGrowing;
  }

  /** Begins a flood, or prolongs it. */
  confirm(nowMs: number): void {
    this.#shedAtMs = nowMs;
    this.#forgetGrowth(nowMs);
  }

  #forgetGrowth(nowMs: number): void {
    this.#growth = 0;
    this.#arrivals = 0;
    this.#served = 0;
    this.#rises = 0;
    this.#isGrowing = false;
    this.#sampledAtMs = nowMs;
  }

  #sample(nowMs: number): void {
    // A queue that stands still waits for the end of an outage, after which it may well drain in time. But under
    // suspicion, it may stand still only because fewer requests are allowed in flight.
    const isMoving = this.#served > 0 || this.isSuspected(nowMs);
    const growth = Math.min(this.#growth, this.#arrivals);
    const isRise = isMoving && growth >= Math.max(RISE_MIN, this.#served * RISE_SHARE);
    if (growth < RISE_MIN) this.#suspectedAtMs = -Infinity;
    if (isRise) {
      this.#growth = 0;
      this.#arrivals = 0;
    }
    this.#isGrowing = isRise && ++this.#rises >= RISES;
    if (isRise && this.#rises >= RISES_SUSPECTED) this.#suspectedAtMs = nowMs;
    this.#served = 0;
    this.#sampledAtMs = nowMs;
  }
}
