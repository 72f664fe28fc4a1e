/** Notices that this process was stalled, by a gap between two rounds of gossip. */
import type { Clock } from "../../ports/clock.js";

/** For how long after a stall the messages that arrive may have waited through it. */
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

  /** Must be called at each round of gossip. */
  tick(): void {
    const nowMs = this.clock.monotonicMs();
    this.stalledMs(nowMs);
    this.#roundAtMs = nowMs;
  }

  /** For how long the process may just have been stalled. A message that is read now may be that much older than it seems. */
  stalledMs(nowMs: number): number {
    const gapMs = nowMs - this.#roundAtMs;
    if (gapMs > 2 * this.gossipIntervalMs) this.#last = { ms: gapMs, untilMs: nowMs + AFTER_STALL_MS };
    return nowMs < this.#last.untilMs ? this.#last.ms : 0;
  }
}
