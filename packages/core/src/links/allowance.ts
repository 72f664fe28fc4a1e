/** A token bucket that limits how often another site may cause some work at this one (I665). */

export interface Rate {
  readonly atOnce: number;
  readonly perSecond: number;
}

export class Allowance {
  #used = 0;
  #atMs = 0;

  constructor(readonly rate: Rate) {}

  /** Takes one token, and returns false if none is left. `nowMs` is from the monotonic clock. */
  take(nowMs: number): boolean {
    this.#used = Math.max(0, this.#used - ((nowMs - this.#atMs) * this.rate.perSecond) / 1000);
    this.#atMs = nowMs;
    if (this.#used + 1 > this.rate.atOnce) return false;
    this.#used++;
    return true;
  }
}
