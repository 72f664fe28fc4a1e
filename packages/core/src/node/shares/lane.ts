/**
 * A *lane* is the queue for the reads, or for the writes, of one user at one node. Requests begin in the order of their
 * arrival, and only a few run at once. So one user's flood of requests waits here, and not in the queues of disks and
 * sockets, where the requests of other users would wait behind it. While that flood lasts, the lane sheds its oldest
 * requests (decision 115).
 */
import { FloodWatch } from "../../base/flood-watch.js";
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";

/** A request that is running, or is waiting in the queue for one user's reads or writes. */
export interface Turn {
  readonly weight: number;
  /**
   * How much of its user's write rate limit (the grant's `writesPerSecond`) the request uses, as time: at 10 writes per
   * second, a write costs 100 ms. It is 0 if there is no rate limit.
   */
  readonly costMs: number;
  /** When the request arrived, on the monotonic clock. */
  readonly sinceMs: number;
  readonly timeoutMs: number;
  begin(): void;
  /** Refuses the waiting request, and removes it from its lane. */
  shed(): void;
}

/**
 * The burst size of a user's write rate limit. A user who has been idle may make as many writes at once as the rate
 * allows in this many milliseconds.
 */
const BURST_MS = 1_000;
/**
 * Only a few requests of one user run at once. But if none of them ends for this long, further ones may begin. The
 * running ones are then probably waiting for a busy key or a distant member, which costs other users little.
 */
const STALLED_MS = 50;

export class Lane {
  readonly #waiting = new Set<Turn>();
  readonly #watch = new FloodWatch();
  #running = 0;
  /**
   * The user's running requests that count against the limit on how much one user may run at once. If none of them ends
   * for `STALLED_MS`, they are dropped from this set, so that others can begin.
   */
  readonly #working = new Set<Turn>();
  #weight = 0;
  #movedAtMs = 0;
  /**
   * The state of the user's write rate limit: the time up to which the allowed rate is already spent. Each write that
   * begins moves it forward by its `costMs`, such as 100 ms at 10 writes per second. Writes wait while it is too far in
   * the future.
   */
  #spentUntilMs = -Infinity;
  #wake: { readonly atMs: number; readonly cancel: () => void } | undefined;
  #isAdmitting = false;

  /**
   * Creates the queue for one user's reads or writes. `isAlone` tells whether no other user is active at this node. The
   * queue then lets more of the user's requests run at once than it otherwise would.
   */
  constructor(
    readonly clock: Clock,
    readonly isAlone: () => boolean,
  ) {}

  get waiting(): ReadonlySet<Turn> {
    return this.#waiting;
  }

  /**
   * Whether this queue of a user's requests can be discarded without any effect. It must have no waiting or running
   * request, and the user's earlier writes must no longer count against the limit on writes per second.
   */
  get isIdle(): boolean {
    return this.#running === 0 && this.#waiting.size === 0 && this.#spentUntilMs <= this.clock.monotonicMs();
  }

  /**
   * Whether the request must wait because of its user's write rate limit, and not only because of the limit on that
   * user's concurrent requests.
   */
  isOverRate(turn: Turn): boolean {
    return this.#dueAtMs(turn) > this.clock.monotonicMs();
  }

  /** If the request need not wait, counts it as running and returns true. The caller must then begin the request. */
  tryEnter(turn: Turn): boolean {
    const nowMs = this.clock.monotonicMs();
    if (this.#waiting.size > 0 || this.#beginsAtMs(turn) > nowMs) return false;
    this.#enter(turn, nowMs);
    return true;
  }

  add(turn: Turn): void {
    this.#watch.arrived(turn.sinceMs, this.#waiting.size === 0);
    this.#waiting.add(turn);
    this.#admit();
  }

  /** Removes a request from the queue without running it, for example because it has timed out. */
  remove(turn: Turn): void {
    this.#waiting.delete(turn);
    this.#wakeAt(this.#waiting.size === 0 ? Infinity : this.clock.monotonicMs());
  }

  /** Call this once for each request that has begun, when it ends. */
  leave(turn: Turn): void {
    this.#running--;
    if (this.#working.delete(turn)) this.#weight -= turn.weight;
    this.#movedAtMs = this.clock.monotonicMs();
    this.#admit();
  }

  /**
   * The earliest time at which the user's limit on writes per second lets the request begin. A request uses up `costMs`
   * of time, such as 100 ms for one write at 10 writes per second, and an idle user can save up at most `BURST_MS`. A
   * request that costs more than that begins when the full `BURST_MS` is saved up, and later requests wait for the
   * remainder of its cost.
   */
  #dueAtMs({ costMs }: Turn): number {
    return costMs === 0 ? -Infinity : this.#spentUntilMs - Math.max(0, BURST_MS - costMs);
  }

  #hasRoom({ weight }: Turn): boolean {
    return (
      this.#weight === 0 || this.#weight + weight <= (this.isAlone() ? limits.loneUserWeightMax : limits.userWeightMax)
    );
  }

  #beginsAtMs(turn: Turn): number {
    if (this.#running >= limits.userRequestsMax) return Infinity;
    return Math.max(this.#dueAtMs(turn), this.#hasRoom(turn) ? -Infinity : this.#movedAtMs + STALLED_MS);
  }

  #enter(turn: Turn, nowMs: number): void {
    if (!this.#hasRoom(turn)) {
      this.#working.clear();
      this.#weight = 0;
    }
    this.#running++;
    this.#working.add(turn);
    this.#weight += turn.weight;
    this.#movedAtMs = nowMs;
    if (turn.costMs > 0) this.#spentUntilMs = Math.max(this.#spentUntilMs, nowMs) + turn.costMs;
  }

  #admit(): void {
    // Guard against recursion. Whenever a request ends, this method is called to start the next waiting ones. A request
    // that the loop below starts may end synchronously, and so cause such a call.
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      for (const turn of this.#waiting) {
        const nowMs = this.clock.monotonicMs();
        if (this.#watch.sheds(nowMs, nowMs - turn.sinceMs, turn.timeoutMs)) {
          turn.shed();
          continue;
        }
        const atMs = this.#beginsAtMs(turn);
        if (atMs > nowMs) return this.#wakeAt(atMs);
        this.#waiting.delete(turn);
        this.#watch.served();
        this.#enter(turn, nowMs);
        turn.begin();
      }
      this.#wakeAt(Infinity);
    } finally {
      this.#isAdmitting = false;
    }
  }

  /**
   * Sets the timer that admits waiting requests to `atMs`, or cancels it for Infinity. A timer that fires earlier is
   * kept, because under a flood of requests it would otherwise be replaced after every response.
   */
  #wakeAt(atMs: number): void {
    if (this.#wake !== undefined && this.#wake.atMs <= atMs && atMs < Infinity) return;
    this.#wake?.cancel();
    this.#wake = undefined;
    if (atMs === Infinity) return;
    const delayMs = Math.min(Math.ceil(atMs - this.clock.monotonicMs()), limits.requestTimeoutMaxMs);
    const cancel = this.clock.after(Math.max(0, delayMs), () => {
      this.#wake = undefined;
      this.#admit();
    });
    this.#wake = { atMs, cancel };
  }
}
