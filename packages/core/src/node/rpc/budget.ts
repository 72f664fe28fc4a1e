/**
 * A rate limiter for all background work together: hinted handoff, transfers, repair and the removal of tombstones
 * (I39). Each piece of work states its size in bytes, and waits in the queue of its kind. The queues are served
 * round-robin, so that a long transfer does not delay every hint. replication/pace.ts decides how many bytes per second
 * are allowed.
 */
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { sleep } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import type { MemoryGauge } from "../../ports/memory-gauge.js";
import { Pace } from "../../replication/pace.js";

export const backgroundKinds = ["hints", "transfers", "repair", "reaping"] as const;
export type BackgroundKind = (typeof backgroundKinds)[number];

interface Piece {
  readonly bytes: number;
  readonly go: () => void;
}

/**
 * The fewest bytes that a piece of background work is charged, because even an empty message causes work on both sides.
 */
const PIECE_BYTES_MIN = 256;

export class Budget {
  readonly pace = new Pace();
  readonly #waiting = new Map<BackgroundKind, Set<Piece>>(backgroundKinds.map((kind) => [kind, new Set()]));
  /**
   * Each kind of background work has a queue, and the queues are served round-robin. This is the index in
   * `backgroundKinds` of the kind that is served next.
   */
  #turn = 0;
  /**
   * The balance of the rate limiter's token bucket: how many bytes of background work may start now. A large piece of
   * work can make it negative, and further work then waits until it is positive again.
   */
  #bytes: number = limits.backgroundBurstBytes;
  #filledAtMs: number;
  #windowAtMs: number;
  #isWaiting = false;
  #flowing = false;

  constructor(
    readonly clock: Clock,
    private readonly scope: Scope,
    private readonly memoryGauge?: Pick<MemoryGauge, "isNear">,
  ) {
    this.#filledAtMs = clock.monotonicMs();
    this.#windowAtMs = this.#filledAtMs;
    scope.onStop(() => this.#waiting.forEach((pieces) => pieces.clear()));
  }

  /**
   * Calls `go` when the budget allows `bytes` of background work, possibly before this function returns. The returned
   * function cancels the wait.
   */
  spend(kind: BackgroundKind, bytes: number, go: () => void): () => void {
    if (this.scope.isStopped) return () => {};
    const piece: Piece = { bytes: Math.max(bytes, PIECE_BYTES_MIN), go };
    const waiting = this.#waitingOf(kind);
    waiting.add(piece);
    this.#flow();
    return () => void waiting.delete(piece);
  }

  /** Reports how long a client's request took, so that background work can slow down when requests become slow. */
  answered(latencyMs: number): void {
    this.pace.answered(latencyMs);
    this.#turnWindow(this.clock.monotonicMs());
  }

  /** The number of pieces of background work that are waiting in the queues. */
  get waiting(): number {
    let count = 0;
    for (const pieces of this.#waiting.values()) count += pieces.size;
    return count;
  }

  /**
   * Starts as much waiting work as the budget allows, taking from the queues round-robin. If a piece of work calls
   * `spend` while it is being started, the new piece is only queued, so that this method does not recurse.
   */
  #flow(): void {
    if (this.#flowing) return;
    this.#flowing = true;
    try {
      this.#fill();
      while (this.#bytes > 0) {
        const piece = this.#next();
        if (piece === undefined) return;
        this.#bytes -= piece.bytes;
        piece.go();
      }
    } finally {
      this.#flowing = false;
    }
    if (this.waiting > 0) this.#wait();
  }

  #next(): Piece | undefined {
    for (let tried = 0; tried < backgroundKinds.length; tried++) {
      const waiting = this.#waitingOf(backgroundKinds[this.#turn] as BackgroundKind);
      this.#turn = (this.#turn + 1) % backgroundKinds.length;
      const [piece] = waiting;
      if (piece === undefined) continue;
      waiting.delete(piece);
      return piece;
    }
    return undefined;
  }

  #fill(): void {
    const now = this.clock.monotonicMs();
    this.#turnWindow(now);
    const earned = (this.pace.bytesPerSecond * (now - this.#filledAtMs)) / 1_000;
    this.#bytes = Math.min(limits.backgroundBurstBytes, this.#bytes + earned);
    this.#filledAtMs = now;
  }

  #turnWindow(now: number): void {
    if (now - this.#windowAtMs < limits.backgroundWindowMs) return;
    this.#windowAtMs = now;
    this.pace.turn(this.memoryGauge?.isNear);
  }

  #wait(): void {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    // Sleep until the budget is positive again, but at most for `backgroundWindowMs`. The rate is adjusted at that
    // interval, and may rise.
    const untilMs = Math.ceil((1 - this.#bytes) / (this.pace.bytesPerSecond / 1_000));
    const pauseMs = Math.min(Math.max(untilMs, 1), limits.backgroundWindowMs);
    this.scope.start(sleep(this.clock, pauseMs, "its next bytes"), () => {
      this.#isWaiting = false;
      this.#flow();
    });
  }

  #waitingOf(kind: BackgroundKind): Set<Piece> {
    return this.#waiting.get(kind) as Set<Piece>;
  }
}
