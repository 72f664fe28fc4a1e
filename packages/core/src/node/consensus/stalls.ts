/** Notices that this process was stalled, by a gap between two rounds of gossip. */
import type { Clock } from "../../ports/clock.js";

/**
 * For this long after a stall of the process, an incoming message may have been waiting in a buffer during the whole
 * stall.
 */
const AFTER_STALL_MS = 1_000;

export class Stalls {
  #roundAtMs: number;
  #last = { ms: 0, untilMs: 0 };

  constructor(
    private readonly clock: Pick<Clock, "monotonicMs">,
    private readonly gossipIntervalMs: number,
  ) {
    this.#roundAtMs = clock.monotonicMs();
  }

  /** Must be called at each round of gossip. A long gap between two calls shows that the process was stalled. */
  tick(): void {
    const nowMs = this.clock.monotonicMs();
    this.stalledMs(nowMs);
    this.#roundAtMs = nowMs;
  }

  /**
   * The length of the stall that this process has just had, or 0 if it has had none. A message that is read now may be
   * that much older than it seems.
   */
  stalledMs(nowMs: number): number {
    const gapMs = nowMs - this.#roundAtMs;
    if (gapMs > 2 * this.gossipIntervalMs) this.#last = { ms: gapMs, untilMs: nowMs + AFTER_STALL_MS };
    return nowMs < this.#last.untilMs ? this.#last.ms : 0;
  }
}
