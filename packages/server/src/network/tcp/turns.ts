/** Rate-limits repeated work, such as a log message, that has the same cause. */
import type { Clock } from "@kvorum/core";

/**
 * The period within which a log message with the same cause (key) is written only once. A member that fails to connect
 * may retry every second or more often, and would otherwise flood the log.
 */
const QUIET_MS = 60_000;

/**
 * A rate limiter: `take` returns true once a minute for each key, and for at most `keysMax` different keys in that
 * minute.
 */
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
