/**
 * Lets requests wait briefly for background work, such as an index build. If the work takes longer, they continue
 * anyway, so that their sender can be told to try again.
 */
import type { Deadlines } from "../rpc/deadlines.js";

const WAIT_MS = 200;

export class Waiters {
  readonly #waiting = new Set<() => void>();

  /** Calls `run` once: at {@link wake}, or when the wait is over. */
  add(deadlines: Deadlines, run: () => void): void {
    const end = (): void => {
      deadline.cancel();
      if (this.#waiting.delete(end)) run();
    };
    const deadline = deadlines.at(deadlines.clock.monotonicMs() + WAIT_MS, end);
    this.#waiting.add(end);
  }

  wake(): void {
    for (const end of Array.from(this.#waiting)) end();
  }
}
