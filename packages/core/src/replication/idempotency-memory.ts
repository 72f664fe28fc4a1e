/**
 * Remembers which write each recent idempotency key was used for, so that reusing the key for another write is refused,
 * also when that write goes to another key. (That a retried write takes effect once is ensured by the replicated state,
 * see versions/retries.ts.)
 */
import { assert } from "../base/assert.js";

/** The approximate memory that one remembered idempotency key takes. */
export const USE_BYTES = 160;

interface Use {
  readonly check: bigint;
  readonly atMs: number;
  /** The number of requests with this idempotency key that have no response yet. */
  inFlight: number;
  /**
   * Whether a finished request with this idempotency key may have started its write, as after a timeout. If none may
   * have, the key is forgotten when its last request ends.
   */
  begun: boolean;
}

/**
 * Ends a request's use of its idempotency key. Call it once, when the response is sent. `mayHaveBegun` says whether the
 * request may have started its write.
 */
export type EndUse = (mayHaveBegun: boolean) => void;

export class IdempotencyMemory {
  /** The remembered idempotency keys, oldest first, since a `Map` iterates in insertion order. */
  readonly #uses = new Map<string, Use>();

  constructor(
    readonly memoryMs: number,
    readonly entriesMax: number,
  ) {}

  get size(): number {
    return this.#uses.size;
  }

  /**
   * Registers a request with the idempotency key `id`. `check` is a hash of what the write does. Returns undefined if
   * the key is remembered with a different `check`, that is, for a different write.
   *
   * If all requests with a key end without starting a write, the key is forgotten. So a client may correct a rejected
   * request and send it again with the same key.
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
