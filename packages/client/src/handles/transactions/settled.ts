/**
 * Retries one request of a transaction until the transaction's deadline, in two cases: if other transactions were
 * holding its keys, or if it is a commit whose outcome is unknown. The commit's idempotency key makes that safe (I379).
 * The retries also end after `REPEAT_MAX_MS`, before the cluster forgets that key, and at a permanent error.
 */
import { KvorumError, TimeoutError } from "../../base/errors.js";
import { isPassing, REPEAT_MAX_MS } from "../../base/retryable.js";
import { pause } from "../../base/waits/aborts.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { now } from "../../base/waits/time.js";

const PAUSE_MS = 20;

export async function settled<T>(send: () => Promise<T>, deadline: Deadline, wait: "read" | "write"): Promise<T> {
  const begunMs = now();
  const endMs = Math.min(deadline.endMs, begunMs + REPEAT_MAX_MS);
  let isInDoubt = false;
  for (let isFirst = true; ; isFirst = false) {
    try {
      if (!isFirst) await pause(PAUSE_MS, deadline.ends);
      // The machine may have been suspended during the pause, for so long that the cluster has forgotten the commit's
      // idempotency key. A retry could then apply the commit twice.
      if (isInDoubt && now() - begunMs > REPEAT_MAX_MS) throw deadline.over("write");
      return await send();
    } catch (error) {
      if (!(error instanceof KvorumError) || error === deadline.ends.signal?.reason) throw error;
      isInDoubt ||= wait === "write" && error.effect !== "none";
      const isConflict = error.code === "transaction-conflict";
      if ((isInDoubt || isConflict) && isPassing(error) && now() + 2 * PAUSE_MS < endMs) continue;
      if (!isInDoubt) throw error;
      // An earlier attempt may have committed. So the error's `effect`, which tells the program whether anything was
      // written, is "unknown", even if the last attempt has certainly written nothing.
      const last = error instanceof TimeoutError ? deadline.over("write") : error;
      throw Object.defineProperty(last, "effect", { value: "unknown" });
    }
  }
}
