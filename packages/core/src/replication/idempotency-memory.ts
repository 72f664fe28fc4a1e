/**
 * Remembers which write each recent idempotency key was used for, so that reusing the key for another write is refused,
 * also when that write goes to another key. (That a retried write takes effect once is ensured by the replicated state,
 * see versions/retries.ts.)
 */
import { assert } from "../base/assert.js";

/** About what one id takes in memory. */
export const USE_BYTES = 160;

interface Use {
  readonly check: bigint;
  readonly atMs: number;
  /** Requests with this id that are not answered yet. */
  inFlight: number;
  /** Whether any of them may have started its write. */
  begun: boolean;
}

/** To be called once, when the request is answered. `mayHaveBegun`: the write may have started. */
export type EndUse = (mayHaveBegun: boolean) => void;

export class IdempotencyMemory {
  /** Oldest first: a `Map` iterates in insertion order. */
  readonly #uses = new Map<string, Use>();

  constructor(
    readonly memoryMs: number,
    readonly entriesMax: number,
  ) {}

  get size(): number {
    return this.#uses.size;
  }

  /**
   * Registers a request with this id. Returns undefined if the id is remembered for a different write (`check`
   * differs). If none of its requests started a write, the id is forgotten, so a client may correct its request and
   * send it again with the same id.
   */
  use(id: string, check: bigint, nowMs: number): EndUse | undefined {
    this.#forget(nowMs);
    const use = this.#uses.get(id) ?? { check, atMs: nowMs, inFlight: 0, begun: false };
    if (use.check !== check) return undefined;
    use.inFlight++;
    this.#uses.set(id, use);
    return (mayHaveBegun) => {
      assert(use.inFlight > 0, "a request ends its use of an idempotency key once");
      use.inFlight--;
      use.begun ||= mayHaveBegun;
      if (use.inFlight === 0 && !use.begun && this.#uses.get(id) === use) this.#uses.delete(id);
    };
  }

  #forget(nowMs: number): void {
    for (const [id, use] of this.#uses) {
      if (nowMs - use.atMs <= this.memoryMs && this.#uses.size < this.entriesMax) return;
      this.#uses.delete(id);
    }
  }
}
