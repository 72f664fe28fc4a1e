/** Measures how long one kind of disk operation takes. It times one at a time, so that the others read no clock. */
import type { Clock } from "../../ports/clock.js";

/** A disk that has had nothing to do for so long is no longer taken for slow. */
const VALID_MS = 5_000;

export class DiskTimer {
  #begunAtMs: number | undefined;
  #tookMs = 0;
  #endedAtMs = -Infinity;

  constructor(private readonly clock: Pick<Clock, "monotonicMs">) {}

  /** The time of the last operation, or of the present one if that is longer already. */
  get delayMs(): number {
    const nowMs = this.clock.monotonicMs();
    return Math.max(nowMs - this.#endedAtMs < VALID_MS ? this.#tookMs : 0, nowMs - (this.#begunAtMs ?? nowMs));
  }

  /** Returns whether the operation is timed. If so, call {@link end} after it. */
  begin(): boolean {
    if (this.#begunAtMs !== undefined) return false;
    this.#begunAtMs = this.clock.monotonicMs();
    return true;
  }

  /** `hasWaited` is false for an operation that has ended at once, and so says nothing about the disk. */
  end(hasWaited: boolean): void {
    if (hasWaited) {
      this.#endedAtMs = this.clock.monotonicMs();
      this.#tookMs = this.#endedAtMs - (this.#begunAtMs ?? this.#endedAtMs);
    }
    this.#begunAtMs = undefined;
  }
}
