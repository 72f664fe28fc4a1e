/**
 * Adapts how long this node waits for a proposer before it tries another owner.
 *
 * If all disks or CPUs are slow, another owner is no faster. It must first win a term, and thereby aborts the old
 * proposer's rounds that were about to finish. With a fixed timeout, the owners would keep displacing each other for as
 * long as the load lasts. So the timeout grows with the time that recent rounds have taken.
 */
import type { Clock } from "../../ports/clock.js";
import type { Stalls } from "./stalls.js";

/**
 * How many round trips an operation may have to wait for at the proposer: the round that is already running for its
 * key, a read of the key from a majority, and its own round.
 */
const ROUNDS = 3;
/**
 * The bounds of the time for which a node waits for a proposer before it tries another owner. The minimum is short
 * enough to replace a dead proposer within two seconds. A slow response raises the time, which then decays, and is back
 * at the minimum within 12 s.
 */
const PATIENCE_MS = { min: 700, max: 5_600 };
const HALF_LIFE_MS = 4_000;

export class Pace {
  #raisedMs = 0;
  #raisedAtMs = 0;

  constructor(
    private readonly clock: Pick<Clock, "monotonicMs">,
    private readonly stalls: Stalls,
  ) {}

  get patienceMs(): number {
    if (this.#raisedMs === 0) return PATIENCE_MS.min;
    const halvings = (this.clock.monotonicMs() - this.#raisedAtMs) / HALF_LIFE_MS;
    return Math.max(PATIENCE_MS.min, this.#raisedMs / 2 ** halvings);
  }

  /**
   * Records that an owner has finished a step of consensus, such as an operation or a vote, that began at `sinceMs`. If
   * that took long, this node from now on waits longer for a proposer's response before it tries another owner. Do not
   * call it for a request that got no response, because that owner may be dead rather than slow.
   */
  worked(sinceMs: number): void {
    const nowMs = this.clock.monotonicMs();
    const neededMs = Math.min(PATIENCE_MS.max, ROUNDS * (nowMs - sinceMs));
    if (neededMs <= PATIENCE_MS.min || neededMs <= this.patienceMs) return;
    // An owner has taken long to respond to a consensus request, such as an operation or a vote, that began at
    // `sinceMs`. That normally makes this node wait longer for a proposer before it tries another owner. But if this
    // process itself has just stalled, the duration says nothing about the speed of the owners, and is ignored.
    if (this.stalls.stalledMs(nowMs) > 0) return;
    this.#raisedMs = neededMs;
    this.#raisedAtMs = nowMs;
  }
}
