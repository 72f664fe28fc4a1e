/** Measures how long one kind of disk operation takes. It times one at a time, so that the others read no clock. */
import type { Clock } from "../../ports/clock.js";

/** The time of the last operation fades. A disk that has recovered may get no further one, and must not hide another that is slow. */
const HALF_LIFE_MS = 500;

export class DiskTimer {
  #begunAtMs: number | undefined;
  #tookMs = 0;
  #endedAtMs = -Infinity;

  constructor(private readonly clock: Pick<Clock, "monotonicMs">) {}

  /** The time of the last operation, or of the present one if that is longer already. */
  get delayMs(): number {
    const nowMs = this.clock.monotonicMs();
    return Math.max(this.#tookMs / 2 ** ((nowMs - this.#endedAtMs) / HALF_LIFE_MS), nowMs - (this.#begunAtMs ?? nowMs));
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
