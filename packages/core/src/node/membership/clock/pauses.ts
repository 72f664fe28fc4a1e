/**
 * Detects that this process was paused (by SIGSTOP or a frozen VM, for example), from a timer that fires late. Requests
 * wait in the sockets during a pause, and look new when they are finally read. So requests count as possibly delayed
 * until the process has read everything that has piled up.
 */
import { limits } from "../../../base/limits.js";
import { IDLE, sleep, type Task } from "../../../base/task.js";
import type { Clock } from "../../../ports/clock.js";
import type { Network } from "../../../ports/network.js";

const LOOKS_PER_ROUND = 4;
/**
 * A timer that is late by more than this shows a stall that requests would notice, even if it is too short to count as
 * a pause (`limits.pauseMs`).
 */
const STALL_MS = 150;
/**
 * While this process is paused, requests pile up in its sockets. Afterwards it assumes that it has read them all once a
 * timer of this length fires on time, and no waiting connection or request was taken in meanwhile. It assumes so after
 * {@link READING_MAX_MS} at the latest.
 */
const READING_STEP_MS = 50;
const READING_MAX_MS = 1_000;

export class Pauses {
  /** When the timer that detects pauses should fire next, on the monotonic clock. */
  #dueMs = Infinity;
  /** A moment near the beginning of this process's last pause, on the monotonic clock. */
  #stoodAtMs = -Infinity;
  /** When this process's last pause was noticed, on the monotonic clock. */
  #wokeAtMs = -Infinity;
  /**
   * When the process had read all requests that piled up during the last pause. Infinity while it is still reading
   * them.
   */
  #readAtMs = -Infinity;
  /** When this process last noticed a stall or a pause, on the monotonic clock. */
  #stalledAtMs = -Infinity;
  #waiting: (() => void)[] = [];
  /** Called when this process has stalled briefly, which shows in a periodic timer that is late by {@link STALL_MS}. */
  onStall: () => void = () => {};

  constructor(
    private readonly clock: Clock,
    private readonly network: Pick<Network, "queued">,
    private readonly onPause: () => void,
  ) {}

  get stoodAtMs(): number {
    return this.#stoodAtMs;
  }

  /** A lower bound on how long this process was last paused, for example by SIGSTOP or a frozen VM. */
  get lengthMs(): number {
    return this.#wokeAtMs - this.#stoodAtMs;
  }

  *run(gossipIntervalMs: number): Task {
    const lookMs = gossipIntervalMs / LOOKS_PER_ROUND;
    try {
      for (; ; this.notice()) {
        this.#dueMs = this.clock.monotonicMs() + lookMs;
        yield* sleep(this.clock, lookMs, IDLE);
        if (this.clock.monotonicMs() - this.#dueMs <= STALL_MS) continue;
        this.#stalledAtMs = this.clock.monotonicMs();
        this.onStall();
      }
    } finally {
      this.#dueMs = Infinity;
    }
  }

  /**
   * Checks whether the process has just been paused, and if so records that and calls `onPause`. After a pause,
   * requests may be read before the overdue timer fires, so they call this too.
   */
  notice(): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#dueMs <= limits.pauseMs) return;
    // `#readAtMs` is Infinity while the process is still reading the requests that piled up during an earlier pause. A
    // new pause then delays the same requests, so it counts as a continuation of the earlier one.
    if (this.#readAtMs !== Infinity) {
      this.#stoodAtMs = this.#dueMs;
      this.#readAtMs = Infinity;
      this.#awaitCalm();
    }
    this.#stalledAtMs = this.#wokeAtMs = this.#dueMs = nowMs;
    this.onPause();
  }

  /**
   * Whether a request that was read at `arrivedAtMs` (by default, now) may have waited in a socket during a pause of
   * this process.
   */
  mayHaveDelayed(arrivedAtMs = Number.MAX_VALUE): boolean {
    this.notice();
    return arrivedAtMs < this.#readAtMs;
  }

  /** Whether this process has been paused since `startedAtMs`. */
  hasInterrupted(startedAtMs: number): boolean {
    this.notice();
    return startedAtMs < this.#wokeAtMs - limits.pauseMs;
  }

  /** Whether this process has stood still since `startedAtMs`, if only briefly. */
  hasStalled(startedAtMs: number): boolean {
    return startedAtMs < this.#stalledAtMs || this.clock.monotonicMs() - this.#dueMs > STALL_MS;
  }

  /**
   * Calls `run` once the process has read everything that piled up in its sockets during a pause, or at once if there
   * was none. By then it also knows which callers have closed their connections.
   */
  whenRead(run: () => void): void {
    if (this.mayHaveDelayed()) this.#waiting.push(run);
    else run();
  }

  #awaitCalm(): void {
    const dueMs = this.clock.monotonicMs() + READING_STEP_MS;
    // While this process was paused, requests have piled up in its sockets. Until it has read them all, it must treat
    // each request as possibly so old that its sender has given up. It assumes that it has read them once the timer
    // below fires on time, which shows that the event loop is idle.
    //
    // But that alone is not enough: Node.js accepts only one connection in each turn of the event loop, and on a busy
    // machine very few turns may pass before the timer. So `queued` must also stay unchanged while the timer runs. It
    // is a counter that rises whenever the process takes in a waiting connection or request.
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
