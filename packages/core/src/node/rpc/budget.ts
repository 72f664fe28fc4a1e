/**
 * Limits the speed of all background work together: hints, transfers, repair and the removal of tombstones (I39). Each
 * piece of work states its size in bytes and waits for its turn. The kinds take turns, so that a long transfer does not
 * delay every hint. replication/pace.ts decides how many bytes a second may be used.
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

/** The minimum cost of a piece, because even an empty message causes work on both sides. */
const PIECE_BYTES_MIN = 256;

export class Budget {
  readonly pace = new Pace();
  readonly #waiting = new Map<BackgroundKind, Set<Piece>>(backgroundKinds.map((kind) => [kind, new Set()]));
  /** The index of the kind whose turn is next. */
  #turn = 0;
  /** How many bytes may be used now. Negative after a large piece: the next ones wait until this is made up. */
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
   * Calls `go` when this many bytes may be used, possibly before this function returns. The returned function cancels
   * the piece.
   */
  spend(kind: BackgroundKind, bytes: number, go: () => void): () => void {
    if (this.scope.isStopped) return () => {};
    const piece: Piece = { bytes: Math.max(bytes, PIECE_BYTES_MIN), go };
    const waiting = this.#waitingOf(kind);
    waiting.add(piece);
    this.#flow();
    return () => void waiting.delete(piece);
  }

  /** Reports how long a client's request took. */
  answered(latencyMs: number): void {
    this.pace.answered(latencyMs);
    this.#turnWindow(this.clock.monotonicMs());
  }

  /** The number of pieces that wait for their turn. */
  get waiting(): number {
    let count = 0;
    for (const pieces of this.#waiting.values()) count += pieces.size;
    return count;
  }

  /**
   * Starts all pieces that the budget allows now, one of each kind in turn. If a piece adds another one while it runs,
   * that is only put into the queue.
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
    // At most one window, because more bytes may be allowed in the next one.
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
