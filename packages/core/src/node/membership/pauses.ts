/**
 * Notices that this process has stood still, by a round of gossip that is late. Requests wait in the sockets meanwhile, and
 * look new when they are read. So a pause also covers the time in which the process reads what has piled up.
 */
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";
import type { Membership } from "./membership.js";

/** The sockets count as read when a timer of this length fires in time, or after {@link READING_MAX_MS}. */
const READING_STEP_MS = 50;
const READING_MAX_MS = 1_000;

export class Pauses {
  /** On the monotonic clock: a moment within the last pause, and when that was noticed. */
  #stoodAtMs = -Infinity;
  #wokeAtMs = -Infinity;
  /** Infinity while the sockets are being read. */
  #readAtMs = -Infinity;
  #waiting: (() => void)[] = [];

  constructor(
    private readonly clock: Clock,
    private readonly membership: Pick<Membership, "roundLateMs">,
  ) {}

  get stoodAtMs(): number {
    return this.#stoodAtMs;
  }

  /** Whether the process has just woken. Requests may be read before the late round runs, so they ask too. */
  notice(): boolean {
    const lateMs = this.membership.roundLateMs;
    if (lateMs <= limits.pauseMs) return false;
    this.#wokeAtMs = this.clock.monotonicMs();
    this.#stoodAtMs = this.#wokeAtMs - lateMs;
    if (this.#readAtMs !== Infinity) this.#awaitCalm();
    this.#readAtMs = Infinity;
    return true;
  }

  /** Whether what arrives now may have waited through a pause. */
  isWaking(): boolean {
    return this.notice() || this.#readAtMs === Infinity;
  }

  /** Whether a request that arrived then may have waited through a pause, in a socket or since. */
  mayHaveDelayed(arrivedAtMs: number): boolean {
    return this.notice() || arrivedAtMs < this.#readAtMs;
  }

  /** Whether the process has stood still since then. */
  hasInterrupted(startedAtMs: number): boolean {
    this.notice();
    return startedAtMs <= this.#stoodAtMs;
  }

  /** Calls `run` when the sockets are read, and so have shown which callers have hung up. */
  whenRead(run: () => void): void {
    if (this.isWaking()) this.#waiting.push(run);
    else run();
  }

  #awaitCalm(): void {
    const dueMs = this.clock.monotonicMs() + READING_STEP_MS;
    this.clock.after(READING_STEP_MS, () => {
      const nowMs = this.clock.monotonicMs();
      const isBusy = nowMs - dueMs > READING_STEP_MS / 2 && nowMs - this.#wokeAtMs < READING_MAX_MS;
      if (this.notice() || isBusy) return this.#awaitCalm();
      this.#readAtMs = nowMs;
      for (const run of this.#waiting.splice(0)) run();
    });
  }
}
