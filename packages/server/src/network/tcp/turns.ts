/** Limits how often something is logged or tried for the same cause. */
import type { Clock } from "@kvorum/core";

/** Members and clients that fail connect again every second, or more often. */
const QUIET_MS = 60_000;

/** Lets each key pass once a minute, and at most `keysMax` of them. */
export class Turns {
  readonly #keys = new Set<string>();
  #sinceMs = 0;

  constructor(
    readonly clock: Clock,
    readonly keysMax: number,
  ) {}

  take(key: string): boolean {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#sinceMs >= QUIET_MS) this.#keys.clear();
    if (this.#keys.size === 0) this.#sinceMs = nowMs;
    if (this.#keys.has(key) || this.#keys.size === this.keysMax) return false;
    this.#keys.add(key);
    return true;
  }
}
