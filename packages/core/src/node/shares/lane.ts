/**
 * The reads, or the writes, of one user at one node. They begin in the order of their arrival, and only a few run at once.
 * So a flood waits here, and not in the queues of disks and sockets, where the requests of other users would wait behind it.
 */
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";

/** A request in a lane. */
export interface Turn {
  readonly weight: number;
  /** How much of the grant's rate it uses up; 0 without a limit. */
  readonly costMs: number;
  begin(): void;
}

/** A user who has paused may use up so much of the rate at once. */
const BURST_MS = 1_000;
/** If none of the running requests ends for this long, they wait for a key or a distant member, and cost other users little. */
const STALLED_MS = 50;

export class Lane {
  readonly #waiting = new Set<Turn>();
  #running = 0;
  /** Those that run and have not stalled. */
  readonly #working = new Set<Turn>();
  #weight = 0;
  #movedAtMs = 0;
  /** The moment up to which the writes that have begun use up the rate. */
  #spentUntilMs = -Infinity;
  #wake: { readonly atMs: number; readonly cancel: () => void } | undefined;
  #isAdmitting = false;

  /** `isAlone`: whether no other user is at this node. */
  constructor(
    readonly clock: Clock,
    readonly isAlone: () => boolean,
  ) {}

  get waiting(): ReadonlySet<Turn> {
    return this.#waiting;
  }

  /** Whether a new lane would do the same. */
  get isIdle(): boolean {
    return this.#running === 0 && this.#waiting.size === 0 && this.#spentUntilMs <= this.clock.monotonicMs();
  }

  /** Whether the rate holds this request back, and not only the number of those that run. */
  isOverRate(turn: Turn): boolean {
    return this.#dueAtMs(turn) > this.clock.monotonicMs();
  }

  /** Counts the request as running if it need not wait. The caller then begins it. */
  tryEnter(turn: Turn): boolean {
    const nowMs = this.clock.monotonicMs();
    if (this.#waiting.size > 0 || this.#beginsAtMs(turn) > nowMs) return false;
    this.#enter(turn, nowMs);
    return true;
  }

  add(turn: Turn): void {
    this.#waiting.add(turn);
    this.#admit();
  }

  /** For a request that waits no longer. */
  remove(turn: Turn): void {
    this.#waiting.delete(turn);
    this.#wakeAt(this.#waiting.size === 0 ? Infinity : this.clock.monotonicMs());
  }

  /** Call this once for each request that has begun. */
  leave(turn: Turn): void {
    this.#running--;
    if (this.#working.delete(turn)) this.#weight -= turn.weight;
    this.#movedAtMs = this.clock.monotonicMs();
    this.#admit();
  }

  /** A request that costs more than a burst begins when the whole burst is there, and later ones wait for the rest. */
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
    // A request that is answered at once would call this again.
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      for (const turn of this.#waiting) {
        const atMs = this.#beginsAtMs(turn);
        const nowMs = this.clock.monotonicMs();
        if (atMs > nowMs) return this.#wakeAt(atMs);
        this.#waiting.delete(turn);
        this.#enter(turn, nowMs);
        turn.begin();
      }
      this.#wakeAt(Infinity);
    } finally {
      this.#isAdmitting = false;
    }
  }

  /** An earlier timer stays, because a flood would move it with each response. */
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
