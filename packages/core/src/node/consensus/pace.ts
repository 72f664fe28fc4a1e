/**
 * How long this node waits for a proposer before it asks another owner. Where all disks or processors are slow, another
 * owner is no faster: it needs a term first, and outranks the rounds that were about to end. With a fixed limit, the
 * owners would displace each other for as long as the load lasts. So the limit follows the time that rounds have needed.
 */
import type { Clock } from "../../ports/clock.js";
import type { Stalls } from "./stalls.js";

/** An operation may wait for a running round, a read round and its own. */
const ROUNDS = 3;
/** The lower limit leaves time to replace a dead proposer within two seconds. It holds again 12 s after the last slow round. */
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

  /** An owner has ended work that began at `sinceMs`. Silence does not count: it may mean that the owner is dead. */
  worked(sinceMs: number): void {
    const nowMs = this.clock.monotonicMs();
    const neededMs = Math.min(PATIENCE_MS.max, ROUNDS * (nowMs - sinceMs));
    if (neededMs <= PATIENCE_MS.min || neededMs <= this.patienceMs) return;
    // The work has waited for this process, which says nothing about the owners.
    if (this.stalls.stalledMs(nowMs) > 0) return;
    this.#raisedMs = neededMs;
    this.#raisedAtMs = nowMs;
  }
}
