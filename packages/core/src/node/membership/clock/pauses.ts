/**
 * Notices that this process has stood still, by a timer that is late. Requests wait in the sockets meanwhile, and look new
 * when they are read. So a pause also covers the time in which the process reads what has piled up.
 */
import { limits } from "../../../base/limits.js";
import { IDLE, sleep, type Task } from "../../../base/task.js";
import type { Clock } from "../../../ports/clock.js";
import type { Network } from "../../../ports/network.js";

const LOOKS_PER_ROUND = 4;
/** A timer that is so late shows a stall that requests would notice, although it is too short to count as a pause. */
const STALL_MS = 150;
/** The sockets count as read when a timer of this length fires in time and nothing has been queued, or after {@link READING_MAX_MS}. */
const READING_STEP_MS = 50;
const READING_MAX_MS = 1_000;

export class Pauses {
  /** On the monotonic clock: when the timer is due. */
  #dueMs = Infinity;
  /** A moment near the beginning of the last pause, and when that pause was noticed. */
  #stoodAtMs = -Infinity;
  #wokeAtMs = -Infinity;
  /** Infinity while the sockets are being read. */
  #readAtMs = -Infinity;
  #waiting: (() => void)[] = [];
  /** Called when the timer has been late by {@link STALL_MS}. */
  onStall: () => void = () => {};

  constructor(
    private readonly clock: Clock,
    private readonly network: Pick<Network, "queued">,
    private readonly onPause: () => void,
  ) {}

  get stoodAtMs(): number {
    return this.#stoodAtMs;
  }

  /** The last pause has taken at least so long. */
  get lengthMs(): number {
    return this.#wokeAtMs - this.#stoodAtMs;
  }

  *run(gossipIntervalMs: number): Task {
    const lookMs = gossipIntervalMs / LOOKS_PER_ROUND;
    try {
      for (; ; this.notice()) {
        this.#dueMs = this.clock.monotonicMs() + lookMs;
        yield* sleep(this.clock, lookMs, IDLE);
        if (this.clock.monotonicMs() - this.#dueMs > STALL_MS) this.onStall();
      }
    } finally {
      this.#dueMs = Infinity;
    }
  }

  /** Requests may be read before the late timer fires, so they look too. */
  notice(): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#dueMs <= limits.pauseMs) return;
    // A further pause while the sockets are read delays the same requests.
    if (this.#readAtMs !== Infinity) {
      this.#stoodAtMs = this.#dueMs;
      this.#readAtMs = Infinity;
      this.#awaitCalm();
    }
    this.#wokeAtMs = this.#dueMs = nowMs;
    this.onPause();
  }

  /** Whether a request that arrived then, or arrives now, may have waited through a pause. */
  mayHaveDelayed(arrivedAtMs = Number.MAX_VALUE): boolean {
    this.notice();
    return arrivedAtMs < this.#readAtMs;
  }

  /** Whether the process has stood still since then. */
  hasInterrupted(startedAtMs: number): boolean {
    this.notice();
    return startedAtMs < this.#wokeAtMs - limits.pauseMs;
  }

  /** Calls `run` when the sockets are read, and so have shown which callers have hung up. */
  whenRead(run: () => void): void {
    if (this.mayHaveDelayed()) this.#waiting.push(run);
    else run();
  }

  #awaitCalm(): void {
    const dueMs = this.clock.monotonicMs() + READING_STEP_MS;
    // Node.js accepts one connection in a turn. On a busy machine the timer can be in time after very few turns.
    const { queued } = this.network;
    this.clock.after(READING_STEP_MS, () => {
      this.notice();
      const nowMs = this.clock.monotonicMs();
      const isBusy = nowMs - dueMs > READING_STEP_MS / 2 || this.network.queued !== queued;
      if (isBusy && nowMs - this.#wokeAtMs < READING_MAX_MS) return this.#awaitCalm();
      this.#readAtMs = nowMs;
      for (const run of this.#waiting.splice(0)) run();
    });
  }
}
