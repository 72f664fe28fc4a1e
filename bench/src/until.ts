/** Waits for a condition with a deadline. The error says what was waited for. Used by benchmarks and tests of real nodes. */
import { setTimeout as pause } from "node:timers/promises";

export interface Patience {
  readonly deadlineMs: number;
  /** The first pause. Each further one is half as long again, up to `pauseMsMax`. */
  readonly pauseMs: number;
  readonly pauseMsMax: number;
}

export type Look<T> = () => Promise<T | undefined | false> | T | undefined | false;

/**
 * Repeats `look` until it returns something other than undefined or false. An exception counts as "not yet".
 * @throws Error that names `what` and the last exception, after the deadline.
 */
export async function lookUntil<T>(what: string, look: Look<T>, patience: Patience): Promise<T> {
  const { deadlineMs, pauseMs, pauseMsMax } = patience;
  const endMs = performance.now() + deadlineMs;
  for (let nextMs = pauseMs; ; nextMs = Math.min(nextMs * 1.5, pauseMsMax)) {
    let last: unknown;
    try {
      const found = await look();
      if (found !== undefined && found !== false) return found;
    } catch (error) {
      last = error;
    }
    if (performance.now() > endMs) {
      const why = last instanceof Error ? ` (${last.message.slice(0, 300)})` : "";
      throw new Error(`not within ${deadlineMs} ms: ${what}${why}`, { cause: last });
    }
    await pause(nextMs);
  }
}
