/**
 * Tells the other members when a disk hangs. Each member gossips for how long its disk has made no progress. A member
 * with a hanging disk counts as suspect, so that fallbacks store writes for it at once (I78).
 */
import { limits } from "../../../base/limits.js";
import type { Primitives } from "../../../base/primitives.js";
import type { Clock } from "../../../ports/clock.js";
import { decodeDiskState, encodeDiskState } from "../facts/facts.js";

interface Heard {
  readonly stalledMs: number;
  readonly atMs: number;
}

export class DiskReport {
  readonly #heard = new Map<number, Heard>();
  /**
   * Whether this node's last report said that its disk hangs. It begins as true, so that the first gossip round always
   * sends a report: the others may still have such a report from before the restart.
   */
  #reportedStalled = true;

  constructor(
    readonly primitives: Primitives,
    readonly clock: Clock,
  ) {}

  /**
   * Returns the report to gossip in this round, which says for how long this node's disk has made no progress. Returns
   * undefined if the disk is making progress and the last report has already said so.
   */
  due(stalledMs: number): Uint8Array | undefined {
    const isStalled = stalledMs >= limits.diskStallMs;
    if (!isStalled && !this.#reportedStalled) return undefined;
    this.#reportedStalled = isStalled;
    return encodeDiskState(this.primitives, isStalled ? Math.floor(stalledMs) : 0);
  }

  /**
   * Records another member's gossiped report about its disk. `value` is undefined if the member no longer publishes
   * one.
   */
  heard(instance: number, value: Uint8Array | undefined): void {
    const stalledMs = value === undefined ? 0 : decodeDiskState(this.primitives, value);
    if (stalledMs === undefined) return;
    if (stalledMs < limits.diskStallMs) this.#heard.delete(instance);
    else this.#heard.set(instance, { stalledMs, atMs: this.clock.monotonicMs() });
  }

  /** For how many milliseconds the member's disk has made no progress; undefined if it has not reported a problem. */
  stalledMs(instance: number): number | undefined {
    const heard = this.#heard.get(instance);
    return heard && heard.stalledMs + this.clock.monotonicMs() - heard.atMs;
  }
}
