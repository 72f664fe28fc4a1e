/** Repeats a commit whose outcome is unknown for as long as its transaction has time. Its idempotency key makes that safe (SPEC, I379). */
import { KvorumError, TimeoutError } from "../errors.js";
import { isPassing } from "../passing.js";
import { pause } from "../waits/aborts.js";
import type { Deadline } from "../waits/deadline.js";

/** Half the time for which the cluster remembers a commit. After that time a repetition could write again. */
const SETTLING_MAX_MS = 5 * 60_000;
const PAUSE_MS = 20;

export async function settled<T>(commit: () => Promise<T>, deadline: Deadline): Promise<T> {
  const endMs = Math.min(deadline.endMs, performance.now() + SETTLING_MAX_MS);
  for (let isInDoubt = false; ; isInDoubt = true) {
    try {
      if (isInDoubt) await pause(PAUSE_MS, deadline.ends);
      return await commit();
    } catch (error) {
      if (!(error instanceof KvorumError) || error === deadline.ends.signal?.reason) throw error;
      if (!isInDoubt && error.effect === "none") throw error;
      if (isPassing(error) && performance.now() + 2 * PAUSE_MS < endMs) continue;
      // A later request that has had no effect says nothing about the first.
      const last = error instanceof TimeoutError ? deadline.over("write") : error;
      throw Object.defineProperty(last, "effect", { value: "unknown" });
    }
  }
}
