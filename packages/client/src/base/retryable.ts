/** Tells temporary errors, for which a retry may succeed, from permanent ones. */
import { KvorumError, type KvorumErrorCode, type KvorumErrorDetails } from "./errors.js";
import { pause, type CallEnds } from "./waits/aborts.js";

const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 1_000;

/**
 * The longest pause before background work, such as a live query, retries after an error that does not come from an
 * outage, such as `unauthorized` after the user has signed out. Such errors tend to last, so this is longer than the
 * limit for outages, `PAUSE_MAX_MS`.
 */
const REFUSED_PAUSE_MAX_MS = 4_000;

/**
 * For how long after its first attempt a document's background save or a transaction can safely be sent again if its
 * outcome is unknown. The cluster keeps the write's deduplication record for about ten minutes, and could apply a later
 * retry a second time. The limit is only five minutes, to leave the last attempt time to arrive (I1252).
 */
export const REPEAT_MAX_MS = 5 * 60_000;

const passing: ReadonlySet<KvorumErrorCode> = new Set<KvorumErrorCode>([
  "overloaded",
  "unreachable",
  "quorum-not-met",
  "timeout",
  "not-owner",
  "stopping",
  "storage-failed",
  "clock-skew",
  "transaction-conflict",
]);

/**
 * The fields of an error that tell whether a retry may succeed. `members` is the number of members. It is set only if R
 * or W exceeds that number, and then a retry cannot succeed.
 */
interface Said {
  readonly code: KvorumErrorCode;
  readonly members?: number | undefined;
}

/**
 * The embedded node, which runs in the program's own process, has left its cluster or failed. No other node can be
 * asked, so a retry cannot succeed.
 */
export class NodeEndedError extends KvorumError {
  constructor(why: string, details: KvorumErrorDetails = {}) {
    super("stopping", why, details);
  }
}

export function isPassing(said: Said): boolean {
  return passing.has(said.code) && said.members === undefined && !(said instanceof NodeEndedError);
}

/**
 * Whether an error may be caused by an outage, so that it is worth waiting and trying again. That includes `protocol`,
 * which a connected client gets if a proxy responds in place of a member that is down, and `session-not-met`, which it
 * gets if the replicas that have the client's earlier writes are unreachable.
 */
export function isTemporary(error: unknown): error is KvorumError {
  return error instanceof KvorumError && (isPassing(error) || ["protocol", "session-not-met"].includes(error.code));
}

/**
 * Whether a long-running call, such as `live`, `watch` or `subscribe`, may keep retrying after an error, instead of
 * ending (I1255). Such calls retry during outages, and after `unauthorized` if the program has given the client a
 * function that fetches new tokens (`hasTokenFunction`). `forbidden` and `bad-value` are retried only if the call has
 * worked before (`hasWorked`), because on the first attempt they indicate a mistake in the program. `forbidden` is also
 * retried only with a token function.
 */
export function isOutlasted(error: unknown, hasTokenFunction = false, hasWorked = false): error is KvorumError {
  if (!(error instanceof KvorumError)) return false;
  if (error.code === "unauthorized") return hasTokenFunction;
  if (error.code === "forbidden") return hasTokenFunction && hasWorked;
  return error.code === "bad-value" ? hasWorked : isTemporary(error);
}

/**
 * Returns how long background work, such as a live query or an editor that saves a document, pauses before it retries.
 * There were `failures` errors in a row, of which `error` was the last. The pause is randomized, and grows with
 * `failures` only if the error is not a temporary one. So the work resumes soon after an outage, but asks less often
 * while it keeps being refused.
 */
export function retryPauseMs(error?: unknown, failures = 1): number {
  const mostMs = isTemporary(error) ? PAUSE_MAX_MS : REFUSED_PAUSE_MAX_MS;
  return Math.min(mostMs, PAUSE_MAX_MS * 1.2 ** (failures - 1)) * (0.5 + Math.random() / 2);
}

/**
 * Retries `ask` with exponential backoff and without a deadline, for as long as `goesOn` accepts its errors. By
 * default, it accepts errors that pass by themselves, such as `unreachable` and `overloaded`. It rejects if the caller
 * aborts or the client is closed during a pause.
 */
export async function untilAnswered<T>(
  ask: () => Promise<T>,
  ends: CallEnds,
  goesOn: (error: KvorumError) => boolean = isPassing,
): Promise<T> {
  for (let pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(PAUSE_MAX_MS, 2 * pauseMs)) {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof KvorumError) || !goesOn(error)) throw error;
    }
    await pause(pauseMs * (0.5 + Math.random() / 2), ends);
  }
}
