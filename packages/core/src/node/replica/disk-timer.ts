/**
 * Measures how long one kind of disk operation takes. Only one operation is timed at a time, so that concurrent
 * operations need not read the clock.
 */
import type { Clock } from "../../ports/clock.js";

/**
 * The measured duration of the disk's last operation is halved after each interval of this length. Nodes compare these
 * measurements to find a member with a slow disk. A disk that has recovered may get no further operations, so its old
 * measurement must fade, or another node's slow disk would not stand out against it. It fades fast enough for that
 * other node to be judged slow within two seconds (I1450).
 */
const HALF_LIFE_MS = 300;

export class DiskTimer {
  #begunAtMs: number | undefined;
  #tookMs = 0;
  #endedAtMs = -Infinity;

  constructor(private readonly clock: Pick<Clock, "monotonicMs">) {}

  /**
   * The disk's current latency in milliseconds. It is the duration of the last timed operation, halved for every
   * `HALF_LIFE_MS` since that ended, or the time that the running operation has taken so far, whichever is longer.
   */
  get delayMs(): number {
    const nowMs = this.clock.monotonicMs();
    return Math.max(this.#tookMs / 2 ** ((nowMs - this.#endedAtMs) / HALF_LIFE_MS), nowMs - (this.#begunAtMs ?? nowMs));
  }

  /**
   * Starts to time an operation, unless another one is being timed. If this returns true, call {@link end} when the
   * operation has finished.
   */
  begin(): boolean {
    if (this.#begunAtMs !== undefined) return false;
    this.#begunAtMs = this.clock.monotonicMs();
    return true;
  }

  /**
   * Ends the timing of an operation. `hasWaited` is false if the operation has completed synchronously. Its duration is
   * then ignored, because it says nothing about the disk.
   */
  end(hasWaited: boolean): void {
    if (hasWaited) {
      this.#endedAtMs = this.clock.monotonicMs();
      this.#tookMs = this.#endedAtMs - (this.#begunAtMs ?? this.#endedAtMs);
    }
    this.#begunAtMs = undefined;
  }
}
