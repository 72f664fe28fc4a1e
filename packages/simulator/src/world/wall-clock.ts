/**
 * A machine's wall clock. It has an offset and a drift, and jumps when it is set. It continues while the machine's processes end and
 * start.
 */
import type { Timeline } from "./timeline.js";

/** Where every run begins: an hour in November 2023. */
export const EPOCH_MS = 1_700_000_000_000;

export class WallClock {
  #baseMs = EPOCH_MS;
  #sinceMs: number;
  #rate = 1;

  constructor(
    readonly timeline: Timeline,
    readonly offsetMs = 0,
  ) {
    this.#sinceMs = timeline.nowMs;
    this.#baseMs += timeline.nowMs + offsetMs;
  }

  get nowMs(): number {
    return Math.floor(this.#baseMs + (this.timeline.nowMs - this.#sinceMs) * this.#rate);
  }

  /** How far it is ahead of true time. */
  get errorMs(): number {
    return this.nowMs - this.#trueMs;
  }

  get #trueMs(): number {
    return Math.floor(EPOCH_MS + this.timeline.nowMs);
  }

  jump(byMs: number): void {
    this.#set(this.nowMs + byMs, this.#rate);
  }

  /** From now on the clock runs this many times as fast as the real time. */
  drift(rate: number): void {
    this.#set(this.nowMs, rate);
  }

  /** Back to true time, as a time service would bring it, but at once. */
  heal(): void {
    this.#set(this.#trueMs + this.offsetMs, 1);
  }

  #set(nowMs: number, rate: number): void {
    this.#baseMs = nowMs;
    this.#sinceMs = this.timeline.nowMs;
    this.#rate = rate;
  }
}
